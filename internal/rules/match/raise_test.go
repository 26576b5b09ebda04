package match_test

import (
	"fmt"
	"net/netip"
	"strings"
	"testing"
	"time"

	"pgregory.net/rapid"

	"github.com/ringlimit/ringlimit/internal/advice/diff"
	"github.com/ringlimit/ringlimit/internal/algorithm"
	"github.com/ringlimit/ringlimit/internal/customer"
	"github.com/ringlimit/ringlimit/internal/envoy/descriptor"
	"github.com/ringlimit/ringlimit/internal/raises"
	"github.com/ringlimit/ringlimit/limit"
)

var raiseEnd = time.Date(2030, 1, 1, 0, 0, 0, 0, time.UTC)

const raisedPlans = `
tiers:
  default:
    - {name: free, counter: monthly, algorithm: fixed_window, limit: 10, window: month}
    - {name: team, by: [account], algorithm: fixed_window, limit: 10, window: month}
    - {name: login, by: [ip], algorithm: fixed_window, limit: 10, window: 1h, block_for: 1h}
    - {name: all, by: [everyone], algorithm: fixed_window, limit: 10, window: 1h}
  paid:
    - {name: paid, counter: monthly, algorithm: fixed_window, limit: 1000, window: month}
clients:
  own: {rules: [{name: mine, algorithm: fixed_window, limit: 10, window: 1h}]}
  special: {overrides: {free: {limit: 70}}}
  member: {account: acme}
`

func parseRaised(t testing.TB, text string) *Set {
	t.Helper()
	set, err := Parse("rules.yaml", []byte(text))
	if err != nil {
		t.Fatal(err)
	}
	return set
}

// withRaise adds a raise that lasts until raiseEnd. numbers has the fields limit and burst.
func withRaise(t rapid.TB, set *Set, entry, numbers string) *Set {
	t.Helper()
	r, err := set.Raises().Place(entry, fmt.Appendf(nil, `{%s,"until":%q}`, numbers, raiseEnd.Format(time.RFC3339)))
	if err != nil {
		t.Fatal(err)
	}
	name, body := r.Entity()
	return set.WithRaises(map[EntityName][]byte{name: body})
}

func winnersOf(t rapid.TB, set *Set, req limit.Request) []Winner {
	t.Helper()
	var m Matches
	if err := set.Match(&req, &m); err != nil {
		t.Fatal(err)
	}
	return m.Winners
}

// changedByRaise lists the limits of a request that differ between two sets, and checks that the counters do not.
func changedByRaise(t *testing.T, before, after *Set, req limit.Request) string {
	t.Helper()
	var changed []string
	was := winnersOf(t, before, req)
	for i, w := range winnersOf(t, after, req) {
		if string(w.Counter) != string(was[i].Counter) || (w.Rule.Block() == nil) != (was[i].Rule.Block() == nil) {
			t.Errorf("%s has another counter or block", w.Rule.Name)
		}
		if w.Rule.ID() != was[i].Rule.ID() {
			changed = append(changed, fmt.Sprint(w.Rule.Name, " ", w.Rule.Limit))
		}
		if byCounter := after.Raises().OfCounter(w.Counter, was[i].Rule); byCounter.ID() != w.Rule.ID() {
			t.Errorf("by its counter, %s has the limit %d instead of %d", w.Rule.Name, byCounter.Limit, w.Rule.Limit)
		}
	}
	return strings.Join(changed, ", ")
}

func TestTheRaiseOfAnAddressFollowsTheIPv6Prefix(t *testing.T) {
	inCode := &limit.CallerLimit{Name: "free", Algorithm: limit.FixedWindow, Limit: 10, Window: time.Hour}
	for _, c := range []struct {
		bits             int
		raised, neighbor string
	}{
		{48, "2001:db8:0:7::1", "2001:db8:1::1"},
		{64, "2001:db8::2", "2001:db8:0:1::1"},
		{128, "2001:db8::1", "2001:db8::2"},
	} {
		set := parseRaised(t, raisedPlans).WithIPv6Prefix(c.bits)
		raised := withRaise(t, set, "ip=2001:db8::1&rule=free", `"limit":50`)
		for key, want := range map[string]string{c.raised: "free 50", c.neighbor: ""} {
			for _, l := range []*limit.CallerLimit{nil, inCode} {
				if got := changedByRaise(t, set, raised, limit.Request{Key: key, Limit: l}); got != want {
					t.Errorf("at /%d, %s with the limit %v gets %q, want %q", c.bits, key, l, got, want)
				}
			}
		}
	}
}

