package usage_test

import (
	"fmt"
	"net/netip"
	"strings"
	"testing"
	"time"

	"github.com/ringlimit/ringlimit/internal/envoy/descriptor"
	"github.com/ringlimit/ringlimit/internal/front/backend"
	"github.com/ringlimit/ringlimit/internal/rules"
	"github.com/ringlimit/ringlimit/internal/status"
	"github.com/ringlimit/ringlimit/limit"
)

const everySetup = `
tiers:
  default:
    - {name: monthly, counter: monthly, algorithm: fixed_window, limit: 3, window: month}
    - {name: login, by: [client, ip], algorithm: fixed_window, limit: 1, window: day}
  paid: [{name: monthly, counter: monthly, algorithm: fixed_window, limit: 100, window: month}]
  small: [{name: daily, algorithm: fixed_window, limit: 1, window: day}]
  team: [{name: quota, by: [account], algorithm: fixed_window, limit: 1, window: month}]
  company: [{name: seats, by: [attribute org], algorithm: fixed_window, limit: 1, window: month}]
`

var allNames = []rules.Names{rules.PlainNames, rules.BothNames, rules.HashedNames}

func sms(n int64) *limit.CallerLimit {
	return &limit.CallerLimit{Name: "sms", Algorithm: limit.SlidingWindowLog, Limit: n, Window: time.Hour}
}

func (w *world) searchFor(name string) status.Lookup {
	w.t.Helper()
	return w.find(status.Subject{Name: name}, limit.Request{})
}

// resetDenying resets the limits that deny, as their buttons would.
func (w *world) resetDenying(found *status.Lookup) {
	w.t.Helper()
	for _, l := range found.Limits {
		if l.State == status.LimitUsedUp && l.CanReset {
			w.reset(*l.Reset)
		}
	}
}

func TestALookupAgreesWithTheNextRequest(t *testing.T) {
	address := netip.MustParseAddr("192.0.2.1")
	for _, c := range []struct {
		request func(name string) limit.Request
		state   string
		reason  string
	}{
		{func(string) limit.Request { return limit.Request{Limit: sms(1)} }, status.CustomerDenied, `The limit "sms" is used up (1 of 1)`},
		{func(string) limit.Request { return limit.Request{Tier: "small"} }, status.CustomerDenied, `The limit "daily" is used up (1 of 1)`},
		{func(string) limit.Request { return limit.Request{IP: address} }, status.CustomerPartlyDenied, `The limit "login" for ip "192.0.2.1" is used up`},
		{
			func(name string) limit.Request {
				return limit.Request{Tier: "team", Attributes: limit.ForAccount(name + "-inc").Attributes}
			},
			status.CustomerDenied, `The account's limit "quota" is used up (1 of 1)`,
		},
		{
			func(name string) limit.Request {
				return limit.Request{Tier: "company", Attributes: map[string]string{"org": name + "-inc"}}
			},
			status.CustomerDenied, `The limit "seats" for org "ann-inc" is used up (1 of 1)`,
		},
	} {
		for _, names := range allNames {
			w := newWorld(t, names, everySetup)
			isAllowed := func(name string) bool {
				req := c.request(name)
				req.Key = name
				req.Secret = true
				return w.check(req).Allowed
			}
			neighbors := []string{"an", "anna", "\x03ann", "bob\x03ann"}
			for _, name := range append(neighbors, "ann") {
				if !isAllowed(name) || isAllowed(name) {
					t.Fatalf("%s: %q is not locked out", c.reason, name)
				}
			}
			found := w.searchFor("ann")
			if found.State != c.state || len(found.Reasons) != 1 || !strings.HasPrefix(found.Reasons[0].Text, c.reason) {
				t.Errorf("%s, %v: the state is %s, because of %q", c.reason, names, found.State, reasonTexts(&found))
			}
			w.resetDenying(&found)
			if after := w.searchFor("ann"); len(after.Reasons) > 0 || !isAllowed("ann") {
				t.Errorf("%s, %v: after the reset, the reasons are %q", c.reason, names, reasonTexts(&after))
			}
			w.reset(status.ResetRequest{Subject: key("ann")})
			for _, name := range neighbors {
				if isAllowed(name) {
					t.Errorf("%s, %v: %q was reset too", c.reason, names, name)
				}
			}
		}
	}
}

