package usage_test

import (
	"bytes"
	"errors"
	"fmt"
	"strings"
	"testing"
	"time"

	"github.com/ringlimit/ringlimit/internal/customer/keyname"
	"github.com/ringlimit/ringlimit/internal/front/backend"
	"github.com/ringlimit/ringlimit/internal/rules"
	"github.com/ringlimit/ringlimit/internal/status"
	"github.com/ringlimit/ringlimit/internal/testkit/bubble"
	"github.com/ringlimit/ringlimit/internal/usage"
	"github.com/ringlimit/ringlimit/limit"
	"github.com/ringlimit/ringlimit/owner"
)

var errDown = errors.New("the node is down")

func TestALateOwnerIsAskedAgain(t *testing.T) {
	bubble.Test(t, func(t *testing.T) {
		const file = "tiers: {default: [{name: r, algorithm: fixed_window, limit: %d, window: day, block_for: 1h}]}"
		w := newWorld(t, rules.PlainNames, fmt.Sprintf(file, 10))
		w.check(limit.Request{Key: "alice", Cost: 7})
		w.configure(fmt.Sprintf(file, 2))
		w.check(limit.Request{Key: "alice"})
		for late := range 3 { // the peeks at the counter, at its block and at the usage above the limit
			peeks := 0
			w.isLate = func(*owner.Call) bool {
				peeks++
				return peeks == late+1
			}
			if found := w.find(key("alice"), limit.Request{}); found.Incomplete || found.Limits[0].Over != 5 {
				t.Errorf("peek %d is late: the lookup has %+v", late, found)
			}
			peeks = 0
			if rows := w.export(status.CounterFilter{}); len(rows) != 1 || rows[0].Used != 7 {
				t.Errorf("peek %d is late: the export has %+v", late, rows)
			}
		}
		w.isLate = func(*owner.Call) bool { return true }
		if found := w.find(key("alice"), limit.Request{}); !found.Incomplete || found.State != status.CustomerUnknown {
			t.Errorf("without answers, the lookup has %+v", found)
		}
	})
}

func TestWaitingForAnOwnerEnds(t *testing.T) {
	bubble.Test(t, func(t *testing.T) {
		w := newWorld(t, rules.BothNames, dailyLimit)
		w.check(limit.Request{Key: "alice", Secret: true})
		w.isLate = func(*owner.Call) bool {
			w.now = w.now.Add(2 * time.Second)
			return true
		}
		export := func(filter status.CounterFilter) error {
			return w.ListUsage(t.Context(), w.list, filter, func([]status.Counter, float64) error { return nil })
		}
		start := time.Now()
		w.find(key("alice"), limit.Request{})
		w.must(export(status.CounterFilter{Partial: true}))
		w.must(export(status.CounterFilter{Rule: "other"}))
		if waited := time.Since(start); waited > 0 {
			t.Errorf("a slow lookup, a partial export or an export of another rule has waited %v", waited)
		}
		if err := export(status.CounterFilter{}); err == nil || !strings.Contains(err.Error(), "the rule r did not answer") {
			t.Errorf("the whole export returns %v", err)
		}
	})
}

func TestWhichMissingAnswersMatter(t *testing.T) {
	w := newWorld(t, rules.HashedNames, threeRates(""))
	w.check(limit.Request{Key: "alice", Tier: "pro"})
	alice := limit.Request{Key: "alice"}

	w.isLate = func(c *owner.Call) bool { return c.Rule.Tier == "gold" }
	if r := w.report(alice); !r.Incomplete || len(r.Limits) != 1 || len(r.OtherTiers) != 1 {
		t.Errorf("without an unused tier: %+v", r)
	}
	w.isLate = func(c *owner.Call) bool { return bytes.Contains(c.Counter, []byte(w.namer.Hash("alice"))) }
	if r := w.report(alice); !r.Incomplete {
		t.Errorf("without the second name: %+v", r)
	}
	w.check(limit.Request{Key: "bob", Secret: true})
	w.isLate = func(c *owner.Call) bool { return bytes.Contains(c.Counter, []byte(keyname.Hide("bob"))) }
	if r := w.report(limit.Request{Key: "bob"}); !r.Incomplete {
		t.Errorf("without the first name: %+v", r)
	}
	w.isLate = func(c *owner.Call) bool { return c.Rule.Tier == "default" }
	if _, err := w.Usage(t.Context(), alice); err == nil || !strings.Contains(err.Error(), "did not answer") {
		t.Errorf("without the client's own tier: %v", err)
	}
}