func TestWhichLimitsARaiseChanges(t *testing.T) {
	set := parseRaised(t, raisedPlans)
	v4, v6 := netip.MustParseAddr("192.0.2.1"), netip.MustParseAddr("2001:db8::")
	inCode := func(n int64) *limit.CallerLimit {
		return &limit.CallerLimit{Name: "sms", Algorithm: limit.FixedWindow, Limit: n, Window: time.Hour}
	}
	for _, test := range []struct {
		entry string
		req   limit.Request
		want  string
	}{
		{"client=a&rule=free", limit.Request{Key: "a"}, "free 50"},
		{"client=a&rule=monthly", limit.Request{Key: "a"}, "free 50"},
		{"client=a&rule=monthly", limit.Request{Key: "a", Tier: "paid"}, ""},
		{"client=a&rule=monthly", limit.Request{Key: "b"}, ""},
		{"client=a&rule=default/free", limit.Request{Key: "a"}, "free 50"},
		{"client=a&rule=paid/free", limit.Request{Key: "a"}, ""},
		{"client=own&rule=/mine", limit.Request{Key: "own"}, "mine 50"},
		{"client=a&rule=(caller)/sms", limit.Request{Key: "a", Limit: inCode(49)}, "sms 50"},
		{"client=special&rule=free", limit.Request{Key: "special"}, ""},
		{"client=own&rule=mine", limit.Request{Key: "own"}, "mine 50"},
		{"client=a&rule=all", limit.Request{Key: "a"}, ""},
		{"client=a&rule=login", limit.Request{Key: "a", IP: v4}, ""},
		{"client=member&rule=team", limit.Request{Key: "member"}, ""},
		{"account=acme&rule=team", limit.Request{Key: "member"}, "team 50"},
		{"account=acme&rule=team", limit.Request{Key: "a", Attributes: map[string]string{"account": "acme"}}, "team 50"},
		{"account=acme&rule=team", limit.ForAccount("acme"), "team 50"},
		{"account=acme&rule=free", limit.Request{Key: "member"}, ""},
		{"ip=192.0.2.1&rule=login", limit.Request{Key: "a", IP: v4}, "login 50"},
		{"ip=192.0.2.1&rule=free", limit.Request{Key: "a", IP: v4}, ""},
		{"ip=192.0.2.1&rule=free", limit.Request{Key: "ip:192.0.2.1"}, "free 50"},
		{"ip=2001:DB8::7&rule=login", limit.Request{Key: "a", IP: v6}, "login 50"},
		{"client=a&rule=sms", limit.Request{Key: "a", Limit: inCode(49)}, "sms 50"},
		{"client=a&rule=sms", limit.Request{Key: "a", Limit: inCode(51)}, ""},
		{"client=a&rule=sms", limit.Request{Key: "b", Limit: inCode(49)}, ""},
		{"everyone&rule=sms", limit.Request{Key: "b", Limit: inCode(49)}, "sms 50"},
		{"everyone&rule=sms", limit.Request{Key: "b", Limit: inCode(0)}, "sms 50"},
		{"everyone&rule=sms", limit.Request{Key: "b", Limit: inCode(51)}, ""},
		{"everyone&rule=sms", limit.Request{Key: "b", Limit: inCode(limit.MaxLimit)}, ""},
		{"everyone&rule=sms", limit.Request{Key: "b", IP: v4, Claimed: true, Limit: inCode(2)}, "sms 50, sms-by-address 500"},
		{"everyone&rule=shop:sms", limit.Request{Key: "b", Limit: inCode(49)}, ""},
		{"everyone&rule=(caller)/free", limit.Request{Key: "a"}, ""},
		{"client=everyone&rule=sms", limit.Request{Key: "b", Limit: inCode(49)}, ""},
	} {
		raised := withRaise(t, set, test.entry, `"limit":50`)
		if got := changedByRaise(t, set, raised.At(raiseEnd.Add(-1)), test.req); got != test.want {
			t.Errorf("%s changes %q for %+v, want %q", test.entry, got, test.req, test.want)
		}
		if got := changedByRaise(t, set, raised.At(raiseEnd), test.req); got != "" {
			t.Errorf("%s still changes %q at its end", test.entry, got)
		}
		if len(diff.Sets(set, raised)) > 0 {
			t.Errorf("%s counts as a difference", test.entry)
		}
	}
}

