package node

import (
	"slices"
	"testing"
	"time"

	"github.com/ringlimit/ringlimit/internal/rules"
	"github.com/ringlimit/ringlimit/internal/status"
	"github.com/ringlimit/ringlimit/internal/testkit/bubble"
	"github.com/ringlimit/ringlimit/limit"
)

// Checks go to one node and operators ask the other, which has never seen the limit.
func TestOperatorsTellADryRunFromRealDenials(t *testing.T) {
	t.Parallel()
	for name, client := range map[string]string{"a limit in code": "", "a store": "ann"} {
		t.Run(name, func(t *testing.T) {
			bubble.Test(t, func(t *testing.T) {
				s := newSite(t, "secret", 2, rules.PlainNames, "tiers: {default: []}")
				defer s.stop()
				send := func(shadow bool, times int) {
					for range times {
						l := &limit.CallerLimit{Name: "api", Limit: 2, Window: time.Hour, Shadow: shadow}
						if v := check(t, s.nodes[0], limit.Request{Key: "ann", Client: client, Limit: l}); v.Allowed != shadow {
							t.Fatalf("with shadow %v: %+v", shadow, v)
						}
					}
					time.Sleep(2 * time.Second)
				}
				send(true, 5)
				expectShownAsShadow(t, s.nodes[1], true)
				send(false, 4)
				expectShownAsShadow(t, s.nodes[1], false)

				cluster := s.nodes[1].Status(t.Context())
				denials := map[bool]int64{}
				for _, c := range cluster.Refused {
					denials[c.Shadow] += c.Count
				}
				i := slices.IndexFunc(cluster.Rules, func(r status.Rule) bool { return r.Rule == "(caller)/api" })
				if r := cluster.Rules[i]; r.Allowed != 2 || r.ShadowDenied != 3 || r.Denied != 4 || r.RefusedClients != 1 || denials[true] != 3 || denials[false] != 4 {
					t.Errorf("the limit is %+v, and its clients are %+v", r, cluster.Refused)
				}
			})
		})
	}
}

// expectShownAsShadow checks how a lookup and the export show the used-up limit of ann.
func expectShownAsShadow(t *testing.T, n *Node, shadow bool) {
	t.Helper()
	found, err := n.FindCustomer(t.Context(), status.Subject{Name: "ann"}, limit.Request{})
	if err != nil || len(found.Limits) != 1 || found.Limits[0].Shadow != shadow || (found.State == status.CustomerDenied) == shadow {
		t.Errorf("with shadow %v, the lookup is %+v, %v", shadow, found, err)
	}
	var listed []status.Counter
	err = n.ListUsage(t.Context(), n.ListCounters, status.CounterFilter{}, func(counters []status.Counter, _ float64) error {
		listed = append(listed, counters...)
		return nil
	})
	if err != nil || len(listed) != 1 || listed[0].Shadow != shadow {
		t.Errorf("with shadow %v, the export is %+v, %v", shadow, listed, err)
	}
}
