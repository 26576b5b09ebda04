package joining

import (
	"context"
	"testing"
	"time"

	"pgregory.net/rapid"

	"github.com/ringlimit/ringlimit/internal/testkit/bubble"
	"github.com/ringlimit/ringlimit/internal/testkit/longtest"
	"github.com/ringlimit/ringlimit/membership"
	"github.com/ringlimit/ringlimit/membership/gossip"
)

// probes returns the settings of a node that may begin alone, and gets this answer from the first address.
func probes(serves bool, err error) Settings {
	settings := expects(1)
	settings.Probe = func(_ context.Context, host string) (bool, error) { return serves && host+":7703" == first, err }
	return settings
}

// outdated shows a node of an old release, which was last seen now.
func outdated(m membership.Member) change {
	return func(w *world) { w.search.Outdated = []gossip.Outdated{{Member: m, Seen: time.Now()}} }
}

func TestWhatKeepsANodeOut(t *testing.T) {
	refuses := firstFails(gossip.ErrOtherSecret)
	tell(t, map[string]story{
		"another secret": {settings: expects(1), given: refuses, states: "0s kept out", reason: "has a different secret" + howToChangeSecret + howToOverride},
		"until the cluster is gone": {
			settings: expects(1), given: refuses, then: at{100: firstFails(errNoAnswer)},
			states: "0s kept out, 100s serving",
		},
		"until the cluster has the secret": {
			settings: expects(1), given: refuses, then: at{100: members(serving("a"))},
			states: "0s kept out, 100s serving",
		},
		"until it is told to begin": {settings: expects(1), given: refuses, then: at{100: begin}, states: "0s kept out, 100s serving"},
		"the wait for others starts afterwards": {
			settings: joinsFirst, given: refuses, then: at{100: firstFails(errNoAnswer)},
			states: "0s kept out, 100s looking, 160s sharing",
		},
		"closed ports": {
			settings: probes(true, nil), given: firstFails(errNoAnswer),
			states: "0s kept out", reason: "a cluster is serving, but this node cannot join it: " + first + ": no answer" + howToOverride,
		},
		"the probe finds that nobody serves": {settings: probes(false, nil), given: refuses, states: "0s serving"},
		"the probe fails":                    {settings: probes(false, errNoAnswer), given: refuses, states: "0s kept out"},
		"the probe finds the node itself":    {settings: probes(true, nil), given: firstFails(gossip.ErrSelf), states: "0s serving"},
		"another kind of service":            {settings: expects(1), given: firstFails(gossip.ErrNoGossip), states: "0s serving"},
		"a node that is kept out too":        {settings: expects(1), given: firstFails(gossip.ErrKeptOutToo), states: "0s serving"},
		"an address that is not listed":      {settings: expects(1), given: all(refuses, func(w *world) { w.search.Listed = nil }), states: "0s serving"},
		"a forwarder begins nothing anyway":  {settings: expects(1), given: all(refuses, forwards), states: "0s looking"},
		"one wrong secret among three":       {settings: expects(3), given: all(refuses, members(waiting("a"))), states: "0s gathering, 10s serving"},
		"two wrong secrets among four": {
			settings: expects(2),
			given:    all(addresses(map[string]error{first: gossip.ErrOtherSecret, second: gossip.ErrOtherSecret}), members(waiting("a"))),
			states:   "0s kept out",
		},
		"two new nodes that may begin alone": {settings: expects(1), given: all(refuses, members(waiting("a"))), states: "0s kept out"},
		"two new pods of an elastic cluster": {settings: elastic, given: all(refuses, members(waiting("a"))), states: "0s kept out"},
		"an outdated cluster": {
			settings: expects(1), given: outdated(serving("old")), then: at{4: outdated(serving("old"))},
			states: "0s kept out, 10s serving",
		},
		"an outdated node without counters": {settings: expects(1), given: outdated(waiting("old")), states: "0s serving"},
	})
}

// After a quick rollback, cached DNS lists neither the running instances nor the new instance.
func TestAStaleAnswerKeepsAnElasticNodeOut(t *testing.T) {
	stale := firstFails(errNoAnswer)
	tell(t, map[string]story{
		"until DNS lists a running instance": {settings: elastic, given: stale, then: at{30: members(serving("a"))}, states: "0s kept out, 30s serving"},
		"until DNS lists only the node": {
			settings: elastic, given: stale, then: at{30: addresses(map[string]error{own: gossip.ErrSelf})},
			states: "0s kept out, 30s serving",
		},
		"the running instance has another secret": {settings: elastic, given: stale, then: at{30: firstFails(gossip.ErrOtherSecret)}, states: "0s kept out"},
		"for a minute at most":                    {settings: elastic, given: stale, states: "0s kept out, 60s serving"},
	})
}