func TestALookupShowsTheLimitThatLastApplied(t *testing.T) {
	w := newWorld(t, rules.PlainNames, everySetup)
	expectLookup := func(when, want string) {
		t.Helper()
		found := w.searchFor("ann")
		if got := fmt.Sprint(found.State, " ", found.Tier, " ", describeLimits(found.Limits)); got != want {
			t.Errorf("%s: got %s, want %s", when, got, want)
		}
	}
	w.check(limit.Request{Key: "ann", Cost: 3})
	w.check(limit.Request{Key: "ann"})
	expectLookup("in the free plan", "denied default [monthly 3/3 used_up]")
	w.check(limit.Request{Key: "ann", Tier: "paid", Cost: 5})
	expectLookup("after an upgrade", "allowed paid [monthly 8/100 open]")
	w.check(limit.Request{Key: "ann"})
	expectLookup("after a downgrade", "denied default [monthly 8/3 used_up]")
	w.check(limit.Request{Key: "ann", Tier: "paid"})
	expectLookup("after another upgrade", "allowed paid [monthly 9/100 open]")
	expect(t, "the reset", describeLimits(w.reset(status.ResetRequest{Subject: key("ann")}).Cleared), "monthly 9/100 open")

	w.check(limit.Request{Key: "bob", Limit: sms(9), Cost: 4})
	w.check(limit.Request{Key: "bob", Limit: sms(2)})
	expect(t, "a lowered limit in code", describeLimits(w.searchFor("bob").Limits), "monthly 0/3 open", "sms 4/2 used_up")
}

func TestAllowedNeedsEvidence(t *testing.T) {
	w := newWorld(t, rules.PlainNames, everySetup)
	w.check(limit.Request{Key: "member", Tier: "team", Attributes: limit.ForAccount("acme").Attributes})
	w.check(limit.Request{Key: "rl:ann", Limit: &limit.CallerLimit{Name: "store", Algorithm: limit.FixedWindow, Limit: limit.MaxLimit, Window: time.Hour}})
	for name, doubt := range map[string]string{"stranger": "no usage", "member": "counts by", "rl:ann": "a limit of its own"} {
		if found := w.searchFor(name); found.State != status.CustomerUnknown || !strings.Contains(found.StateText, doubt) {
			t.Errorf("%s is %s: %s", name, found.State, found.StateText)
		}
	}
	w.check(limit.Request{Key: "carl", Limit: sms(2)})
	if found := w.searchFor("carl"); found.State != status.CustomerAllowed {
		t.Errorf("with only a limit in code, carl is %s: %s", found.State, found.StateText)
	}
	if l := w.searchFor("rl:ann").Limits[1]; !l.CanReset || l.CanRaise || l.Origin != status.OriginCode {
		t.Errorf("the store's counter is %+v", l)
	}
	if found := w.searchFor("stranger"); found.CanReset || found.Limits[0].CanReset || !found.CanBan {
		t.Errorf("a stranger has %+v", found)
	}
}

func TestAnAttributeIsACustomerOfItsOwn(t *testing.T) {
	w := newWorld(t, rules.PlainNames, everySetup)
	req := limit.Request{Key: "ann", Tier: "company", Attributes: map[string]string{"org": "acme"}}
	w.check(req)
	w.check(req)
	w.reset(status.ResetRequest{Subject: key("acme")})
	w.reset(status.ResetRequest{Subject: key("ann")})
	for _, name := range []string{"acme", "org=acme"} {
		found := w.searchFor(name)
		if found.Subject != (status.Subject{Kind: status.AttributeSubject, Name: "org=acme"}) || found.State != status.CustomerDenied || found.CanBan || !found.CanReset {
			t.Errorf("%s: got %+v", name, found)
		}
	}
	w.reset(status.ResetRequest{Subject: w.searchFor("acme").Subject})
	if !w.check(req).Allowed {
		t.Error("the reset had no effect")
	}
}

