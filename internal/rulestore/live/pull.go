package live

import (
	"cmp"
	"context"
	"log/slog"
	"maps"
	"slices"
	"sort"
	"sync"
	"sync/atomic"
	"time"

	"github.com/ringlimit/ringlimit/internal/overload/recovery"
	"github.com/ringlimit/ringlimit/internal/timing"
	"github.com/ringlimit/ringlimit/membership"
)

const (
	// pullRetry lies between two attempts to get rules from a member that failed
	// to give them.
	pullRetry = time.Second
	// pullTimeout bounds one attempt, while something comes; a member that says
	// nothing is given up long before. What has come by then is not asked for again.
	pullTimeout = 30 * time.Second
	// pullsAtOnce bounds how many members are asked at the same time.
	pullsAtOnce = 8
	// catchUpTime is how long a joining node waits for the cluster's rules. Once it has
	// those of one member, it waits for the others no longer than catchUpRest.
	catchUpTime = 30 * time.Second
	catchUpRest = 5 * time.Second
	// lookInterval is how often a caller that waits looks how far it is.
	lookInterval = 20 * time.Millisecond
)

// puller brings rules that others have to this node's store. It looks at the digests that
// they announce, and asks each member whose rules are not known to be included here: at
// once, and again while that fails. So what is written anywhere gets everywhere, along any
// path that is left.
type puller struct {
	store   *Store
	merge   func([]Entry) (changed int, warnings []string, err error) // into the store
	others  Peers
	came    func() // called each time that no member has to be asked, if any has given rules
	log     *slog.Logger
	retries recovery.Calls

	news    chan struct{} // members have changed
	results chan pulled
	waiting chan chan<- progress
	peers   map[membership.NodeID]*source
	busy    int
	work    sync.WaitGroup

	pulledAll atomic.Bool // some member had rules, and has given all of them
}

// progress is how far this node's rules are behind those of the others.
type progress struct {
	lacking int  // members whose rules are not known to be included here
	pending int  // of them, those that were not asked yet, or are being asked
	gained  bool // some member's are included
}

// even says that a node which begins need not wait: no member has other rules, or
// it was given some and nobody else is left to ask.
func (p progress) even() bool { return p.lacking == 0 || p.gained && p.pending == 0 }

// source is what is known of a member's rules. Only the goroutine of run uses it.
type source struct {
	busy     bool
	tried    bool
	failed   bool      // the latest attempt
	included [2]uint64 // digests of the member's that are included here
	retry    time.Time // not before, after a failure
	told     string    // what was last logged
}

// pulled is what came of asking.
type pulled struct {
	from   membership.NodeID
	asked  uint64 // the digest that the member had announced
	digest uint64 // that it then had
	err    error
}

func newPuller(store *Store, others Peers, came func(), log *slog.Logger) *puller {
	return &puller{
		store: store, merge: store.merge, others: others, came: came, log: log,
		news: make(chan struct{}, 1), results: make(chan pulled), waiting: make(chan chan<- progress),
		peers: map[membership.NodeID]*source{},
	}
}

// run pulls until ctx ends, and returns when nobody is being asked any more.
func (p *puller) run(ctx context.Context) {
	defer p.work.Wait()
	for {
		select {
		case <-p.news:
		case r := <-p.results:
			p.take(r)
		case w := <-p.waiting:
			w <- p.look(ctx) // there is room
			continue
		case <-timing.NextMultiple(pullRetry):
		case <-ctx.Done():
			return
		}
		if is := p.look(ctx); is.gained && is.pending == 0 {
			p.came()
		}
	}
}

// look asks the members that are to be asked now.
func (p *puller) look(ctx context.Context) progress {
	differ := p.differing(p.others.Others())
	is := progress{lacking: len(differ), gained: p.gained() && !p.store.Empty()}
	for _, m := range differ {
		s := p.source(m.ID)
		if !s.busy && p.busy < pullsAtOnce && p.mayAsk(s) {
			s.busy, s.tried = true, true
			p.busy++
			p.work.Go(func() { p.pull(ctx, m) })
		}
		if s.busy || !s.tried {
			is.pending++
		}
	}
	return is
}

// mayAsk reports whether the pause after a failure is over, and the budget allows another attempt.
func (p *puller) mayAsk(s *source) bool {
	if !s.failed {
		return true
	}
	waited := time.Since(s.retry)
	return waited >= 0 && p.retries.Take(waited)
}

