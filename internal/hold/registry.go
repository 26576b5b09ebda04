package hold

import (
	"cmp"
	"math"
	"slices"
	"sync"
	"sync/atomic"
	"time"

	"github.com/ringlimit/ringlimit/internal/algorithm"
	"github.com/ringlimit/ringlimit/limit"
	"github.com/ringlimit/ringlimit/owner"
)

// Config is what a Registry needs. All fields but Ended, Refunded, RefundLost and Memory are required.
type Config struct {
	Requester  uint64 // random, and another one in each run
	Partitions int
	Locate     func(counter []byte) (id owner.ID, partition int)
	Now        func() int64 // Unix nanoseconds
	// Send makes the first attempt to deliver a Settle, and does not wait. A later Take must not overtake it, or
	// a client would be refused for its own last request. With fallback, on_failure has admitted the hold.
	Send func(c owner.Call, fallback bool)
	// Ended is told of each hold of a counter that was admitted, when it is settled. It must not wait.
	Ended func(End)
	// Refunded is told of the counter when an owner has acknowledged a refund. It must not wait.
	Refunded func(owner.ID)
	// RefundLost is told when the registry gives up a refund. It is called under a lock, and must not wait.
	RefundLost func()
	// Memory counts the bytes that the holds take, and bounds them; see HasRoom.
	Memory Memory
	// SplitWait is how long a counter may have no owner. A Settle is repeated for that long, plus owner.RepeatSettle.
	SplitWait time.Duration
}

// End is how the hold of one counter has ended.
type End struct {
	Rule       *algorithm.Rule
	Partition  int
	Held, Cost int64
	Expired    bool
}

// Expired is limit.AsHeld for a hold that nobody has settled in time. Only End tells the two apart.
const Expired = math.MinInt64

// Registry has the holds of one node's requests. It is safe for concurrent use.
type Registry struct {
	cfg    Config
	shards []shard // by partition

	holds, charges activity

	// relocating keeps Relocate from moving a hold while SettleAll or another Relocate looks for it.
	// It is taken before a shard's lock.
	relocating sync.Mutex
	seeds      atomic.Uint64 // how often the seed has changed
	misplaced  atomic.Bool   // a hold was admitted across a change of the seed, and Report has to move it

	reportedAt int64 // see Report

	nextDue atomic.Int64 // the shard at which dueCharges begins
}

type shard struct {
	mu       sync.Mutex
	parts    map[uint64]*part // by serial
	last     uint64           // serial; see partitionOf
	reported uint64           // the last one at the latest report
	settling int
	charges  int                // how many of the parts are charges
	counts   map[owner.ID]int64 // how many parts each counter has
	answered bool               // an owner has acknowledged a Settle since a charge was last entered or repeated

	_ [64]byte // keeps the next lock off this cache line
}

// MaxParts is how many holds of counters a node has at most in one partition, and so of one counter.
const MaxParts = 1 << 17

// ErrTooMany refuses a request that was not counted.
var ErrTooMany error = tooMany{}

type tooMany struct{}

func (tooMany) Error() string { return "ringlimit: this node has too many unsettled holds" }

// Unavailable makes servers answer 503, since another node can be asked.
func (tooMany) Unavailable() bool { return true }

// Hold is the parts of one request.
type Hold struct {
	limit.Hold
	registry *Registry
	parts    []part
	one      [1]part
	settled  atomic.Bool
	kept     atomic.Bool // see Keep
	seeds    uint64      // Registry.seeds when the hold began
}

// part is the hold of one counter. All that changes is guarded by its shard.
type part struct {
	of       *Hold
	counter  []byte
	rule     *algorithm.Rule
	id       owner.ID
	serial   uint64
	units    int64            // that are asked for, and then held
	cost     int64            // until it is settled, what it costs if nobody says
	weight   algorithm.Weight // multiplies the cost with which it is settled
	began    int64
	ended    int64 // when it was settled
	due      int64 // when the Settle is to be sent again
	state    state
	fallback bool
	lost     bool // the registry has given up sending the Settle
	charge   bool // see Charge
	listed   bool // List has reported the part, so an owner may count it even if it is denied
	refund   RefundKind

	successor *part  // replaces this part; see Relocate
	watched   *watch // nil: nobody has waited for the part
}