func TestRaiseOfCounterNamesARaiseThatApplies(t *testing.T) {
	set := parseRaised(t, raisedPlans)
	for _, key := range []string{"member", "own"} {
		req := limit.Request{Key: key, IP: netip.MustParseAddr("192.0.2.1"), Claimed: true}
		for _, w := range winnersOf(t, set, req) {
			r, ok := raises.TargetOf(w.Counter)
			if want := w.Rule.Name != "all" && !w.Rule.Quiet; ok != want {
				t.Errorf("%s: can be raised is %v", w.Rule.Name, ok)
			}
			if ok && withRaise(t, set, r.Name(), `"limit":50`).Raises().OfCounter(w.Counter, w.Rule).Limit != 50 {
				t.Errorf("%s does not raise %s", r.Name(), w.Rule.Name)
			}
		}
	}
}

// The rule may have become global after the raise was made.
func TestARaiseLeavesAGlobalLimitAlone(t *testing.T) {
	set := parseRaised(t, `
regions: {eu: {connect: ["127.0.0.1:7705"]}, us: {connect: ["127.0.0.1:7715"]}}
tiers: {default: [{name: quota, scope: global, algorithm: fixed_window, limit: 20, window: day}]}
`)
	raised := withRaise(t, set, "client=a&rule=quota", `"limit":21`)
	if got := changedByRaise(t, set, raised, limit.Request{Key: "a"}); got != "" || raised.GlobalDigest() != set.GlobalDigest() {
		t.Errorf("the raise changes %q, or what the regions compare", got)
	}
}

func TestARaiseLiftsTheBackstopOfItsKey(t *testing.T) {
	set := parseRaised(t, "tiers: {default: [{name: all, algorithm: fixed_window, limit: 1, window: 1h}]}")
	set = withRaise(t, set, "client=a&rule=all", `"limit":50`)
	for key, want := range map[string]int{"a": 1, "b": 2} {
		if got := len(winnersOf(t, set, limit.Request{Key: key, IP: netip.MustParseAddr("192.0.2.1"), Claimed: true})); got != want {
			t.Errorf("%s has %d limits, want %d", key, got, want)
		}
	}
}

// A raise never lowers a number, keeps the usage, and serves a customer who has used up the lower limit.
func TestLawARaiseOnlyRaises(t *testing.T) {
	algorithms := []limit.Algorithm{limit.TokenBucket, limit.LeakyBucket, limit.FixedWindow, limit.SlidingWindowLog, limit.SlidingWindow}
	rapid.Check(t, func(t *rapid.T) {
		own := limit.CallerLimit{Name: "sms", Window: time.Hour}
		own.Algorithm = rapid.SampledFrom(algorithms).Draw(t, "algorithm")
		own.Limit = rapid.Int64Range(0, 40).Draw(t, "limit")
		if own.Limit > 0 && (own.Algorithm == limit.TokenBucket || own.Algorithm == limit.LeakyBucket) {
			own.Burst = rapid.Int64Range(1, 60).Draw(t, "burst")
		}
		raisedTo := rapid.OneOf(rapid.Int64Range(1, 60), rapid.Just[int64](limit.MaxLimit-1)).Draw(t, "raise")
		req := limit.Request{Key: "a", Limit: &own}
		base := winnersOf(t, new(Set), req)[0].Rule
		raised := winnersOf(t, withRaise(t, new(Set), "client=a&rule=sms", fmt.Sprint(`"limit":`, raisedTo)), req)[0].Rule

		want := max(own.Limit, raisedTo)
		if base.Algorithm == limit.SlidingWindowLog {
			want = min(want, limit.MaxLogLimit)
		}
		if raised.Limit != want || raised.Capacity() < base.Capacity() {
			t.Fatalf("%+v became %+v", base.Spec, raised.Spec)
		}
		if raised.Algorithm != base.Algorithm {
			t.Fatalf("a limit of %d counts by %v", want, raised.Algorithm)
		}
		now := raiseEnd.Add(-time.Minute).UnixNano()
		used, _ := base.Take(algorithm.State{}, now, base.Capacity())
		v := raised.Peek(raised.Carry(base, used, now), now, 1)
		if v.Allowed != (raisedTo > own.Limit) || v.Remaining != raised.Capacity()-base.Capacity() {
			t.Fatalf("after %+v became %+v: %+v", base.Spec, raised.Spec, v)
		}
	})
}

