package live

import (
	"errors"
	"fmt"
	"log/slog"
	"slices"
	"strings"
	"testing"
	"time"

	"pgregory.net/rapid"

	"github.com/ringlimit/ringlimit/internal/rules"
)

// shorthand returns the rules in a text such as "default:a=1,b=2 pro:a=9", in which the numbers are limits. A limit may
// be followed by further fields, as in "a=1;scope: global", with _ for a space.
func shorthand(t rapid.TB, text string) *rules.Set {
	file := "tiers:\n"
	for tier := range strings.FieldsSeq(text) {
		name, list, _ := strings.Cut(tier, ":")
		file += "  " + name + ":\n"
		for rule := range strings.SplitSeq(list, ",") {
			name, rest, _ := strings.Cut(rule, "=")
			rest = strings.NewReplacer(";", ", ", "_", " ").Replace(rest)
			file += fmt.Sprintf("    - {name: %s, algorithm: fixed_window, window: 1h, limit: %s}\n", name, rest)
		}
	}
	set, err := rules.Parse("rules.yaml", []byte(file))
	if err != nil {
		t.Fatal(err)
	}
	return set
}

// enforcedLimits returns the limits that a store enforces, as sorted texts such as "default:a=1".
func enforcedLimits(s *Store) []string { return limitsOf(s.enforced.Load()) }

func limitsOf(set *rules.Set) (all []string) {
	for r := range set.Rules() {
		all = append(all, fmt.Sprintf("%s:%s=%d", r.Tier, r.Name, r.Limit))
	}
	slices.Sort(all)
	return all
}

// canary is a node that was started with other rules than its cluster.
type canary struct {
	t        rapid.TB
	cluster  *Store // of another node
	store    *Store
	follower *follower
}

func newCanary(t rapid.TB, clusterRules string) *canary {
	c := &canary{t: t, cluster: NewStore("old")}
	if _, err := c.cluster.Initialize(shorthand(t, clusterRules), Birth{}); err != nil {
		t.Fatal(err)
	}
	return c
}

// do plays one step: an action, and the rules in shorthand or the name of a tier.
func (c *canary) do(step string) {
	var err error
	switch action, text, _ := strings.Cut(step, " "); action {
	case "start":
		c.store = NewStore("canary")
		c.follower = newFollower(c.store, shorthand(c.t, text), newVotes(time.Now(), nil), slog.New(slog.DiscardHandler))
	case "edit": // the canary's rule file
		_, err = c.follower.configure(shorthand(c.t, text))
	case "deploy": // all nodes agree on a rule file
		_, err = c.cluster.applyConfigured(newConfigured(shorthand(c.t, text)), nil)
	case "put":
		for name, body := range shorthand(c.t, text).Entities() {
			_, _, putErr := c.cluster.Put(name, body, Precondition{})
			err = errors.Join(err, putErr)
		}
	case "delete":
		_, _, err = c.cluster.Delete(rules.EntityName{Kind: rules.TierEntity, Name: text}, Precondition{})
	}
	if err != nil {
		c.t.Fatalf("%s: %v", step, err)
	}
	if c.store == nil {
		return
	}
	if _, _, err := c.store.Merge(allEntries(c.cluster)); err != nil {
		c.t.Fatal(err)
	}
}

