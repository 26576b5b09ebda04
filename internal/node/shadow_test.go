package node

import (
	"maps"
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
					for i := range times {
						l := &limit.CallerLimit{Name: "api", Limit: 2, Window: time.Hour, Shadow: shadow}
						if v := check(t, s.nodes[0], limit.Request{Key: "ann", Client: client, Limit: l}); v.Allowed != (shadow || i < 2) {
							t.Fatalf("with shadow %v: %+v", shadow, v)
						}
					}
					time.Sleep(2 * time.Second)
				}
				send(true, 5)
				expectShownUsage(t, s.nodes[1], map[bool]int64{true: 2})
				send(false, 2+4)
				expectShownUsage(t, s.nodes[1], map[bool]int64{true: 2, false: 2})

				cluster := s.nodes[1].Status(t.Context())
				denials := map[bool]int64{}
				for _, c := range cluster.Refused {
					denials[c.Shadow] += c.Count
				}
				i := slices.IndexFunc(cluster.Rules, func(r status.Rule) bool { return r.Rule == "(caller)/api" })
				if r := cluster.Rules[i]; r.Allowed != 2+2 || r.ShadowDenied != 3 || r.Denied != 4 || r.RefusedClients != 1 || denials[true] != 3 || denials[false] != 4 {
					t.Errorf("the limit is %+v, and its clients are %+v", r, cluster.Refused)
				}
			})
		})
	}
}

// expectShownUsage checks how a lookup and the export show the used-up limits of ann. want has the usage of the dry run
// under true, and that of the enforced limit under false.
func expectShownUsage(t *testing.T, n *Node, want map[bool]int64) {
	t.Helper()
	found, err := n.FindCustomer(t.Context(), status.Subject{Name: "ann"}, limit.Request{})
	used := map[bool]int64{}
	for _, l := range found.Limits {
		used[l.Shadow] += l.Used
	}
	if err != nil || !maps.Equal(used, want) || (found.State == status.CustomerDenied) != (want[false] > 0) {
		t.Errorf("the lookup is %+v, %v; want the usage %v", found, err, want)
	}
	clear(used)
	for _, c := range allUsage(t, n, status.CounterFilter{}) {
		used[c.Shadow] += c.Used
	}
	if !maps.Equal(used, want) {
		t.Errorf("the export has the usage %v, want %v", used, want)
	}
}
