package usage_test

import (
	"bytes"
	"context"
	"errors"
	"fmt"
	"reflect"
	"slices"
	"strings"
	"testing"

	"github.com/ringlimit/ringlimit/internal/algorithm"
	"github.com/ringlimit/ringlimit/internal/counter"
	"github.com/ringlimit/ringlimit/internal/front/backend"
	"github.com/ringlimit/ringlimit/internal/rules"
	"github.com/ringlimit/ringlimit/internal/rules/match"
	"github.com/ringlimit/ringlimit/internal/status"
	"github.com/ringlimit/ringlimit/internal/status/history"
	"github.com/ringlimit/ringlimit/internal/usage"
	"github.com/ringlimit/ringlimit/limit"
	"github.com/ringlimit/ringlimit/owner"
)

// A fakeCluster records what a reset asks of the other nodes and regions.
type fakeCluster struct {
	silentNodes, silentRegions []string

	steps   []string
	history []status.Change
	log     bytes.Buffer
}

func (c *fakeCluster) Reset(err error) {
	c.steps = append(c.steps, fmt.Sprint("count, failed: ", err != nil))
}

func (*fakeCluster) RuleLabel(fullName string) string { return fullName }

// joinCluster makes the world's table one node of a cluster.
func (w *world) joinCluster() *fakeCluster {
	c := &fakeCluster{}
	w.fail = func(call *owner.Call) error {
		if call.Mode != algorithm.Refund {
			return nil
		}
		step := "empty " + call.Rule.FullName()
		if bytes.HasPrefix(call.Counter, []byte("receipt")) {
			step += " receipt"
		}
		if _, found := counter.Name(call.Counter).CutPreflight(); found {
			step += " preflights"
		}
		c.steps = append(c.steps, fmt.Sprint(step, " of ", call.Rule.Capacity()))
		return nil
	}
	w.changeView(func(cfg *usage.Config) {
		cfg.Cluster = &usage.Cluster{
			ReceiptOf: func(counter []byte) []byte { return append([]byte("receipt"), counter...) },
			Forget: func(_ context.Context, counters []algorithm.Charge) []string {
				c.steps = append(c.steps, fmt.Sprint("forget ", len(counters)))
				return c.silentNodes
			},
			ResetRegions: func(_ context.Context, counters []algorithm.Charge) []string {
				c.steps = append(c.steps, fmt.Sprint("tell the regions of ", len(counters)))
				return c.silentRegions
			},
			NoteReset: func(item history.Item) { c.history = append(c.history, item.Shown()) },
			Metrics:   c,
			Logger:    lineLogger(&c.log),
		}
	})
	return c
}

func TestStepsOfAResetInACluster(t *testing.T) {
	w := newWorld(t, rules.PlainNames, `
tiers:
  default: [{name: r, algorithm: fixed_window, limit: 10, window: 12h}]
  global: [{name: r, scope: global, algorithm: fixed_window, limit: 20, window: 12h}]
  idle: [{name: r, algorithm: fixed_window, limit: 30, window: 12h}]
  used: [{name: r, algorithm: fixed_window, limit: 40, window: 12h}]
`)
	cluster := w.joinCluster()
	cluster.silentNodes = []string{"b"}
	cluster.silentRegions = []string{"us"}
	w.check(limit.Request{Key: "alice", Tier: "used"})
	const global = "Global limits are reset in all regions. The figures cover only this region."
	expect(t, "the preview", w.reset(status.ResetRequest{Subject: key("alice"), DryRun: true}).Notes, global)

	report, err := w.ResetCustomer(t.Context(), status.ResetRequest{Subject: key("alice")}, "ann")
	w.must(err)
	expect(t, "the steps", cluster.steps,
		"empty used/r of 40", "empty global/r of 10",
		"empty used/r preflights of 40", "empty global/r preflights of 20",
		"empty global/r receipt of 10",
		"empty default/r of 10", "empty idle/r of 30",
		"empty default/r preflights of 10", "empty idle/r preflights of 30",
		"forget 8", "count, failed: false", "tell the regions of 1")
	expect(t, "the notes", report.Notes, global,
		"These nodes did not answer, and may deny the customer for 5 more seconds: b.",
		"These regions did not confirm the reset, so repeat it: us.")
	expect(t, "the log", takeLines(&cluster.log),
		`msg="a client was reset" by=ann rules="[global/r used/r]" unreached_nodes=[b]`,
		`msg="other regions did not confirm a reset" regions=[us]`)
}

func TestAResetForAnotherRegionStaysInTheCluster(t *testing.T) {
	w := newWorld(t, rules.PlainNames, "tiers: {default: [{name: r, scope: global, algorithm: fixed_window, limit: 20, window: day}]}")
	cluster := w.joinCluster()
	var m match.Matches
	w.must(w.set.Match(&limit.Request{Key: "alice"}, &m))
	w.must(w.ResetForRegion(t.Context(), "us", []algorithm.Charge{{Counter: m.Winners[0].Counter, Rule: m.Winners[0].Rule}}))
	expect(t, "the steps", cluster.steps, "empty default/r of 10", "empty default/r receipt of 10", "forget 1", "count, failed: false")
	expect(t, "the log", takeLines(&cluster.log), `msg="a client was reset" from_region=us rules=[default/r]`)
}