func TestAdditions(t *testing.T) {
	const cluster = "default:a=1,b=2 free:a=3"
	for _, tt := range []struct{ name, steps, want string }{
		{"a new rule and a new tier", "start default:a=1,c=4,b=2 free:a=3 pro:a=9", "default:a=1,b=2,c=4 free:a=3 pro:a=9"},
		{"changes and removals wait", "start default:a=7,c=4", "default:a=1,b=2,c=4 free:a=3"},
		{"the deploy ends", "start default:a=7,c=4 | deploy default:a=7,c=4", "default:a=7,c=4"},
		{"a later release removes it", "start default:c=4 pro:a=9 | deploy default:c=4 pro:a=9 | deploy default:a=1", "default:a=1"},
		{"an old replica keeps running", "start " + cluster + " | deploy default:a=1", "default:a=1"},
		{"a rollback adds what was removed", "deploy default:a=5 | start " + cluster, "default:a=5,b=2 free:a=3"},
		{"an operator's change stays", "put default:a=8,b=2 | start default:a=1,b=2,c=4", "default:a=8,b=2,c=4 free:a=3"},
		{"a deleted rule stays deleted", "put default:a=8 | start default:a=1,b=2,c=4", "default:a=8,c=4 free:a=3"},
		{"a deleted rule stays deleted after a restart", "put default:a=1 | start " + cluster, "default:a=1 free:a=3"},
		{"a deleted tier stays deleted", "delete free | start default:a=1,b=2 free:a=3,c=4", "default:a=1,b=2"},
		{"an operator deletes an old rule", "start default:a=7,b=2,c=4 | put default:a=1", "default:a=1,c=4 free:a=3"},
		{"an operator replaces an added rule", "start default:c=4 | put default:c=8", "default:c=8 free:a=3"},
		{"and then deletes it", "start default:c=4 | put default:c=8 | put default:a=1", "default:a=1 free:a=3"},
		{"an operator deletes an added tier", "start pro:a=9 | put pro:b=1 | delete pro", cluster},
		{"an edit takes an addition back", "start " + cluster + " pro:a=9 | edit " + cluster, cluster},
		{"an edit of another tier", "start " + cluster + " pro:a=9 | edit default:a=5 free:a=3 pro:a=9", "default:a=5 free:a=3 pro:a=9"},
		{"an edit brings back no removed tier", "start " + cluster + " | deploy default:a=1,b=2 | edit default:a=5 free:a=3", "default:a=5"},
		{"a global rule waits", "start default:c=4;scope:_global pro:a=9", cluster + " pro:a=9"},
		{"a conflict waits", "deploy default:a=1;counter:_x | start default:b=2;counter:_x pro:a=9", "default:a=1 pro:a=9"},
	} {
		t.Run(tt.name, func(t *testing.T) {
			c := newCanary(t, cluster)
			for step := range strings.SplitSeq(tt.steps, " | ") {
				c.do(step)
			}
			if got, want := enforcedLimits(c.store), limitsOf(shorthand(t, tt.want)); !slices.Equal(got, want) {
				t.Errorf("the node enforces %q, want %q", got, want)
			}
		})
	}
}

// Whatever happens in the cluster, a node enforces all of the cluster's rules. Everything else that it enforces is
// configured on it, and an addition that has ended never comes back. Additions are not stored.
func TestLawAdditionsOnlyShrink(t *testing.T) {
	ruleList := rapid.Custom(func(t *rapid.T) string {
		names := rapid.SliceOfNDistinct(rapid.SampledFrom([]string{"a", "b", "c"}), 1, 3, rapid.ID).Draw(t, "names")
		for i := range names {
			names[i] += "=" + rapid.SampledFrom([]string{"1", "2"}).Draw(t, "limit")
		}
		return strings.Join(names, ",")
	})
	file := rapid.Custom(func(t *rapid.T) string {
		tiers := rapid.SliceOfNDistinct(rapid.SampledFrom([]string{"default", "pro"}), 1, 2, rapid.ID).Draw(t, "tiers")
		for i := range tiers {
			tiers[i] += ":" + ruleList.Draw(t, "rules")
		}
		return strings.Join(tiers, " ")
	})
	rapid.Check(t, func(t *rapid.T) {
		c := newCanary(t, file.Draw(t, "cluster"))
		own := file.Draw(t, "own")
		c.do("start " + own)
		allowed := limitsOf(shorthand(t, own))
		for range 4 {
			shared, enforced := limitsOf(c.cluster.Rules()), enforcedLimits(c.store)
			added := slices.DeleteFunc(slices.Clone(enforced), func(l string) bool { return slices.Contains(shared, l) })
			if len(enforced) != len(shared)+len(added) || slices.ContainsFunc(added, func(l string) bool { return !slices.Contains(allowed, l) }) {
				t.Fatalf("the node enforces %q; the cluster has %q, and only %q may be added", enforced, shared, allowed)
			}
			if c.store.Summary() != c.cluster.Summary() {
				t.Fatal("the node has stored something")
			}
			allowed = added
			c.do(rapid.SampledFrom([]string{"put ", "deploy "}).Draw(t, "action") + file.Draw(t, "rules"))
		}
	})
}