func TestAMissingAnswerInAnotherTierLeavesTheOtherFigures(t *testing.T) {
	w := newWorld(t, rules.PlainNames, `
tiers:
  default: [{name: r, algorithm: fixed_window, limit: 5, window: day}]
  pro:
    - {name: late, algorithm: fixed_window, limit: 5, window: day}
    - {name: used, algorithm: fixed_window, limit: 5, window: day}
clients: {alice: {tier: default}}
`)
	alice := limit.Request{Key: "alice"}
	w.check(limit.Request{Key: "alice", Tier: "pro"})
	w.isLate = func(c *owner.Call) bool { return c.Rule.Name == "late" }
	found, err := w.Lookup(t.Context(), alice)
	w.must(err)
	expect(t, "the limits", describeLimits(found.Limits), "late@pro 0/5 unavailable", "r 0/5 open", "used@pro 1/5 inactive")
	if r := w.report(alice); found.State != status.CustomerUnknown || !found.Incomplete || len(r.OtherTiers) != 1 {
		t.Errorf("the state is %s, and the report is %+v", found.State, r)
	}
}

func TestErrorsReachTheCaller(t *testing.T) {
	for name, breakIt := range map[string]func(*world){
		"an owner fails":  func(w *world) { w.fail = func(*owner.Call) error { return errDown } },
		"the node failed": func(w *world) { w.engine.Fail(errDown) },
	} {
		w := newWorld(t, rules.PlainNames, envoyRules)
		breakIt(w)
		errs := map[string]error{}
		_, errs["Usage"] = w.Usage(t.Context(), limit.Request{Key: "alice"})
		_, errs["FindCustomer"] = w.FindCustomer(t.Context(), key("alice"), limit.Request{})
		_, errs["Reset"] = w.Reset(t.Context(), limit.Request{Key: "alice"}, "")
		_, errs["ResetDescriptors"] = w.ResetWith(t.Context(), backend.ResetRequest{Domain: "web", Descriptors: []string{"user=ann"}})
		_, _, errs["InspectDescriptor"] = w.InspectDescriptor(t.Context(), "web", "user=ann")
		for method, err := range errs {
			if !errors.Is(err, errDown) {
				t.Errorf("%s: %s returns %v", name, method, err)
			}
		}
	}
}

func TestAPreviewReportsAFailedListing(t *testing.T) {
	w := newWorld(t, rules.PlainNames, saas)
	w.listErr = errDown
	if _, err := w.ResetCustomer(t.Context(), status.ResetRequest{Subject: account("acme"), DryRun: true}, ""); err == nil {
		t.Error("the preview looks complete")
	}
}

func TestOnlySecretKeysWaitForTheHashKey(t *testing.T) {
	for names, waits := range map[rules.Names]bool{rules.PlainNames: false, rules.HashedNames: true} {
		w := newWorld(t, names, dailyLimit)
		w.changeView(func(cfg *usage.Config) { cfg.NamerReady = func() bool { return false } })
		w.report(limit.Request{Key: "alice"})
		secret := limit.Request{Key: "alice", Secret: true}
		_, lookupErr := w.Lookup(t.Context(), secret)
		_, resetErr := w.Reset(t.Context(), secret, "")
		if (lookupErr != nil) != waits || (resetErr != nil) != waits {
			t.Errorf("%v: a lookup returns %v, and a reset returns %v", names, lookupErr, resetErr)
		}
	}
}

func TestAKnownKeyIsCompleteWithoutTheAccountOfItsName(t *testing.T) {
	bubble.Test(t, func(t *testing.T) {
		w := newWorld(t, rules.PlainNames, threeTiers(", by: [account]")+"clients: {alice: {tier: pro}}")
		w.isLate = func(*owner.Call) bool { return true }
		if found := w.find(status.Subject{Name: "alice"}, limit.Request{}); found.Incomplete {
			t.Errorf("got %+v", found)
		}
	})
}