// A customer who stays within the lower limit is never denied, during the raise or after it.
func TestARaiseOfAnExactLimitDeniesNothingNew(t *testing.T) {
	own := limit.CallerLimit{Name: "sms", Algorithm: limit.SlidingWindow, Limit: algorithm.MaxExact, Window: time.Hour}
	req := limit.Request{Key: "a", Limit: &own}
	base := winnersOf(t, new(Set), req)[0].Rule
	raised := winnersOf(t, withRaise(t, new(Set), "client=a&rule=sms", `"limit":21`), req)[0].Rule
	used, _ := raised.Take(algorithm.State{}, raiseEnd.Add(-time.Hour).UnixNano(), own.Limit)
	now := raiseEnd.Add(time.Second).UnixNano()
	if v := raised.Peek(used, now, own.Limit); !v.Allowed {
		t.Errorf("during the raise: %+v", v)
	}
	if v := base.Peek(base.Carry(raised, used, now), now, own.Limit); !v.Allowed {
		t.Errorf("after the raise: %+v", v)
	}
}

func TestTheBurstOfARaise(t *testing.T) {
	set := parseRaised(t, "tiers: {default: [{name: rate, algorithm: token_bucket, limit: 10, window: 1h, burst: 30}]}")
	for numbers, want := range map[string][2]int64{
		`"limit":20`:                          {20, 60},
		`"limit":20,"burst":40`:               {20, 40},
		`"limit":20,"burst":5`:                {20, 30},
		`"limit":5,"burst":40`:                {10, 40},
		`"limit":20,"burst":9000000000000000`: {20, 60}, // it would take over 100 years to refill
	} {
		rule := winnersOf(t, withRaise(t, set, "client=a&rule=rate", numbers), limit.Request{Key: "a"})[0].Rule
		if got := [2]int64{rule.Limit, rule.Capacity()}; got != want {
			t.Errorf("%s: got %v, want %v", numbers, got, want)
		}
	}
}

func TestRaisesWithHashedNames(t *testing.T) {
	for _, names := range []Names{BothNames, HashedNames} {
		namer := customer.NewNamer(names, [16]byte{1})
		set := parseRaised(t, raisedPlans).HashingNames(namer)
		for _, client := range []string{"sk_live", namer.Hash("sk_live")} {
			raised := withRaise(t, set, "client="+client+"&rule=free", `"limit":50`)
			for _, secret := range []bool{false, true} {
				for _, w := range winnersOf(t, raised, limit.Request{Key: "sk_live", Secret: secret}) {
					if w.Rule.Name == "free" && w.Rule.Limit != 50 {
						t.Errorf("names %v, raise of %s, secret %v: the limit is %d", names, client, secret, w.Rule.Limit)
					}
				}
			}
			found, _ := raised.Raises().Find("client=sk_live&rule=free")
			if _, exists := raised.Raises().Get(found.Name()); !exists || names == HashedNames && found.Client == "sk_live" {
				t.Errorf("names %v: the raise of %s is found as %s", names, client, found.Name())
			}
		}
	}
}

func TestRaiseOfADescriptor(t *testing.T) {
	set := parseRaised(t, `
domain: web
descriptors:
  - {key: plan, value: free, descriptors: [{key: user, rate_limit: {unit: day, requests_per_unit: 10}}]}
`)
	set = withRaise(t, set, "client=ann&rule=plan_free.user", `"limit":50`)
	set = withRaise(t, set, "client=free&rule=plan_free.user", `"limit":90`)
	for user, want := range map[string]uint32{"ann": 50, "bob": 10} {
		pairs := []descriptor.Pair{{Key: "plan", Value: "free"}, {Key: "user", Value: user}}
		req := descriptor.Request{Domain: "web", Descriptors: []descriptor.Descriptor{{Pairs: pairs}}, Raise: set.Raises().OfDescriptor}
		statuses, err := set.Domain("web").Match(&req)
		if err != nil || statuses[0].Limit.Told().Requests != want || statuses[0].Limit.Rule.Limit != int64(want) {
			t.Errorf("%s: %+v, %v", user, statuses[0].Limit, err)
		}
	}
}