func TestANodeStaysKeptOutUntilItServes(t *testing.T) {
	bubble.Test(t, func(t *testing.T) {
		w := start(elastic, firstFails(errNoAnswer))
		defer w.stop()
		w.detach()
		w.apply(firstFails(gossip.ErrUntried)) // DNS has a new answer
		if is := w.joiner.Progress(); is.State != Looking || !w.joiner.IsKeptOut() {
			t.Errorf("while it tries the new addresses, the node is %v, and kept out: %t", is, w.joiner.IsKeptOut())
		}
		w.apply(members(serving("a")))
		if is := w.joiner.Progress(); is.State != Serving || w.joiner.IsKeptOut() {
			t.Errorf("beside a running instance, the node is %v, and kept out: %t", is, w.joiner.IsKeptOut())
		}
	})
}

func TestOnlyAnElasticNodeThatWasKeptOutAndNeverServedYields(t *testing.T) {
	for _, settings := range []Settings{elastic, expects(1)} {
		bubble.Test(t, func(t *testing.T) {
			w := start(settings, untried)
			defer w.stop()
			w.detach()
			for i, step := range []struct {
				change change
				yields bool
			}{
				{all(), false},
				{firstFails(gossip.ErrOtherSecret), settings.Elastic},
				{firstFails(errNoAnswer), settings.Elastic},
				{members(serving("a")), false},
			} {
				w.apply(step.change)
				if w.joiner.Yields() != step.yields {
					t.Errorf("elastic: %v, step %d: yields: %v", settings.Elastic, i, !step.yields)
				}
			}
		})
	}
}

// A second cluster would give out every limit again, and a ready node lets a rollout stop the nodes that have the
// counters. So while anything shows that a cluster serves, the node is never ready, whatever its settings are and
// whichever nodes wait with it. It serves soon after it can join.
func TestANodeIsNeverReadyBesideAClusterThatItCannotJoin(t *testing.T) {
	longtest.Checks(t, 50)
	rapid.Check(t, func(rt *rapid.T) {
		settings := probes(true, nil)
		settings.Elastic = rapid.Bool().Draw(rt, "elastic")
		if !settings.Elastic {
			settings.Expect = rapid.IntRange(0, 4).Draw(rt, "expect")
		}
		phases := rapid.SliceOfN(rapid.Custom(drawPhase), 1, 4).Draw(rt, "phases")
		var before []moment
		var after Progress
		bubble.Test(t, func(*testing.T) {
			w := start(settings, phases[0].apply)
			defer w.stop()
			w.detach()
			for _, p := range phases {
				w.apply(p.apply)
				w.pass(p.Lasts)
			}
			before = append(w.history(), w.roles()...)
			w.apply(all(members(serving("a")), silent()))
			w.pass(5 * time.Second)
			after = w.joiner.Progress()
		})
		for _, m := range before {
			if m.what != "kept out" && m.what != "gathering" {
				rt.Fatalf("beside the cluster: %s", describe(before))
			}
		}
		if after.State != Serving {
			rt.Fatalf("once the cluster answers: %+v", after)
		}
	})
}

// A phase is a time in which one thing shows that a cluster serves.
type phase struct {
	Sign    string
	Waiting int // other nodes
	Nobody  time.Duration
	Lasts   time.Duration
}

func drawPhase(t *rapid.T) phase {
	return phase{
		Sign:    rapid.SampledFrom([]string{"probe", "silent member", "outdated member"}).Draw(t, "sign"),
		Waiting: rapid.IntRange(0, 3).Draw(t, "waiting"),
		Nobody:  rapid.SampledFrom([]time.Duration{0, time.Hour}).Draw(t, "nobody"),
		Lasts:   rapid.SampledFrom([]time.Duration{time.Millisecond, 3 * time.Second, 70 * time.Second}).Draw(t, "lasts"),
	}
}

func (p phase) apply(w *world) {
	w.search = gossip.Search{Complete: true, Nobody: p.Nobody}
	w.others = []membership.Member{waiting("b"), waiting("c"), waiting("d")}[:p.Waiting]
	w.silent = []membership.NodeID{"a"}
	switch p.Sign {
	case "probe":
		firstFails(errNoAnswer)(w)
	case "silent member":
		w.others = append(w.others, serving("a"))
	case "outdated member":
		w.search.Outdated = []gossip.Outdated{{Member: serving("a"), Seen: time.Now().Add(p.Lasts)}}
	}
}