type state uint8

const (
	asking state = iota
	running
	settling
	over
)

// NewRegistry makes an empty Registry.
func NewRegistry(cfg Config) *Registry {
	r := &Registry{cfg: cfg, shards: make([]shard, cfg.Partitions)}
	for p := range r.shards {
		r.shards[p].last = uint64(p) * block
	}
	return r
}

// Len is how many holds of counters there are, with those whose Settle has no answer yet.
func (r *Registry) Len() int { return int(r.holds.parts.Load() + r.charges.parts.Load()) }

// block is how many serials in a row belong to one partition, so that its owner remembers them in one word.
const block = 64

func (r *Registry) partitionOf(serial uint64) int { return int(serial / block % uint64(len(r.shards))) }

func (r *Registry) shard(serial uint64) *shard { return &r.shards[r.partitionOf(serial)] }

func holds(c *owner.Call) bool { return c.Mode == algorithm.Take && c.Hold.Kind != algorithm.NoHold }

// Begin numbers those of a request's calls that are Takes with a kind of hold. Their verdicts need a call of
// Conclude. The Hold is nil if there are none. The error is ErrTooMany.
func (r *Registry) Begin(calls []owner.Call) (*Hold, error) {
	n := 0
	for i := range calls {
		if holds(&calls[i]) {
			n++
		}
	}
	if n == 0 {
		return nil, nil
	}
	h, now := &Hold{registry: r, seeds: r.seeds.Load()}, r.cfg.Now()
	h.Hold, h.parts = limit.NewHold(h), slices.Grow(h.one[:0], n)
	for i := range calls {
		c := &calls[i]
		if !holds(c) {
			continue
		}
		h.parts = append(h.parts, part{of: h, counter: slices.Clone(c.Counter), rule: c.Rule, units: c.Cost, cost: c.Presumed(), weight: c.Weight, began: now})
		p := &h.parts[len(h.parts)-1]
		if !r.enter(p) {
			for k := range h.parts[:len(h.parts)-1] {
				r.drop(&h.parts[k])
			}
			return nil, ErrTooMany
		}
		c.Hold.Requester, c.Hold.Serial = r.cfg.Requester, p.serial
	}
	return h, nil
}

// enter gives the serial under the lock, so that a list has all up to its last one.
func (r *Registry) enter(p *part) bool {
	var partition int
	p.id, partition = r.cfg.Locate(p.counter)
	s := &r.shards[partition]
	s.mu.Lock()
	defer s.mu.Unlock()
	if len(s.parts) >= MaxParts {
		return false
	}
	if s.last++; s.last%block == 0 {
		s.last += block * uint64(len(r.shards)-1)
	}
	p.serial = s.last
	r.insert(s, p)
	return true
}

// insert adds a part that has its serial. The caller holds the shard's lock.
func (r *Registry) insert(s *shard, p *part) {
	if s.parts == nil {
		s.parts = map[uint64]*part{}
	}
	s.parts[p.serial] = p
	r.count(s, p, 1)
	r.activityOf(p).add()
}

// drop removes a part that needs no Settle. If the part has been settled already, it stays until it is acknowledged.
func (r *Registry) drop(p *part) {
	s := r.shard(p.serial)
	s.mu.Lock()
	defer s.mu.Unlock()
	if p.state < settling {
		r.remove(s, p)
	}
}

// remove takes a part out of its shard. The caller holds the shard's lock, and has seen that the part is not over.
func (r *Registry) remove(s *shard, p *part) {
	if p.state == settling {
		s.settling--
	}
	p.state = over
	if p.watched != nil {
		close(p.watched.removed)
	}
	delete(s.parts, p.serial)
	r.count(s, p, -1)
	r.activityOf(p).parts.Add(-1)
}