func TestInvalidRaises(t *testing.T) {
	const valid = `{"limit":5,"until":"2030-01-01"}`
	for _, test := range [][3]string{
		{"client=a", valid, "name: is not valid"},
		{"client=a&account=b&rule=r", valid, "name: is not valid"},
		{"rule=r", valid, "name: is not valid"},
		{"&rule=r", valid, "name: is not valid"},
		{"everyone=false&rule=r", valid, "name: is not valid"},
		{"everyone&client=a&rule=r", valid, "name: is not valid"},
		{"client=a&rule=r", `{"limit":5,"until":"2030-01-01","everyone":true}`, "everyone: unknown field"},
		{"route=/a&rule=r", valid, "name: is not valid"},
		{"client=&rule=r", valid, "client: "},
		{"client=a&rule=", valid, "rule: is empty"},
		{"ip=192.0.2.0/24&rule=r", valid, "not the address of one client"},
		{"ip=2001:db8::/32&rule=r", valid, "not the address of one client"},
		{"client=a&rule=r", `{"limit":5}`, "until: is missing"},
		{"client=a&rule=r", `{"limit":null,"until":"2030-01-01"}`, "limit: is missing"},
		{"client=a&rule=r", `{"limit":0,"until":"2030-01-01"}`, "limit: is 0"},
		{"client=a&rule=r", `{"limit":5,"until":"2030-01-01","author":"ann"}`, "author: unknown field"},
	} {
		if _, err := new(Set).Raises().Place(test[0], []byte(test[1])); err == nil || !strings.Contains(err.Error(), test[2]) {
			t.Errorf("%s %s: the error is %v", test[0], test[1], err)
		}
	}
}

// An accepted raise is found again under its own name, and under the name of its entity.
func FuzzRaise(f *testing.F) {
	for _, name := range []string{"everyone&rule=a:b", "client=a%26b&rule=100%25", "rule=r&ip=::ffff:1.2.3.4", "account=" + strings.Repeat("a", 510) + "&rule=r"} {
		f.Add(name, `{"limit":5,"burst":7,"until":"2030-01-01","reason":"x"}`)
	}
	f.Fuzz(func(t *testing.T, name, body string) {
		r, err := new(Set).Raises().Place(name, []byte(body))
		if err != nil {
			return
		}
		entity, stored := r.Entity()
		set := new(Set).WithRaises(map[EntityName][]byte{entity: stored})
		found, err := set.Raises().Find(r.Name())
		kept, _ := set.Raises().Get(entity.Name)
		if err != nil || found.Name() != r.Name() || kept.Name() != r.Name() || !kept.Until.Equal(r.Until) || len(entity.Name) > 512 {
			t.Errorf("%+v is found as %+v and kept as %+v, error %v", r, found, kept, err)
		}
	})
}

func TestMatchWithRaisesDoesNotAllocate(t *testing.T) {
	set := parseRaised(t, raisedPlans)
	long := strings.Repeat("k", 100)
	for _, entry := range []string{"client=" + long + "&rule=monthly", "account=acme&rule=team", "ip=2001:db8::1&rule=login", "client=a&rule=sms", "everyone&rule=sms"} {
		set = withRaise(t, set, entry, `"limit":50`)
	}
	sms := limit.CallerLimit{Name: "sms", Algorithm: limit.SlidingWindow, Limit: 3, Window: time.Hour}
	compiled, _ := CompileCallerLimit(sms)
	m := Matches{CompileLimit: func(limit.CallerLimit, string) (*CallerRule, error) { return compiled, nil }}
	requests := []limit.Request{{Key: long, IP: netip.MustParseAddr("2001:db8::")}, {Key: "member"}, {Key: "other"}, {Key: "a", Limit: &sms}}
	for i := range requests {
		if n := testing.AllocsPerRun(10, func() { _ = set.Match(&requests[i], &m) }); n > 0 {
			t.Errorf("%+v: %v allocations", requests[i], n)
		}
	}
}

func TestNoRaiseMakesARuleOneThatOnlyCounts(t *testing.T) {
	base, err := algorithm.NewRule(limit.Spec{Algorithm: limit.FixedWindow, Limit: 10, Window: time.Hour})
	if err != nil {
		t.Fatal(err)
	}
	raised := raises.Apply(Raise{Client: "a", Rule: "r", Limit: limit.MaxLimit}, base).Raised
	if raised.Limit != limit.MaxLimit-1 || algorithm.OnlyCounts(raised.Spec) {
		t.Errorf("got %+v", raised.Spec)
	}
}
