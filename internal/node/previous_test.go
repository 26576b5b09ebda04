package node

import (
	"fmt"
	"maps"
	"math/rand/v2"
	"sync"
	"testing"
	"time"

	"github.com/ringlimit/ringlimit/internal/counter"
	"github.com/ringlimit/ringlimit/internal/customer/keyname"
	"github.com/ringlimit/ringlimit/internal/rules"
	"github.com/ringlimit/ringlimit/internal/rulestore/live"
	"github.com/ringlimit/ringlimit/internal/status"
	"github.com/ringlimit/ringlimit/internal/testkit/bubble"
	"github.com/ringlimit/ringlimit/internal/testkit/longtest"
	"github.com/ringlimit/ringlimit/limit"
)

// Virtual time begins with the year 2000.
var endOfJanuary = time.Date(2000, time.February, 1, 0, 0, 0, 0, time.UTC)

const soldPlans = `
tiers:
  default:
    - {name: monthly, algorithm: fixed_window, limit: 40, window: month}
  pro:
    - {name: monthly, algorithm: fixed_window, limit: 5000, window: month}
    - {name: team, by: [account], algorithm: fixed_window, limit: 9000, window: month}
accounts:
  acme: {tier: pro}
clients:
  c0: {tier: pro}
  c1: {tier: pro, account: acme}
  c2: {tier: pro, account: acme}
`

// januarysTotals returns the export of the previous period, by rule and customer. All keys are hidden.
func januarysTotals(t *testing.T, n *Node) map[string]int64 {
	t.Helper()
	exported := map[string]int64{}
	err := n.PreviousUsage(t.Context(), status.CounterFilter{}, func(totals []status.Total, _ float64) error {
		for _, total := range totals {
			if !total.End.Equal(endOfJanuary) || !total.Start.Equal(endOfJanuary.AddDate(0, -1, 0)) {
				t.Errorf("not January: %+v", total)
			}
			exported[total.Rule+" "+counter.HideKey(total.Client)+total.Account] += total.Used
		}
		return nil
	})
	if err != nil {
		t.Fatal(err)
	}
	return exported
}

// A shop sends the requests of its customers, and keeps a ledger of those that were allowed in January.
type shop struct {
	*site
	random *rand.Rand

	mu     sync.Mutex
	up     []*Node // the nodes that get requests
	ledger map[string]int64
	denied int
}

// sell sends one request. Customers from c6 on send nothing in February.
func (s *shop) sell() {
	s.mu.Lock()
	up := s.up
	s.mu.Unlock()
	inJanuary := time.Now().Before(endOfJanuary)
	customer := s.random.IntN(9)
	if !inJanuary {
		customer %= 6
	}
	req := limit.Request{Key: fmt.Sprint("c", customer), Cost: 1 + s.random.Int64N(5)}
	billed := []string{"monthly " + keyname.Hide(req.Key)}
	switch {
	case s.random.IntN(5) == 0:
		req.Limit = &limit.CallerLimit{Name: "exports", Limit: 1000, Calendar: limit.CalendarMonth}
		billed = []string{"exports " + keyname.Hide(req.Key)}
	case customer == 1 || customer == 2:
		billed = append(billed, "team acme")
	}
	v, err := up[s.random.IntN(len(up))].Check(s.t.Context(), req)
	switch {
	case err != nil:
		s.t.Errorf("%+v: %v", req, err)
	case !v.Allowed:
		s.denied++
	case inJanuary:
		for _, name := range billed {
			s.ledger[name] += req.Cost
		}
	}
}

func (s *shop) route(to ...*Node) {
	s.mu.Lock()
	defer s.mu.Unlock()
	s.up = to
}

// redeploy restarts one of the three nodes, while the others get the requests.
func (s *shop) redeploy(i int) {
	s.route(s.nodes[(i+1)%3], s.nodes[(i+2)%3])
	time.Sleep(time.Second)
	stop(s.t, s.nodes[i])
	s.nodes[i] = start(s.t, s.config(i))
	settle(s.t, s.nodes...)
	s.route(s.nodes[0], s.nodes[1], s.nodes[2])
}

