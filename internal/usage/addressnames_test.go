package usage_test

import (
	"testing"
	"time"

	"github.com/ringlimit/ringlimit/internal/rules"
	"github.com/ringlimit/ringlimit/internal/status"
	"github.com/ringlimit/ringlimit/limit"
)

const oneRequest = "tiers: {default: [{name: once, algorithm: fixed_window, limit: 1, window: day}]}"

// forEachWayOfCounting runs a test with a rule and with a limit in code, each with plain and with hashed keys.
func forEachWayOfCounting(t *testing.T, test func(w *world, request func(key string) limit.Request)) {
	inCode := &limit.CallerLimit{Name: "once", Algorithm: limit.FixedWindow, Limit: 1, Window: time.Hour}
	for _, names := range []rules.Names{rules.PlainNames, rules.HashedNames} {
		for _, l := range []*limit.CallerLimit{nil, inCode} {
			w := newWorld(t, names, oneRequest)
			test(w, func(key string) limit.Request { return limit.Request{Key: key, Secret: true, Limit: l} })
		}
	}
}

func TestWhatIsTypedReachesTheClientAndNotItsNeighbor(t *testing.T) {
	for _, c := range []struct{ counted, typed, neighbor string }{
		{"::ffff:203.0.113.7", "203.0.113.7", "::ffff:203.0.113.70"},
		{"203.0.113.7", " ::FFFF:cb00:7107 ", "203.0.113.8"},
		{"64:ff9b::cb00:7107", "::ffff:203.0.113.7", "64:ff9b::cb00:7108"},
		{"2001:db8:0:1::a", "2001:DB8:0:1:0:0:0:A", "2001:db8:0:2::a"},
		{"2001:db8:0:1:0:0:0:a", "2001:db8:0:1::a", "2001:db8:0:2:0:0:0:a"},
		{"2001:0DB8:0000:0001:0000:0000:0000:000A", "[2001:db8:0:1::a]:443", "2001:db8:0:2::a"},
		{"2001:db8:0:100::/56", "2001:db8:0:1ff::a", "2001:db8:0:200::/56"},
		{"2001:db8:0:100::/56", "2001:db8:0:100::/56", "2001:db8::/56"},
		{" ann ", " ann ", "ann"},
		{"ann", " ann\n", "ann "},
		{"https://a.example/?b=1&c=%26#d", "https://a.example/?b=1&c=%26#d", "https://a.example/?b=1"},
		{"a+b//c==", "a+b//c==", "a b/c=="},
	} {
		forEachWayOfCounting(t, func(w *world, request func(string) limit.Request) {
			client, neighbor := request(c.counted), request(c.neighbor)
			w.check(client)
			w.check(neighbor)
			found := w.searchFor(c.typed)
			if found.State != status.CustomerDenied || !found.CanReset {
				t.Fatalf("%q by %q: got %+v", c.counted, c.typed, found)
			}

			w.reset(status.ResetRequest{Subject: found.Subject})
			if !w.check(client).Allowed || w.check(neighbor).Allowed {
				t.Errorf("%q by %q: the reset of %v missed", c.counted, c.typed, found.Subject)
			}

			ban, err := w.set.Lists().Place(rules.EntityName{Kind: rules.BlockedEntity, Name: found.BanEntry}, []byte("{}"))
			w.must(err)
			name, body := ban.Entity(rules.BlockedEntity)
			w.set, _ = w.set.WithLenient(map[rules.EntityName][]byte{name: body})
			if w.check(client).Reason != limit.Blocked || w.check(neighbor).Reason == limit.Blocked {
				t.Errorf("%q by %q: the ban %s missed", c.counted, c.typed, found.BanEntry)
			}
			if found = w.searchFor(c.typed); len(found.Blocks) != 1 || found.Blocks[0].Entry != found.BanEntry {
				t.Errorf("%q by %q: after the ban, got %+v", c.counted, c.typed, found)
			}
		})
	}
}

func TestTheRaiseOfAnAddressAppliesToEachSpelling(t *testing.T) {
	for counted, raised := range map[string]string{"::ffff:203.0.113.7": "203.0.113.7", "2001:DB8::7": "2001:db8::"} {
		forEachWayOfCounting(t, func(w *world, request func(string) limit.Request) {
			name, body := rules.Raise{IP: raised, Rule: "once", Limit: 2, Until: w.now.Add(time.Hour)}.Entity()
			w.set = w.set.WithRaises(map[rules.EntityName][]byte{name: body})
			if v := w.check(request(counted)); v.Limit != 2 {
				t.Errorf("%s got %+v", counted, v)
			}
		})
	}
}
