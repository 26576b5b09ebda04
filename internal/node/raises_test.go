package node

import (
	"cmp"
	"fmt"
	"strings"
	"testing"
	"time"

	"github.com/ringlimit/ringlimit/internal/envoy/descriptor"
	"github.com/ringlimit/ringlimit/internal/rules"
	"github.com/ringlimit/ringlimit/internal/rulestore/live"
	"github.com/ringlimit/ringlimit/internal/status"
	"github.com/ringlimit/ringlimit/internal/testkit/bubble"
	"github.com/ringlimit/ringlimit/internal/testkit/longtest"
	"github.com/ringlimit/ringlimit/limit"
)

func raiseUntil(t *testing.T, n *Node, entry string, to int, until time.Time) {
	t.Helper()
	body := fmt.Appendf(nil, `{"limit":%d,"until":%q}`, to, until.Format(time.RFC3339))
	if _, err := n.PutRaise(entry, body, live.Precondition{Author: "ann"}); err != nil {
		t.Fatal(err)
	}
}

const raisableRules = `
tiers:
  default: [{name: quota, algorithm: fixed_window, limit: 3, window: month}]
  bucket: [{name: quota, algorithm: token_bucket, limit: 3, window: 720h, burst: 3}]
  slots: [{name: quota, algorithm: concurrency, limit: 3}]
`

// Every node has denied the customer, so that those which do not own the counter remember the denial.
func TestARaiseServesADeniedCustomerAndKeepsTheUsage(t *testing.T) {
	t.Parallel()
	inCode := limit.CallerLimit{Name: "quota", Algorithm: limit.SlidingWindow, Limit: 3, Window: 720 * time.Hour}
	holds := new(limit.Holds)
	requests := []limit.Request{secretKey("a"), {Key: "a", Tier: "bucket"}, {Key: "a", Limit: &inCode}, {Key: "a", Tier: "slots", Holds: holds}}
	bubble.Test(t, func(t *testing.T) {
		s := newSite(t, "secret", 2, rules.HashedNames, raisableRules)
		defer s.stop()
		wantAllowed := func(when string, sent, want int) {
			t.Helper()
			for _, req := range requests {
				allowed := 0
				for i := range sent {
					if check(t, s.nodes[i%2], req).Allowed {
						allowed++
					}
				}
				if allowed != want {
					t.Errorf("%s, %+v: %d requests were allowed, want %d", when, req, allowed, want)
				}
			}
		}
		wantAllowed("at first", 6, 3)
		raiseUntil(t, s.nodes[0], "client=a&rule=quota", 30, time.Now().Add(3*time.Second))
		wantAllowed("after the raise", 30, 27)
		raiseUntil(t, s.nodes[1], "client=a&rule=quota", 90, time.Now().Add(3*time.Second))
		time.Sleep(3 * time.Second)
		wantAllowed("after its end", 2, 0)
		holds.Hold().Settle(0)
		time.Sleep(11 * time.Second)
		if s.nodes[0].Rules().Raises().Any() || s.nodes[1].Rules().Raises().Any() {
			t.Error("the raise was not deleted")
		}
	})
}

func TestARaiseForEveryoneServesDeniedClientsAndIsRestored(t *testing.T) {
	t.Parallel()
	window := limit.CallerLimit{Name: "shop:ip", Algorithm: limit.SlidingWindow, Limit: 3, Window: 720 * time.Hour}
	slots := limit.CallerLimit{Name: "shop:ip", Algorithm: limit.Concurrency, Limit: 3}
	holds := new(limit.Holds)
	requests := []limit.Request{{Key: "a", Limit: &window}, {Key: "b", Secret: true, Limit: &window}, {Key: "a", Limit: &slots, Holds: holds}}
	wantAllowed := func(t *testing.T, nodes []*Node, requests []limit.Request, want int) {
		t.Helper()
		for _, req := range requests {
			allowed := 0
			for i := range want + 4 {
				if check(t, nodes[i%len(nodes)], req).Allowed {
					allowed++
				}
			}
			if allowed != want {
				t.Errorf("%+v: %d requests were allowed, want %d", req, allowed, want)
			}
		}
	}
	bubble.Test(t, func(t *testing.T) {
		source := newSite(t, "source", 2, rules.HashedNames, raisableRules)
		wantAllowed(t, source.nodes, requests, 3)
		raiseUntil(t, source.nodes[0], "everyone&rule=shop:ip", 30, time.Now().Add(time.Minute))
		file := source.backup()
		if strings.Contains(string(file), `"raises":`) {
			t.Error("version 0.7.0 would restore the raise without a customer")
		}
		wantAllowed(t, source.nodes, requests, 27)
		found, err := source.nodes[1].Lookup(t.Context(), limit.Request{Key: "b", Secret: true})
		if err != nil || len(found.Raises) != 1 || !found.Raises[0].Everyone {
			t.Errorf("got %+v, %v", found, err)
		}
		holds.Hold().Settle(0)
		source.stop()

		target := newSite(t, "target", 1, rules.HashedNames, raisableRules)
		defer target.stop()
		target.restore(file)
		wantAllowed(t, target.nodes, requests[:1], 27)
		time.Sleep(time.Minute)
		wantAllowed(t, target.nodes, requests[1:2], 0)
		wantAllowed(t, target.nodes, []limit.Request{{Key: "c", Limit: &window}}, 3)
	})
}