func TestNodesForgetTheirDenialsAfterAFailedReset(t *testing.T) {
	w := newWorld(t, rules.PlainNames, dailyLimit)
	cluster := w.joinCluster()
	w.fail = func(call *owner.Call) error {
		if call.Mode == algorithm.Refund {
			return errDown
		}
		return nil
	}
	_, err := w.Reset(t.Context(), limit.Request{Key: "alice"}, "")
	if err == nil || !strings.Contains(err.Error(), "safe to retry") {
		t.Errorf("got %v", err)
	}
	expect(t, "the steps", cluster.steps, "forget 2", "count, failed: true")
	if log := cluster.log.String(); !strings.HasPrefix(log, `msg="a reset failed"`) {
		t.Errorf("the log has %s", log)
	}
	ended, cancel := context.WithCancel(t.Context())
	cancel()
	if _, err := w.Reset(ended, limit.Request{Key: "alice"}, ""); !errors.Is(err, context.Canceled) {
		t.Errorf("after the caller has left: %v", err)
	}
}

func TestAResetStartsWithTheOwnersThatAnswer(t *testing.T) {
	w := newWorld(t, rules.PlainNames, threeRates(""))
	cluster := w.joinCluster()
	w.check(limit.Request{Key: "alice", Tier: "pro"})
	w.isLate = func(call *owner.Call) bool { return call.Rule.Tier == "gold" }
	result, err := w.Reset(t.Context(), limit.Request{Key: "alice"}, "")
	w.must(err)
	expect(t, "the steps", cluster.steps,
		"empty default/r of 10", "empty pro/r of 30",
		"empty default/r preflights of 10", "empty pro/r preflights of 30",
		"empty gold/r of 20", "empty gold/r preflights of 20",
		"forget 6", "count, failed: false")
	expect(t, "the log", takeLines(&cluster.log), `msg="a client was reset" rules="[default/r gold/r pro/r]"`)
	if want := []limit.ClearedLimit{{Rule: "r", Tier: "gold"}, {Rule: "r", Tier: "pro"}}; !slices.Equal(result.Cleared, want) {
		t.Errorf("got %+v, want %+v", result.Cleared, want)
	}
}

func TestHistoryOfResets(t *testing.T) {
	file := "tiers:\n  default:\n    - {name: all, by: [everyone], algorithm: fixed_window, limit: 50, window: 12h}\n"
	for i := range 21 {
		file += fmt.Sprintf("  t%02d: [{name: r, algorithm: fixed_window, limit: 5, window: 12h}]\n", i)
	}
	w := newWorld(t, rules.PlainNames, file)
	reset := func(author, rule string) {
		_, err := w.ResetWith(t.Context(), backend.ResetRequest{Client: limit.Request{Key: "alice"}, Rule: rule, Author: author})
		w.must(err)
	}
	w.check(limit.Request{Key: "alice", Tier: "t00"})
	reset("ann", "") // a single table has no history
	cluster := w.joinCluster()
	reset("ann", "") // there is nothing to clear
	w.check(limit.Request{Key: "alice", Tier: "t00"})
	reset("", "") // a program's reset
	if cluster.history != nil {
		t.Fatalf("the history has %+v", cluster.history)
	}

	for i := range 21 {
		w.check(limit.Request{Key: "alice", Tier: fmt.Sprintf("t%02d", i)})
	}
	reset("ann", "")
	reset("ann", "all")
	want := []status.Change{
		{Sentence: "ann reset the limit r of the key alice", By: "ann", Lines: append(slices.Repeat([]string{`reset r of "alice"`}, 20), "… and more"), Subjects: []status.Subject{key("alice")}},
		{Sentence: "ann reset the limit all of everyone", By: "ann", Lines: []string{`reset all of "everyone"`}},
	}
	if !reflect.DeepEqual(cluster.history, want) {
		t.Errorf("got  %+v\nwant %+v", cluster.history, want)
	}
}

// The history is written to disk, so it hashes even a key that its caller has not marked as a secret.
func TestHistoryOfResetsHasNoPlainKey(t *testing.T) {
	const file = "tiers: {default: [{name: r, by: [client, route], algorithm: fixed_window, limit: 5, window: day}]}"
	for _, secret := range []bool{false, true} {
		w := newWorld(t, rules.HashedNames, file)
		cluster := w.joinCluster()
		request := limit.Request{Key: "sk_live_1", Route: "/a", Secret: secret}
		w.check(request)
		_, err := w.ResetWith(t.Context(), backend.ResetRequest{Client: request, Author: "ann"})
		w.must(err)
		if got := fmt.Sprint(cluster.history); strings.Contains(got, "sk_live_1") || !strings.Contains(got, "of the key "+rules.HashedPrefix) {
			t.Errorf("secret %v: the history is %s", secret, got)
		}
	}
}
