package node

import (
	"fmt"
	"testing"
	"time"

	"github.com/ringlimit/ringlimit/internal/rulestore/live"
	"github.com/ringlimit/ringlimit/internal/testkit/bubble"
	"github.com/ringlimit/ringlimit/limit"
)

const accountRules = `
tiers:
  default:
    - {name: daily, algorithm: sliding_window_log, limit: 100, window: 24h}
  pro:
    - {name: monthly, by: [account], algorithm: fixed_window, limit: 10, window: month, durability: sync}
accounts:
  acme: {tier: pro, billing_day: 17}
clients:
  key: {account: acme}
`

// An override takes effect on all nodes, and ends on all of them at its time. Usage outlasts it.
func TestATemporaryOverrideOfAnAccount(t *testing.T) {
	t.Parallel()
	bubble.Test(t, func(t *testing.T) {
		nodes := cluster(t, newMemory(), 3, parseRules(t, accountRules))
		defer stop(t, nodes...)
		expect := func(allowed bool, cost int64) {
			t.Helper()
			for i, n := range nodes {
				req := limit.ForAccount("acme")
				req.Key = fmt.Sprint("key", i)
				req.Cost = cost
				if v := check(t, n, req); v.Allowed != allowed {
					t.Fatalf("%s: %+v", n.Name(), v)
				}
			}
		}
		raise := func() (end time.Time) {
			end = time.Now().Add(5 * time.Second).Truncate(time.Second)
			body := fmt.Appendf(nil, `{"tier":"pro","billing_day":17,"overrides":{"monthly":{"limit":20,"until":%q}}}`, end.Format(time.RFC3339))
			if _, err := nodes[0].PutAccount("acme", body, live.Precondition{}); err != nil {
				t.Fatal(err)
			}
			return end
		}
		expect(true, 3)
		expect(false, 2)
		end := raise()
		time.Sleep(time.Until(end) - time.Millisecond)
		expect(true, 2)
		time.Sleep(time.Until(end))
		expect(false, 1)
		raise()
		expectUsed(t, nodes[1], limit.ForAccount("acme"), 15)
	})
}

func TestLookupOfAnAccount(t *testing.T) {
	t.Parallel()
	bubble.Test(t, func(t *testing.T) {
		nodes := cluster(t, newMemory(), 1, parseRules(t, accountRules+"blocked: [{account: acme, route: /closed}]"))
		defer stop(t, nodes...)
		check(t, nodes[0], limit.Request{Key: "key", Cost: 4})
		for limits, req := range []limit.Request{limit.ForAccount("acme"), {Key: "key"}} {
			found, err := nodes[0].Lookup(t.Context(), req)
			if err != nil || found.Account != "acme" || len(found.Limits) != limits+1 || len(found.Blocks) != 1 || len(found.Omitted) > 0 {
				t.Fatalf("%+v, %v", found, err)
			}
			if l := found.Limits[0]; !l.OfAccount || l.Used != 4 || l.ResetAt.Day() != 17 {
				t.Errorf("the account's limit is %+v", l)
			}
		}
		if _, err := nodes[0].Check(t.Context(), limit.ForAccount("acme")); err == nil {
			t.Error("a check without a key was accepted")
		}
	})
}