// The counter keeps the raised rule, because the denied request does not change it.
func TestALookupShowsTheLimitInCodeThatDeniesAfterARaise(t *testing.T) {
	t.Parallel()
	bubble.Test(t, func(t *testing.T) {
		s := newSite(t, "secret", 1, rules.PlainNames, raisableRules)
		defer s.stop()
		n := s.nodes[0]
		req := limit.Request{Key: "a", Limit: &limit.CallerLimit{Name: "sms", Algorithm: limit.FixedWindow, Limit: 1, Window: 720 * time.Hour}}
		raiseUntil(t, n, "client=a&rule=sms", 10, time.Now().Add(time.Second))
		check(t, n, req)
		time.Sleep(time.Second)
		if check(t, n, req).Allowed {
			t.Fatal("the raise has not ended")
		}
		found, err := n.Lookup(t.Context(), limit.Request{Key: "a"})
		if err != nil || found.State != status.CustomerDenied {
			t.Errorf("got %+v, %v", found, err)
		}
	})
}

func expectLookup(t *testing.T, n *Node, key, state string, capacity int64) {
	t.Helper()
	found, err := n.Lookup(t.Context(), limit.Request{Key: key})
	if err != nil || found.State != state || len(found.Limits) != 1 || found.Limits[0].Limit != capacity {
		t.Errorf("got %+v, %v; want %s under a limit of %d", found, err, state, capacity)
	}
}

func TestALookupNeedsNoRequestToSeeThatARaiseHasEnded(t *testing.T) {
	t.Parallel()
	bubble.Test(t, func(t *testing.T) {
		s := newSite(t, "secret", 2, rules.PlainNames, "tiers: {default: []}")
		defer s.stop()
		limits := map[string]int64{}
		for key, l := range map[string]limit.CallerLimit{
			"window": {Algorithm: limit.FixedWindow, Limit: 2},
			"exact":  {Algorithm: limit.SlidingWindow, Limit: 2},
			"bucket": {Algorithm: limit.TokenBucket, Limit: 1, Burst: 2},
			"zero":   {Algorithm: limit.FixedWindow},
		} {
			l.Name = "sms"
			l.Window = 720 * time.Hour
			raiseUntil(t, s.nodes[0], "rule=sms&client="+key, 10, time.Now().Add(3*time.Second))
			time.Sleep(time.Second)
			for _, n := range s.nodes {
				check(t, n, limit.Request{Key: key, Limit: &l})
			}
			time.Sleep(3 * time.Second)
			for _, n := range s.nodes {
				expectLookup(t, n, key, status.CustomerDenied, max(l.Limit, l.Burst))
			}
			limits[key] = max(l.Limit, l.Burst)
		}
		if err := s.nodes[1].Leave(t.Context()); err != nil {
			t.Fatal(err)
		}
		for key, want := range limits {
			expectLookup(t, s.nodes[0], key, status.CustomerDenied, want)
		}
	})
}

func TestALookupComparesAStoresCountWithItsNominalLimit(t *testing.T) {
	t.Parallel()
	bubble.Test(t, func(t *testing.T) {
		s := newSite(t, "secret", 2, rules.PlainNames, "tiers: {default: []}")
		defer s.stop()
		l := limit.CallerLimit{Name: "store", Algorithm: limit.FixedWindow, Starts: limit.StartsFirstRequest, Limit: limit.MaxLimit, Window: time.Hour}
		for i, step := range []struct {
			nominal int64
			state   string
		}{{2, status.CustomerAllowed}, {2, status.CustomerDenied}, {2, status.CustomerDenied}, {9, status.CustomerAllowed}, {0, status.CustomerUnknown}} {
			l.NominalLimit = step.nominal
			l.Window -= time.Minute // the counter stays under its first window
			v := check(t, s.nodes[i%2], limit.Request{Key: "a", Limit: &l})
			if count := limit.MaxLimit - v.Remaining; !v.Allowed || count != int64(i+1) {
				t.Fatalf("request %d: %+v", i+1, v)
			}
			expectLookup(t, s.nodes[0], "a", step.state, cmp.Or(step.nominal, limit.MaxLimit))
		}
	})
}

