package watch

import (
	"maps"
	"math/rand/v2"
	"slices"
	"sync"
	"sync/atomic"
	"time"

	"github.com/apache/datasketches-go/frequencies"
	"github.com/apache/datasketches-go/hll"
	"github.com/cespare/xxhash/v2"

	"github.com/ringlimit/ringlimit/internal/algorithm"
	"github.com/ringlimit/ringlimit/internal/counter"
	"github.com/ringlimit/ringlimit/internal/status"
	"github.com/ringlimit/ringlimit/limit"
)

const (
	// steps is how many make up status.Window, the running one included.
	steps = int(status.Window / status.Step)
	// sketchSize bounds the clients that a step remembers. A count is too low by at most 3.5/sketchSize of
	// all that was noted.
	sketchSize = 512
	// samples is how many verdicts a step notes until it takes only every second, then every fourth, and
	// so on, each for as many. So a flood costs hardly more than a random number for each verdict.
	samples = 2048
	// mostRules is for how many rules a step counts clients.
	mostRules = 256
)

// hitters keeps the clients that came most often in the last status.Window.
type hitters struct {
	skip atomic.Uint32 // a verdict is noted if a random number has none of these bits

	mu    sync.Mutex
	steps [steps]*step // the running one first; nil: nothing came
}

// step is what came in one status.Step. Clients go by the hash of their counter's name.
type step struct {
	noted    int
	counts   *frequencies.LongsSketch
	clients  map[int64]*status.Client // those in counts, and some that it has dropped
	distinct map[ruleName]hll.HllSketch
}

type ruleName struct{ tier, name string }

func newStep() *step {
	counts, _ := frequencies.NewLongsSketchWithMaxMapSize(sketchSize) // fails for other sizes than powers of 2
	return &step{counts: counts, clients: map[int64]*status.Client{}, distinct: map[ruleName]hll.HllSketch{}}
}

// draw says for how many verdicts the next one is to be noted; 0: not at all.
func (h *hitters) draw() int64 {
	skip := h.skip.Load()
	if rand.Uint32()&skip != 0 {
		return 0
	}
	return int64(skip) + 1
}

func (h *hitters) note(now time.Time, weight int64, counted counter.Name, v *limit.Verdict, name func() (string, status.Subject)) {
	var room [192]byte
	identity := counted.Identity(room[:0])
	id := int64(xxhash.Sum64(identity))
	h.mu.Lock()
	defer h.mu.Unlock()
	if h.steps[0] == nil {
		h.steps[0] = newStep()
	}
	s := h.steps[0]
	_ = s.counts.UpdateMany(id, weight) // fails for negative weights
	c := s.clients[id]
	if c == nil {
		if c = h.earlier(id); c == nil {
			c = &status.Client{Rule: v.Rule.FullName(), Since: now}
			c.Client, c.Subject = name()
		}
		s.add(id, c)
		s.countDistinct(int64(xxhash.Sum64(identity.ClientPart())), algorithm.RuleOf(v.Rule))
	}
	c.Last, c.Limit, c.Remaining, c.Shadow = now, v.Limit, v.Remaining, v.Rule.Shadow
	c.Reason = v.Reason.String()
	if s.noted++; s.noted%samples == 0 {
		h.skip.Store(h.skip.Load()<<1 | 1)
	}
}

func (h *hitters) earlier(id int64) *status.Client {
	for _, s := range h.steps[1:] {
		if s != nil && s.clients[id] != nil {
			return s.clients[id]
		}
	}
	return nil
}

func (s *step) add(id int64, c *status.Client) {
	if len(s.clients) >= 2*sketchSize {
		maps.DeleteFunc(s.clients, func(id int64, _ *status.Client) bool { return s.count(id) == 0 })
	}
	s.clients[id] = c
}

// countDistinct adds the counter with this hash to the clients of a rule.
func (s *step) countDistinct(hash int64, rule *algorithm.Rule) {
	name := ruleName{rule.Tier, rule.Name}
	if s.distinct[name] == nil && len(s.distinct) < mostRules {
		s.distinct[name] = newDistinct()
	}
	if d := s.distinct[name]; d != nil {
		_ = d.UpdateInt64(hash)
	}
}

// count is the least that the client has come: else one among thousands would look like a heavy hitter.
func (s *step) count(id int64) int64 {
	n, _ := s.counts.GetLowerBound(id)
	return n
}

// advance begins the next step, and returns the clients of the one that ends.
func (h *hitters) advance() []status.Client {
	h.mu.Lock()
	defer h.mu.Unlock()
	copy(h.steps[1:], h.steps[:])
	h.steps[0] = nil
	h.skip.Store(0)
	return clientsOf(h.steps[1:2])
}

// Hitters is one node's part of a list of clients.
type Hitters struct {
	Clients   []status.Client   `json:"clients"`
	Distinct  map[string][]byte `json:"distinct"` // by rule: an HLL sketch of Apache DataSketches
	Estimated bool              `json:"estimated"`
	Truncated bool              `json:"truncated,omitempty"` // Clients has only the top ones
	// ShadowDistinct is Distinct for dry runs.
	ShadowDistinct map[string][]byte `json:"shadow_distinct,omitempty"`
}

// clientList keeps dry runs apart. They often deny far more than the enforced limits, and would use up the samples and
// the room for clients.
type clientList struct{ enforced, shadow hitters }

func (l *clientList) of(rule *limit.Rule) *hitters {
	if rule.Shadow {
		return &l.shadow
	}
	return &l.enforced
}

func (l *clientList) advance() []status.Client {
	return append(l.enforced.advance(), l.shadow.advance()...)
}

func (l *clientList) report() Hitters {
	all := l.enforced.report()
	shadow := l.shadow.report()
	all.Clients = append(all.Clients, shadow.Clients...)
	all.ShadowDistinct = shadow.Distinct
	all.Estimated = all.Estimated || shadow.Estimated
	return all
}

// report lists all clients, in no order.
func (h *hitters) report() Hitters {
	h.mu.Lock()
	defer h.mu.Unlock()
	r := Hitters{Clients: clientsOf(h.steps[:]), Distinct: map[string][]byte{}}
	byRule := map[ruleName][]hll.HllSketch{}
	for _, s := range h.steps {
		if s == nil {
			continue
		}
		r.Estimated = r.Estimated || s.noted >= samples || s.counts.GetMaximumError() > 0
		for name, d := range s.distinct {
			byRule[name] = append(byRule[name], d)
		}
	}
	for name, all := range byRule {
		rule := algorithm.Rule{Tier: name.tier, Name: name.name}
		r.Distinct[rule.FullName()], _ = union(all).ToCompactSlice()
	}
	return r
}

func clientsOf(steps []*step) []status.Client {
	all := map[int64]status.Client{}
	for _, s := range slices.Backward(steps) {
		if s == nil {
			continue
		}
		for id, known := range s.clients {
			if n := s.count(id); n > 0 {
				c := *known
				c.Count = all[id].Count + n
				all[id] = c
			}
		}
	}
	return slices.Collect(maps.Values(all))
}
