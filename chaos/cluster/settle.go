package cluster

import (
	"context"
	"fmt"
	"slices"

	"github.com/ringlimit/ringlimit/internal/collections/each"
)

// Settled says why the cluster is not at rest. It is when all that run are
// ready, each sees all of them serving and no other node, and every partition has
// one holder, its owner. Each region is looked at by itself. A frozen node counts as gone.
func (c *Cluster) Settled(ctx context.Context) error {
	awake := slices.DeleteFunc(c.Running(), (*Node).Frozen)
	for _, running := range ByRegion(awake) {
		if err := seeEachOther(ctx, running); err != nil {
			return err
		}
		if err := holdAll(ctx, running); err != nil {
			return err
		}
	}
	return nil
}

func seeEachOther(ctx context.Context, running []*Node) error {
	names := each.Map(running, (*Node).memberID)
	slices.Sort(names)
	for _, n := range running {
		if !n.Ready() {
			return fmt.Errorf("%s is not ready", n.Name)
		}
		seen, err := n.Members(ctx)
		if err != nil {
			return err
		}
		if got := serving(seen); !slices.Equal(got, names) {
			return fmt.Errorf("%s sees %v, of those that run: %v", n.Name, got, names)
		}
	}
	return nil
}

func holdAll(ctx context.Context, running []*Node) error {
	held, all, fingerprint := 0, 0, ""
	for i, n := range running {
		r, err := n.Ring(ctx)
		switch {
		case err != nil:
			return err
		case i > 0 && r.Fingerprint != fingerprint:
			return fmt.Errorf("%s and %s see other rings", running[0].Name, n.Name)
		case r.Incoming > 0 || r.Outgoing > 0:
			return fmt.Errorf("%s has %d partitions incoming and %d outgoing", n.Name, r.Incoming, r.Outgoing)
		}
		fingerprint = r.Fingerprint
		held += r.Phases["holding"]
		all = len(r.Partitions)
	}
	if held != all {
		return fmt.Errorf("%d of %d partitions are held", held, all)
	}
	return nil
}

// serving lists the members by name; one that is not serving stands out.
func serving(members []Member) []string {
	names := []string{}
	for _, m := range members {
		if m.State == "serving" {
			names = append(names, m.ID)
		} else {
			names = append(names, m.ID+" ("+m.State+")")
		}
	}
	slices.Sort(names)
	return names
}