// Conclude takes the verdicts of the calls that Begin has numbered, and reports whether the request is admitted.
// If not, the hold is over, and the verdicts are as if nothing had been held. Without verdicts the caller has
// given up.
func (r *Registry) Conclude(h *Hold, calls []owner.Call, verdicts []limit.Verdict) (admitted bool) {
	admitted = verdicts != nil
	for i := range verdicts {
		admitted = admitted && (verdicts[i].Allowed || verdicts[i].Rule.Shadow)
	}
	parts := h.parts
	for i := range calls {
		if len(parts) == 0 || calls[i].Hold.Serial != parts[0].serial {
			continue
		}
		v := &limit.Verdict{Source: limit.SourceFallback}
		if verdicts != nil {
			v = &verdicts[i]
		}
		r.conclude(&parts[0], v, admitted)
		parts = parts[1:]
	}
	if admitted && h.seeds != r.seeds.Load() { // Relocate skipped the hold, which had no verdict yet
		r.misplaced.Store(true)
	}
	return admitted
}

func (r *Registry) conclude(p *part, v *limit.Verdict, admitted bool) {
	fallback := v.Source == limit.SourceFallback // an ask without an answer may have been entered
	switch {
	case admitted && v.Allowed:
		s := r.shard(p.serial)
		s.mu.Lock()
		defer s.mu.Unlock()
		if p.state != asking { // it was settled before its verdict came
			return
		}
		p.state, p.fallback = running, fallback && v.Held > 0
		if v.Held == 0 { // on_failure is allow
			v.Held = max(1, min(p.units, v.Limit))
		}
		p.units = v.Held
	case v.Held > 0 || fallback:
		r.withdraw(p, fallback && v.Held > 0)
		v.Remaining, v.InUse, v.Held = min(v.Limit, v.Remaining+v.Held), max(0, v.InUse-v.Held), 0
	default:
		if !r.dropUnlisted(p) {
			r.withdraw(p, false)
		}
	}
}

// dropUnlisted removes a denied part, unless List has reported it. A new owner counts a reported part until the
// part is withdrawn.
func (r *Registry) dropUnlisted(p *part) (dropped bool) {
	s := r.shard(p.serial)
	s.mu.Lock()
	defer s.mu.Unlock()
	if p.listed || p.state >= settling {
		return false
	}
	r.remove(s, p)
	return true
}

// withdraw settles, at no cost, a part that was not admitted but that an owner or on_failure may have entered.
func (r *Registry) withdraw(p *part, fallback bool) {
	s, now := r.shard(p.serial), r.cfg.Now()
	s.mu.Lock()
	if p.state != asking {
		s.mu.Unlock()
		return
	}
	p.cost = 0
	p.fallback = fallback
	s.startSettling(p, now)
	s.mu.Unlock()
	r.cfg.Send(r.settleOf(p), fallback)
}

// Settle implements limit.Requester.
func (h *Hold) Settle(cost int64) {
	if h.settled.Swap(true) {
		return
	}
	for i := range h.parts {
		h.registry.settle(&h.parts[i], cost)
	}
}

const (
	firstRepeat = 100 * time.Millisecond // the first attempt follows no hints, and brings no rule
	repeatEvery = time.Second
)

func (r *Registry) settle(p *part, cost int64) {
	s, now := r.shard(p.serial), r.cfg.Now()
	s.mu.Lock()
	if p.state >= settling {
		successor := p.successor
		s.mu.Unlock()
		if successor != nil {
			r.settle(successor, cost)
		}
		return
	}
	if cost >= 0 {
		p.cost = p.weight.Times(cost)
	}
	ran, end := p.state == running, End{p.rule, r.partitionOf(p.serial), p.units, p.cost, cost == Expired}
	s.startSettling(p, now)
	s.mu.Unlock()
	r.cfg.Send(r.settleOf(p), p.fallback)
	if ran && r.cfg.Ended != nil {
		r.cfg.Ended(end)
	}
}

// startSettling marks a part as settled. Unless it is a charge, its cost and fallback never change again, so they
// can be read without the lock.
func (s *shard) startSettling(p *part, now int64) {
	p.state = settling
	p.ended = now
	p.due = now + int64(firstRepeat)
	s.settling++
}

func (r *Registry) settleOf(p *part) owner.Call {
	ref := algorithm.HoldRef{Requester: r.cfg.Requester, Serial: p.serial, Kind: algorithm.Exact}
	c := owner.Call{Charge: algorithm.Charge{Counter: p.counter, Rule: p.rule, Cost: p.cost, Mode: algorithm.Settle, Hold: ref}}
	c.Window = p.rule.Length
	if p.charge {
		c.Age = time.Duration(max(1, r.cfg.Now()-p.began))
	}
	if p.refund != NoRefund {
		c.Mode = algorithm.Refund
	}
	if p.refund == Unconfirmed || p.charge && p.refund == NoRefund { // see owner.Call.IsReport
		c.Hold.Kind = algorithm.Guess
	}
	return c
}