func TestOnlyOperatorsSearch(t *testing.T) {
	w := newWorld(t, rules.PlainNames, everySetup)
	ann := limit.Request{Key: "ann"}
	w.check(limit.Request{Key: "ann", Limit: sms(1)})
	w.check(limit.Request{Key: "ann", IP: netip.MustParseAddr("192.0.2.1")})
	w.report(ann)
	_, err := w.ResetWith(t.Context(), backend.ResetRequest{Client: ann})
	w.must(err)
	if w.listings != 0 {
		t.Errorf("a program's report and reset took %d searches", w.listings)
	}
	report, err := w.SearchUsage(t.Context(), ann)
	w.must(err)
	var limits []string
	for _, l := range report.Limits {
		limits = append(limits, fmt.Sprintf("%s(%s) %d", l.Rule, l.By, l.Used))
	}
	expect(t, "an operator's report", limits, "monthly() 0", `login(ip "192.0.2.1") 1`, "sms() 1")
	result, err := w.ResetWith(t.Context(), backend.ResetRequest{Client: ann, Search: true})
	if err != nil || len(result.Cleared) != 2 {
		t.Errorf("an operator's reset returns %+v, %v", result, err)
	}
}

const envoyDomain = `
domains:
  edge:
    descriptors:
      - {key: user, rate_limit: {unit: day, requests_per_unit: 1}}
      - {key: org, descriptors: [{key: member, rate_limit: {unit: day, requests_per_unit: 1}}]}
`

func (w *world) envoyAllows(text string) bool {
	w.t.Helper()
	d, err := descriptor.Parse(text)
	w.must(err)
	d.Hits = 1
	response, err := w.engine.CheckDescriptors(w.t.Context(), &descriptor.Request{Domain: "edge", Descriptors: []descriptor.Descriptor{d}})
	w.must(err)
	return !response.Refused
}

func TestCustomersBehindEnvoy(t *testing.T) {
	for _, names := range allNames {
		w := newWorld(t, names, envoyDomain+"blocked: [{client: idle}]")
		w.envoyAllows("user=ann")
		for _, text := range []string{"org=acme,member=bob", "org=acme,member=eve"} {
			w.envoyAllows(text)
			w.envoyAllows(text)
		}
		if found := w.searchFor("idle"); found.State != status.CustomerDenied || !found.CanBan || len(found.Reasons) != 1 {
			t.Errorf("%v: a ban gives %+v", names, found)
		}
		if _, err := w.ResetCustomer(t.Context(), status.ResetRequest{Subject: w.searchFor("acme").Subject}, ""); err == nil {
			t.Errorf("%v: the members of acme were reset together", names)
		}
		for name, text := range map[string]string{"ann": "user=ann", "bob": "org=acme,member=bob"} {
			found := w.searchFor(name)
			if found.State != status.CustomerDenied || !found.CanBan || len(found.Reasons) != 1 || found.Reasons[0].Kind != status.LimitUsedUp {
				t.Fatalf("%v: %s has %+v", names, name, found)
			}
			expect(t, "by the descriptor", describeLimits(w.searchFor(text).Limits), describeLimits(found.Limits)...)
			w.resetDenying(&found)
			if !w.envoyAllows(text) {
				t.Errorf("%v: the reset of %s had no effect", names, name)
			}
		}
		listed := w.searchFor("eve").Limits[0].ListedAs
		if found := w.searchFor(listed); found.State != status.CustomerDenied {
			t.Errorf("%v: %s has %+v", names, listed, found)
		}
	}
}
