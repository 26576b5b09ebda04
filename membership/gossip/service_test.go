package gossip

import (
	"context"
	"errors"
	"strings"
	"testing"
	"time"

	"github.com/ringlimit/ringlimit/membership"
)

func TestStrangers(t *testing.T) {
	service := func(name string) membership.Member { return membership.Member{JoinName: name} }
	for _, test := range []struct {
		a, b membership.Member
		want bool
	}{
		{service("shop"), service("shop"), false},
		{service("Shop"), service("shop.prod.svc.cluster.local."), false},
		{service("shop"), service(""), false},
		{service("shop"), service("shop2"), true},
		{service("shop.prod"), service("shop.staging"), true},
		{service("tasks.shop"), service("tasks.blog"), true},
	} {
		if strangers(test.a, test.b) != test.want || strangers(test.b, test.a) != test.want {
			t.Errorf("%q and %q: want %v in both directions", test.a.JoinName, test.b.JoinName, test.want)
		}
	}
}

func TestJoinNameTravelsIfItFits(t *testing.T) {
	for _, zone := range []string{"", "eu-west-1a", strings.Repeat("z", 253)} {
		for _, name := range []string{"peers", strings.Repeat("n", 253)} {
			m := member("n1")
			m.Zone, m.JoinName = zone, name
			meta, err := encodeMeta(m)
			if err != nil {
				t.Fatal(err)
			}
			if len(zone)+len(name) > maxStrings {
				m.JoinName = ""
			}
			if got, err := decodeMeta(meta); err != nil || got != m {
				t.Errorf("got %+v, %v; want %+v", got, err, m)
			}
		}
	}
}

func inspecting(c *Config) {
	c.MinLevel = 1
	c.Self.Level = 1
}

// These nodes announce no join name, as in a fixed cluster.
func TestALostAddressLeadsOnlyToItsMember(t *testing.T) {
	for name, merges := range map[string]bool{"n2": true, "stranger": false} {
		withWorld(t, func(w *world) {
			first, second := w.start(1, inspecting), w.start(2, inspecting)
			w.join(second)
			w.kill(second)
			time.Sleep(time.Minute) // memberlist forgets the address
			w.startAt(addr(2), name, inspecting)
			time.Sleep(30 * time.Second)
			if first.sees("n1", name) != merges {
				t.Errorf("with %s at the address of n2:\n%s", name, w)
			}
		})
	}
}

// A node without a name accepts both services. That must not make a new node give up its name.
func TestAStrangerInOurClusterChangesNothing(t *testing.T) {
	withWorld(t, func(w *world) {
		named := func(name string) func(*Config) { return func(c *Config) { c.Self.JoinName = name } }
		w.start(1, inspecting)
		w.join(w.start(2, inspecting, named("shop")))
		w.join(w.start(3, named("blog"), func(c *Config) { c.Self.Level = 1 })) // it does not look before it joins
		time.Sleep(longestStale)
		newcomer := w.start(4, inspecting, named("shop"))
		w.join(newcomer)
		w.eventually(time.Second, "the newcomer sees only its service", func() bool { return newcomer.sees("n1", "n2", "n4") })
	})
}

func TestAServiceDialsOnlyWhatItsNameLists(t *testing.T) {
	withWorld(t, func(w *world) {
		elastic := func(c *Config) {
			c.Join = []string{"peers"}
			c.Elastic = true
			c.Lookup = func(context.Context, string) ([]string, error) { return []string{"10.0.0.1"}, nil }
		}
		first, second := w.start(1, inspecting, elastic), w.start(2, inspecting, elastic)
		w.join(second)
		w.join(first)
		w.kill(second)
		time.Sleep(30 * time.Second)
		for address, err := range first.Search().Errors {
			if !errors.Is(err, ErrSelf) {
				t.Errorf("still dials %s: %v", address, err)
			}
		}
	})
}
