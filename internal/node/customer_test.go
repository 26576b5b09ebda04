package node

import (
	"fmt"
	"slices"
	"testing"
	"time"

	"github.com/ringlimit/ringlimit/internal/status"
	"github.com/ringlimit/ringlimit/internal/testkit/bubble"
	"github.com/ringlimit/ringlimit/limit"
)

func TestAccountsModelsAreFoundOnAllNodes(t *testing.T) {
	t.Parallel()
	bubble.Test(t, func(t *testing.T) {
		nodes := cluster(t, newMemory(), 2, parseRules(t, `
tiers: {default: [{name: tokens, by: [account, attribute model], algorithm: fixed_window, limit: 1, window: month}]}
clients: {k: {account: acme}}
`))
		defer stop(t, nodes...)
		const models = 20
		allowed := func() (count int) {
			for i := range models {
				if check(t, nodes[i%2], limit.Request{Key: "k", Attributes: map[string]string{"model": fmt.Sprint(i)}}).Allowed {
					count++
				}
			}
			return count
		}
		allowed()
		allowed() // these are denied
		acme := status.Subject{Kind: status.AccountSubject, Name: "acme"}
		found, err := nodes[0].FindCustomer(t.Context(), status.Subject{Name: "acme"}, limit.Request{})
		isOthers := func(c status.Client) bool { return c.Subject != acme }
		if err != nil || len(found.Reasons) != models || len(found.Denials) != models || slices.ContainsFunc(found.Denials, isOthers) {
			t.Errorf("got %+v, %v", found, err)
		}
		if _, err := nodes[1].Reset(t.Context(), limit.ForAccount("acme"), ""); err != nil {
			t.Fatal(err)
		}
		if got := allowed(); got != models {
			t.Errorf("after the reset, %d of %d models are allowed", got, models)
		}
	})
}

func TestEveryNodeFindsWhatTheRulesDoNotTell(t *testing.T) {
	t.Parallel()
	bubble.Test(t, func(t *testing.T) {
		nodes := cluster(t, newMemory(), 3, parseRules(t, `
tiers: {team: [{name: monthly, by: [account], algorithm: fixed_window, limit: 1, window: month}]}
`))
		defer stop(t, nodes...)
		sms := &limit.CallerLimit{Name: "sms", Algorithm: limit.SlidingWindowLog, Limit: 1, Window: time.Hour}
		for _, req := range []limit.Request{
			{Key: "carl", Limit: sms},
			{Key: "dana", Tier: "team", Attributes: limit.ForAccount("globex").Attributes},
		} {
			for i, n := range nodes {
				if !check(t, nodes[0], req).Allowed || check(t, nodes[0], req).Allowed {
					t.Fatalf("%s is not allowed exactly once", req.Key)
				}
				found, err := n.FindCustomer(t.Context(), status.Subject{Name: req.Key}, limit.Request{})
				if err != nil || found.State != status.CustomerDenied || found.Incomplete || len(found.Limits) != 1 || !found.Limits[0].CanReset {
					t.Fatalf("node %d finds %+v, %v", i, found, err)
				}
				if _, err := n.ResetCustomer(t.Context(), *found.Limits[0].Reset, ""); err != nil {
					t.Fatal(err)
				}
				time.Sleep(time.Second)
			}
		}
	})
}