// Acknowledge says that the Settle with this serial need not be sent again.
func (r *Registry) Acknowledge(serial uint64) {
	p := r.removeSettling(serial)
	if p != nil && p.refund != NoRefund && r.cfg.Refunded != nil {
		r.cfg.Refunded(p.id)
	}
}

func (r *Registry) removeSettling(serial uint64) *part {
	s := r.shard(serial)
	s.mu.Lock()
	defer s.mu.Unlock()
	p := s.parts[serial]
	if p == nil || p.state != settling {
		return nil
	}
	s.answered = true
	r.remove(s, p)
	return p
}

// Due returns the Settles that are to be sent again, and how many it has given up that had something to charge.
func (r *Registry) Due(now int64) (again []owner.Call, lost int) {
	return r.DueUpTo(now, math.MaxInt)
}

// DueUpTo is like Due, but returns at most the given number of fallback reports. The other reports stay due.
// Until its owner answers, a partition gets only its share of that number, so that the other partitions soon get their turn.
func (r *Registry) DueUpTo(now int64, reports int) (again []owner.Call, lost int) {
	share := min(max(1, reports/len(r.shards)), chargesPerShard)
	again = r.dueCharges(now, repeatLimits{total: reports, perSilentShard: share})
	r.eachShard(func(_ int, s *shard) {
		if s.settling == 0 {
			return
		}
		for _, p := range s.parts {
			switch {
			case p.charge || p.state != settling || now < p.due:
			case p.isFree() && !p.of.kept.Load():
				r.remove(s, p) // once more is enough: a report ends it, too
				again = append(again, r.settleOf(p))
			case now-p.ended > int64(owner.RepeatSettle+r.cfg.SplitWait):
				if !p.isFree() {
					p.lost = true
					lost++
				}
				r.remove(s, p)
			default:
				p.due = now + int64(p.pause(now))
				again = append(again, r.settleOf(p))
			}
		}
	})
	slices.SortFunc(again, func(a, b owner.Call) int { return cmp.Compare(a.Hold.Serial, b.Hold.Serial) }) // so that a seed replays it
	return again, lost
}

// isFree reports whether a settled part has nothing to charge.
func (p *part) isFree() bool { return p.cost == 0 || p.rule.Algorithm == limit.Concurrency }

// Unacknowledged returns the number of Settles that have had no answer yet.
func (r *Registry) Unacknowledged() (n int) {
	r.eachShard(func(_ int, s *shard) { n += s.settling })
	return n
}

// eachShard calls visit under the lock of each shard, if there are any holds.
func (r *Registry) eachShard(visit func(partition int, s *shard)) {
	for p := 0; p < len(r.shards) && r.Len() > 0; p++ {
		s := &r.shards[p]
		s.mu.Lock()
		visit(p, s)
		s.mu.Unlock()
	}
}

// SettleAll settles the holds of all running requests with what they hold, for a node that leaves.
// It skips the holds that were marked by Keep. It also skips a request until Conclude has taken all its
// verdicts; its caller still has to settle it.
func (r *Registry) SettleAll() {
	for _, h := range r.running() {
		if h.concluded() && !h.kept.Load() {
			h.Settle(limit.AsHeld)
		}
	}
}

// running returns the Hold of each running part.
func (r *Registry) running() (all []*Hold) {
	r.relocating.Lock()
	defer r.relocating.Unlock()
	r.eachShard(func(_ int, s *shard) {
		for _, p := range s.parts {
			if p.state == running {
				all = append(all, p.of)
			}
		}
	})
	return all
}

// concluded reports whether all parts have their verdicts. Conclude takes the parts in order, so the last one tells.
func (h *Hold) concluded() bool {
	last := &h.parts[len(h.parts)-1]
	s := h.registry.shard(last.serial)
	s.mu.Lock()
	defer s.mu.Unlock()
	return last.state != asking
}