func (s *shop) changePlan(client, tier string) {
	if _, err := s.nodes[0].PutClient(client, fmt.Appendf(nil, `{"tier":%q}`, tier), live.Precondition{}); err != nil {
		s.t.Fatal(err)
	}
}

func (s *shop) expectLedger(when string, n *Node) {
	s.t.Helper()
	if exported := januarysTotals(s.t, n); !maps.Equal(exported, s.ledger) {
		s.t.Errorf("%s, the export has\n%v\nbut the ledger has\n%v", when, exported, s.ledger)
	}
}

// The month ends in the middle of a rolling deploy, and customers change their plans before and after.
func TestThePreviousPeriodEqualsTheLedger(t *testing.T) {
	longtest.Skip(t)
	t.Parallel()
	bubble.Test(t, func(t *testing.T) {
		time.Sleep(time.Until(endOfJanuary) - time.Minute)
		dirs := []string{t.TempDir(), t.TempDir(), t.TempDir()}
		s := &shop{random: rand.New(rand.NewPCG(1, 2)), ledger: map[string]int64{}}
		s.site = newSite(t, "shop", 3, rules.PlainNames, soldPlans, func(i int, cfg *Config) {
			cfg.DataDir = dirs[i]
			cfg.Join = []string{host(0) + ":7703", host(1) + ":7703"}
		})
		s.route(s.nodes[0], s.nodes[1], s.nodes[2])
		closing := make(chan struct{})
		var selling sync.WaitGroup
		selling.Go(func() {
			for {
				select {
				case <-closing:
					return
				case <-time.After(97 * time.Millisecond):
					s.sell()
				}
			}
		})

		s.redeploy(0)
		time.Sleep(time.Until(endOfJanuary) - 20*time.Second)
		s.changePlan("c0", "default") // it has used more than that plan allows
		s.changePlan("c3", "pro")
		s.changePlan("c6", "pro")
		time.Sleep(time.Until(endOfJanuary) - time.Second)
		s.redeploy(1)
		s.changePlan("c4", "pro")
		s.changePlan("c6", "default")
		s.redeploy(2)
		close(closing)
		selling.Wait()
		if s.denied == 0 || s.ledger["monthly "+keyname.Hide("c0")] <= 40 || s.ledger["monthly "+keyname.Hide("c6")] <= 40 {
			t.Errorf("the plans made no difference: %d requests were denied, and the ledger has %v", s.denied, s.ledger)
		}
		s.expectLedger("after the deploy", s.nodes[0])

		saved := s.backup()
		s.stop()
		time.Sleep(20 * 24 * time.Hour)
		for i := range s.nodes {
			s.nodes[i] = start(t, s.config(i))
		}
		settle(t, s.nodes...)
		s.expectLedger("after all nodes were down", s.nodes[1])
		s.stop()

		restored := newSite(t, "another shop", 1, rules.PlainNames, otherRules)
		defer restored.stop()
		restored.restore(saved)
		s.expectLedger("after a restore", restored.nodes[0])
	})
}

// The totals come from a backup and from data directories that were written before the period ended.
func TestAPeriodEndsWhileNoNodeRuns(t *testing.T) {
	t.Parallel()
	bubble.Test(t, func(t *testing.T) {
		s := newKeySite(t, 1)
		check(t, s.nodes[0], limit.Request{Key: "ann", Cost: 2})
		saved := s.backup()
		s.stop()
		time.Sleep(time.Until(endOfJanuary) + time.Hour)
		s.nodes[0] = start(t, s.config(0))
		settle(t, s.nodes...)
		defer s.stop()
		restored := newSite(t, "another", 1, rules.PlainNames, otherRules)
		defer restored.stop()
		restored.restore(saved)
		for _, n := range []*Node{s.nodes[0], restored.nodes[0]} {
			if totals := januarysTotals(t, n); !maps.Equal(totals, map[string]int64{"quota " + keyname.Hide("ann"): 2}) {
				t.Errorf("the totals are %v", totals)
			}
		}
	})
}