func TestARaiseBehindEnvoy(t *testing.T) {
	t.Parallel()
	bubble.Test(t, func(t *testing.T) {
		s := newSite(t, "secret", 1, rules.HashedNames, domainRules)
		defer s.stop()
		isRefused := func(hits uint64) bool {
			d := descriptor.Descriptor{Pairs: []descriptor.Pair{{Key: "never", Value: "sk_live"}}, Hits: hits}
			resp, err := s.nodes[0].CheckDescriptors(t.Context(), &descriptor.Request{Domain: "web", Descriptors: []descriptor.Descriptor{d}})
			if err != nil {
				t.Fatal(err)
			}
			return resp.Refused
		}
		before := []bool{isRefused(20), isRefused(1)}
		raiseUntil(t, s.nodes[0], "client=sk_live&rule=never", 25, time.Now().Add(time.Hour))
		if got := fmt.Sprint(before, isRefused(5), isRefused(1)); got != "[false true] false true" {
			t.Errorf("refused: %s", got)
		}
	})
}

func TestARaiseOfALeasedLimit(t *testing.T) {
	longtest.Skip(t)
	t.Parallel()
	bubble.Test(t, func(t *testing.T) {
		const quota = "tiers: {default: [{name: quota, algorithm: fixed_window, limit: 20000, window: month}]}"
		s := newSite(t, "secret", 3, rules.PlainNames, quota, func(_ int, cfg *Config) { cfg.Leases = true })
		defer s.stop()
		allowed, leased := 0, 0
		send := func(times int) {
			for i := range times {
				v := check(t, s.nodes[i%3], limit.Request{Key: "a"})
				if v.Allowed {
					allowed++
				}
				if v.Source == limit.SourceLease {
					leased++
				}
				time.Sleep(50 * time.Microsecond)
			}
		}
		send(10_000)
		raiseUntil(t, s.nodes[0], "client=a&rule=quota", 30_000, time.Now().Add(time.Hour))
		send(25_000)
		time.Sleep(10 * time.Second)
		send(1000)
		if leased == 0 || allowed > 30_000 || allowed < 29_700 {
			t.Errorf("%d requests were allowed, %d of them from leases", allowed, leased)
		}
	})
}

func TestRaisesInABackup(t *testing.T) {
	t.Parallel()
	bubble.Test(t, func(t *testing.T) {
		source := newSite(t, "source", 1, rules.HashedNames, raisableRules)
		raiseUntil(t, source.nodes[0], "client=alice&rule=quota", 9, time.Now().Add(time.Hour))
		raiseUntil(t, source.nodes[0], "client=bob&rule=quota", 9, time.Now().Add(time.Second))
		check(t, source.nodes[0], secretKey("alice"))
		file := source.backup()
		source.stop()
		time.Sleep(time.Second)

		target := newSite(t, "target", 1, rules.HashedNames, raisableRules)
		defer target.stop()
		target.restore(file)
		target.wantLeft(8, secretKey("alice"))
		if raises := target.nodes[0].Raises(); len(raises) != 1 || raises[0].Author != "ann" || strings.Contains(string(file), "alice") {
			t.Errorf("the raises are %+v, or the backup has a key", raises)
		}
	})
}

// Regions with different limits lend each other nothing, so a raise in one region would cut the customer to its share.
func TestAGlobalLimitCannotBeRaised(t *testing.T) {
	longtest.Skip(t)
	t.Parallel()
	bubble.Test(t, func(t *testing.T) {
		p := newPlanet(t)
		a, b := p.start(0, p.rules(2)), p.start(1, p.rules(2))
		defer stop(t, append(a, b...)...)
		_, err := a[0].PutRaise("client=acme&rule=quota", []byte(`{"limit":900,"until":"2099-01-01"}`), live.Precondition{})
		if err == nil || !strings.Contains(err.Error(), "has scope: global") {
			t.Errorf("the error is %v", err)
		}
		wantAdmitted(t, a, "acme", 600)
	})
}
