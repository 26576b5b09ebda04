package node

import (
	"context"
	"fmt"
	"slices"
	"sync"
	"time"

	"github.com/ringlimit/ringlimit/internal/timing"
	"github.com/ringlimit/ringlimit/internal/usage/listing"
	"github.com/ringlimit/ringlimit/membership"
)

// reviewLossesEvery is how often a node looks for new losses, and asks whether the known ones are over.
const reviewLossesEvery = 10 * time.Second

// losses remembers when this node had to go on without some counters.
type losses struct{ listing.Witness }

// beginWithout records that this node begins a cluster without some of its remembered members.
func (l *losses) beginWithout(names []string) {
	if len(names) < 2 { // each counter is on two disks
		return
	}
	loss := listing.Loss{At: time.Now()}
	for _, name := range names {
		loss.Nodes = append(loss.Nodes, listing.LostNode{Name: membership.NodeID(name)})
	}
	l.SawLoss(loss)
}

// collect records the takeovers in which the driver has found no counters.
func (l *losses) collect(n *Node) {
	for _, gap := range n.driver.TakeGaps() {
		age := time.Duration(n.clock.Now() - gap.At)
		loss := listing.Loss{At: time.Now().Add(-age)}
		for _, r := range gap.Gone {
			name := membership.Member{ID: r.ID, Boot: r.Boot}.Name()
			loss.Nodes = append(loss.Nodes, listing.LostNode{Name: name, Boot: r.Boot})
		}
		l.SawLoss(loss)
	}
}

func (l *losses) report(n *Node) listing.Report {
	l.collect(n)
	report := l.Report()
	report.InPlace = n.inPlace()
	return report
}

// run keeps the losses of a node up to date until ctx ends.
func (l *losses) run(ctx context.Context, n *Node) {
	timing.Every(ctx, reviewLossesEvery, func() {
		l.collect(n)
		if len(l.Report().Losses) == 0 {
			return
		}
		if census, err := takeCensus(ctx, n); err == nil {
			l.Forget(census)
		}
	})
}

// takeCensus asks all members that may have counters for their reports.
func takeCensus(ctx context.Context, n *Node) (*listing.Census, error) {
	ctx, cancel := context.WithTimeout(ctx, reportTime+n.driver.Patience())
	defer cancel()
	census := &listing.Census{At: time.Now(), Expect: n.cfg.Expect, Restored: n.rules.LastRestore()}
	members := slices.DeleteFunc(slices.Clone(n.roster.WithUnseen(n.Members())), func(m membership.Member) bool { return !m.Owner })
	answers := make([]listing.Answer, len(members))
	errs := make([]error, len(members))
	var asking sync.WaitGroup
	for i, m := range members {
		asking.Go(func() { answers[i], errs[i] = askForLosses(ctx, n, m) })
	}
	asking.Wait()
	for i, m := range members {
		switch {
		case errs[i] == nil:
			census.Answers = append(census.Answers, answers[i])
		case m.State != membership.Joining: // a node that joins decides for no partition yet
			return nil, errs[i]
		}
	}
	return census, nil
}

func askForLosses(ctx context.Context, n *Node, m membership.Member) (listing.Answer, error) {
	report, err := n.reportOf(ctx, m)
	if err != nil {
		return listing.Answer{}, fmt.Errorf("node %s: %w", m.Name(), err)
	}
	return listing.Answer{Member: m, Report: report.Listing}, nil
}