// differing lists the members that may have what this node lacks, and forgets
// those that are gone. The one that failed last comes last: members that hang must not
// take all turns.
func (p *puller) differing(members []membership.Member) (differ []membership.Member) {
	present := map[membership.NodeID]bool{}
	for _, m := range members {
		present[m.ID] = true
		p.store.noteAnnounced(m.ID, m.Rules.Digest)
		if !p.includes(m) {
			differ = append(differ, m)
		}
	}
	p.store.forgetAbsent(present)
	maps.DeleteFunc(p.peers, func(id membership.NodeID, s *source) bool { return !present[id] && !s.busy })
	sort.SliceStable(differ, func(i, j int) bool { return p.source(differ[i].ID).retry.Compare(p.source(differ[j].ID).retry) < 0 })
	return differ
}

// includes says whether the member has no rules that this node is known to lack.
func (p *puller) includes(m membership.Member) bool {
	d := m.Rules.Digest
	if d == 0 || p.store.Includes(d) {
		return true
	}
	s := p.peers[m.ID]
	return s != nil && (d == s.included[0] || d == s.included[1])
}

func (p *puller) source(id membership.NodeID) *source {
	s := p.peers[id]
	if s == nil {
		s = &source{}
		p.peers[id] = s
	}
	return s
}

func (p *puller) gained() bool {
	for _, s := range p.peers {
		if s.included != [2]uint64{} {
			return true
		}
	}
	return false
}

// pull fetches a member's rules, and reports the result to run.
func (p *puller) pull(ctx context.Context, m membership.Member) {
	asking, cancel := context.WithTimeout(ctx, pullTimeout)
	defer cancel()
	digest, err := p.fetch(asking, m)
	select {
	case p.results <- pulled{m.ID, m.Rules.Digest, digest, err}:
	case <-ctx.Done():
	}
}

// fetch merges a member's rules into the store, and returns their digest. It also merges what a failed attempt has
// received, or a transfer that takes too long would never finish. Any goroutine may call it.
func (p *puller) fetch(ctx context.Context, m membership.Member) (digest uint64, err error) {
	entries, digest, err := p.others.Rules(ctx, m, p.store)
	if err != nil {
		entries = slices.DeleteFunc(entries, vouchesForOthers)
		entries = p.store.withoutUndecidedKeys(entries)
	}
	merged, warnings, bad := p.merge(entries)
	freeLists(merged)
	warn(p.log, warnings)
	if err := cmp.Or(err, bad); err != nil {
		return 0, err
	}
	p.store.notePulled(m.ID, digest)
	if digest != 0 {
		p.pulledAll.Store(true)
	}
	return digest, nil
}

// take notes what came of asking. What the member had when it announced its rules
// it had when it was asked.
func (p *puller) take(r pulled) {
	s := p.source(r.from)
	p.busy--
	s.busy = false
	s.failed = r.err != nil
	if r.err == nil {
		p.retries.Answered()
		s.included, s.told = [2]uint64{r.asked, r.digest}, ""
		return
	}
	s.retry = time.Now().Add(pullRetry)
	if reason := r.err.Error(); reason != s.told {
		s.told = reason
		p.log.Warn("cannot get the rules from a member; retrying", "peer", string(r.from), "error", r.err)
	}
}

// catchUp waits until the others' rules are here, a while at most: what has not
// come by then comes later. It says whether this node has what others have, of some
// member at least.
func (p *puller) catchUp(ctx context.Context) bool {
	waiting, cancel := context.WithTimeout(ctx, catchUpTime)
	defer cancel()
	rest, late := time.Now().Add(catchUpRest), false
	has := p.await(waiting, func(is progress) bool {
		late = !is.even()
		return !late || is.gained && !time.Now().Before(rest)
	})
	if late && ctx.Err() == nil {
		p.log.Warn("some of the cluster's rules have not arrived; serving without them and retrying", "some_came", has)
	}
	return has
}

// await waits until enough says so, and is false when ctx ends before.
func (p *puller) await(ctx context.Context, enough func(progress) bool) bool {
	again := time.NewTicker(lookInterval)
	defer again.Stop()
	for {
		now := make(chan progress, 1)
		select {
		case p.waiting <- now:
		case <-ctx.Done():
			return false
		}
		if enough(<-now) {
			return true
		}
		select {
		case <-again.C:
		case <-ctx.Done():
			return false
		}
	}
}
