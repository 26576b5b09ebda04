package usage_test

import (
	"encoding/json"
	"testing"
	"time"

	"github.com/ringlimit/ringlimit/internal/rules"
	"github.com/ringlimit/ringlimit/internal/status"
	"github.com/ringlimit/ringlimit/limit"
)

// raise raises a limit to 50, as its button would.
func (w *world) raise(target *status.RaiseTarget) {
	w.t.Helper()
	raise := rules.Raise{Rule: target.Rule, Limit: 50, Until: w.now.Add(time.Hour)}
	if target.Subject.Kind == status.AccountSubject {
		raise.Account = target.Subject.Name
	} else {
		raise.Client = target.Subject.Name
	}
	body, err := json.Marshal(raise)
	w.must(err)
	w.set = w.set.WithRaises(map[rules.EntityName][]byte{{Kind: rules.RaiseEntity, Name: raise.Name()}: body})
}

func TestAnOfferedRaiseHasAnEffect(t *testing.T) {
	byCheck := func(req limit.Request) func(*world) bool {
		req.Key = "ann"
		req.Secret = true
		return func(w *world) bool { return w.check(req).Allowed }
	}
	for setup, isAllowed := range map[string]func(*world) bool{
		"a shared counter":     byCheck(limit.Request{}),
		"a tier":               byCheck(limit.Request{Tier: "small"}),
		"an account":           byCheck(limit.Request{Tier: "team", Attributes: limit.ForAccount("acme").Attributes}),
		"a limit in code":      byCheck(limit.Request{Limit: sms(1)}),
		"a descriptor":         func(w *world) bool { return w.envoyAllows("user=ann") },
		"a descriptor of more": func(w *world) bool { return w.envoyAllows("org=acme,member=ann") },
	} {
		for _, names := range allNames {
			w := newWorld(t, names, everySetup+envoyDomain)
			for isAllowed(w) {
			}
			for _, l := range w.searchFor("ann").Limits {
				if l.State == status.LimitUsedUp && l.CanRaise {
					w.raise(l.Raise)
				}
			}
			found := w.searchFor("ann")
			showsRaise := false
			for _, l := range found.Limits {
				showsRaise = showsRaise || l.Limit == 50 && l.Used > 0
			}
			if !showsRaise || len(found.Reasons) > 0 || !isAllowed(w) {
				t.Errorf("%s, %v: after the raise, the lookup has %q and %q", setup, names, describeLimits(found.Limits), reasonTexts(&found))
			}
		}
	}
}

func TestNoRaiseIsOfferedForAnAttribute(t *testing.T) {
	w := newWorld(t, rules.PlainNames, everySetup)
	w.check(limit.Request{Key: "ann", Tier: "company", Attributes: map[string]string{"org": "acme"}})
	if l := w.searchFor("acme").Limits[0]; l.CanRaise || !l.CanReset {
		t.Errorf("got %+v", l)
	}
}

func TestALimitInCodeIsLowerAgainAfterItsRaise(t *testing.T) {
	for _, algorithm := range []limit.Algorithm{limit.FixedWindow, limit.SlidingWindowLog, limit.TokenBucket} {
		w := newWorld(t, rules.PlainNames, everySetup)
		req := limit.Request{Key: "ann", Limit: &limit.CallerLimit{Name: "sms", Algorithm: algorithm, Limit: 1, Window: 24 * time.Hour}}
		w.check(req)
		w.raise(&status.RaiseTarget{Subject: key("ann"), Rule: "sms"})
		w.check(req)
		w.check(req)
		w.set = w.set.WithRaises(map[rules.EntityName][]byte{{Kind: rules.RaiseEntity, Name: (&rules.Raise{Client: "ann", Rule: "sms"}).Name()}: nil})
		if v := w.check(req); v.Allowed {
			t.Fatalf("%v: after the raise, the verdict is %+v", algorithm, v)
		}
		if found := w.searchFor("ann"); found.State != status.CustomerDenied {
			t.Errorf("%v: the state is %s, with %q", algorithm, found.State, describeLimits(found.Limits))
		}
	}
}
