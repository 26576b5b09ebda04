package listing

import (
	"testing"
	"time"

	"github.com/ringlimit/ringlimit/membership"
)

func answerOf(name membership.NodeID, boot membership.BootID, report Report) Answer {
	return Answer{membership.Member{ID: name, Boot: boot, Owner: true, State: membership.Serving}, report}
}

// censusAfterLoss returns the census of a, b and c, a minute after they went on without d and e.
func censusAfterLoss() *Census {
	loss := Loss{At: time.Unix(1_800_000_000, 0), Nodes: []LostNode{{"d", 1}, {"e", 1}}}
	return &Census{At: loss.At.Add(time.Minute), Answers: []Answer{
		answerOf("a", 1, Report{MostOwners: 5}),
		answerOf("b", 1, Report{MostOwners: 5, Losses: []Loss{loss}}),
		answerOf("c", 1, Report{MostOwners: 3}),
	}}
}

func TestCensus(t *testing.T) {
	returns := func(boot membership.BootID, report Report) func(*Census) {
		return func(c *Census) { c.Answers = append(c.Answers, answerOf("d", boot, report)) }
	}
	daysPass := func(c *Census) { c.At = c.At.Add(lossLifetime) }
	expectsFive := func(c *Census) { c.Expect = 5 }
	nothingLost := func(c *Census) { c.Answers[1].Report.Losses = nil }
	witnessesGone := func(c *Census) { c.Answers = c.Answers[2:] }
	restored := func(ago time.Duration) func(*Census) {
		return func(c *Census) { c.Restored = c.At.Add(-ago) }
	}
	for _, test := range []struct {
		name     string
		events   []func(*Census)
		complete bool
	}{
		{"both nodes are away", nil, false},
		{"one returns with its disk", []func(*Census){returns(2, Report{HasOldDisk: true, InPlace: true})}, true},
		{"one returns from a network partition", []func(*Census){returns(1, Report{InPlace: true})}, true},
		{"one returns without its disk", []func(*Census){returns(2, Report{InPlace: true})}, false},
		{"one is still handing over its disk", []func(*Census){returns(2, Report{HasOldDisk: true})}, false},
		{"a backup was restored since", []func(*Census){restored(time.Second)}, true},
		{"a backup was restored before", []func(*Census){restored(time.Hour)}, false},
		{"days pass", []func(*Census){daysPass}, true},
		{"days pass, but the nodes are expected", []func(*Census){daysPass, expectsFive}, false},
		{"expected nodes went away without a loss", []func(*Census){nothingLost, expectsFive}, true},
		{"nobody saw the expected nodes go", []func(*Census){witnessesGone, expectsFive}, false},
	} {
		c := censusAfterLoss()
		for _, event := range test.events {
			event(c)
		}
		if err := c.Check(); (err == nil) != test.complete || err != nil && !isIncomplete(err) {
			t.Errorf("%s: Check() = %v", test.name, err)
		}
	}
}

func TestWitnessForgetsOnlyWhatIsOver(t *testing.T) {
	c := censusAfterLoss()
	earlier := c.Answers[1].Report.Losses[0]
	later := Loss{At: c.At.Add(time.Second), Nodes: earlier.Nodes}
	var w Witness
	w.SawLoss(earlier)
	w.SawLoss(later)
	w.Forget(c)
	if got := w.Report().Losses; len(got) != 2 {
		t.Errorf("while the nodes are away, the losses are %v", got)
	}
	c.Answers = append(c.Answers, answerOf("d", 1, Report{InPlace: true}))
	w.Forget(c)
	if got := w.Report().Losses; len(got) != 1 || !got[0].At.Equal(later.At) {
		t.Errorf("after a node has returned, the losses are %v", got)
	}
}
