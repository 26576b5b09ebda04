package live

import (
	"context"
	"errors"
	"maps"
	"slices"
	"sync"
	"time"

	"github.com/ringlimit/ringlimit/internal/timing"
	"github.com/ringlimit/ringlimit/membership"
)

const (
	// readTimeout is how long a write waits for the members' rules before it is made.
	readTimeout = 900 * time.Millisecond
	// storeTimeout is how long a write waits for the members to store it.
	storeTimeout = 2 * time.Second
	// timePerThousand is added to storeTimeout for each thousand entries of a write, such as a published block list.
	timePerThousand = 200 * time.Millisecond
	// A member that has let a wait time out gets only silentTimeout in later writes, for the next silentFor. Writes are
	// made one at a time, so a frozen member would otherwise delay each queued write by the whole timeout.
	silentTimeout = 100 * time.Millisecond
	silentFor     = 5 * time.Second
	// noticeDelay is the time that a server gets to notice that a caller has closed its connection.
	noticeDelay = 20 * time.Millisecond
)

// ErrAbandoned means that a change was not made, because its caller had stopped waiting.
var ErrAbandoned = errors.New("the change was not made, because its caller had stopped waiting")

// Confirmation says how far a change has spread.
type Confirmation struct {
	// Unconfirmed means that the cluster has other nodes, but none of them has stored the change. The change is
	// active on this node, and may be lost if this node fails.
	Unconfirmed bool
	// UnreachedNodes names the members that did not report in time that they have stored the change. They fetch it
	// when they can. Nodes that have been declared dead are not members.
	UnreachedNodes []string
}

// committer has the state of [Rules.Commit].
type committer struct {
	turn     chan struct{}                   // holds a value during a commit, and guards the other fields
	began    time.Time                       // when the current commit got the turn
	timedOut map[membership.NodeID]time.Time // when a member last let a whole wait time out
}

// lock waits for the turn, and reports false if abandoned is closed first.
func (c *committer) lock(abandoned <-chan struct{}) bool {
	select {
	case c.turn <- struct{}{}:
		c.began = time.Now()
		return true
	case <-abandoned:
		return false
	}
}

func (c *committer) unlock() { <-c.turn }

// Commit calls write, which changes the rules with methods such as [Rules.Put], and waits until the other members have
// stored the change. It first fetches the members' rules, so that the change is ordered after all of their writes.
// If a node cannot be asked, the clock orders the change instead; see order.go.
//
// Commit also waits if write changes nothing or returns ErrNotFound, because the caller may be repeating a change
// that was not confirmed. The error is that of write, or ErrAbandoned if abandoned is closed before write is called.
// The channel may be nil.
func (r *Rules) Commit(abandoned <-chan struct{}, write func() error) (Confirmation, error) {
	if !r.commits.lock(abandoned) {
		return Confirmation{}, ErrAbandoned
	}
	defer r.commits.unlock()
	written, err := r.writeInOrder(abandoned, write)
	switch {
	case err != nil && !errors.Is(err, ErrNotFound):
		return Confirmation{}, err
	case written > 0:
		return r.spreadChange(written), err
	case r.provisional.Load() != nil: // the store does not have the active rules yet
		return Confirmation{}, err
	}
	return r.spread(storeTimeout), err
}

// CommitIfChanged is like [Rules.Commit], but does not wait for the members if write changes nothing.
func (r *Rules) CommitIfChanged(write func() error) (Confirmation, error) {
	r.commits.lock(nil)
	defer r.commits.unlock()
	written, err := r.writeInOrder(nil, write)
	if err != nil || written == 0 {
		return Confirmation{}, err
	}
	return r.spreadChange(written), nil
}

// writeInOrder calls write so that its change wins over all earlier ones, and returns how many entries it has
// written. The caller has the turn.
func (r *Rules) writeInOrder(abandoned <-chan struct{}, write func() error) (written uint64, err error) {
	digest := r.store.Summary().Digest
	if !r.fetchAll() {
		r.store.orderByClock(r.cfg.Now())
		defer r.store.orderByCount()
	}
	// A node that was behind or slow may just have woken from a pause, and not have seen yet that its caller is gone.
	wasBehind := r.store.Summary().Digest != digest
	wasSlow := time.Since(r.commits.began) > noticeDelay
	if abandoned != nil && (wasBehind || wasSlow) {
		select {
		case <-abandoned:
		case <-time.After(noticeDelay):
		}
	}
	select {
	case <-abandoned: // the write could undo one that the caller has made since
		return 0, ErrAbandoned
	default:
	}
	r.spelling.Lock()
	defer r.spelling.Unlock()
	if r.begun.Load() {
		r.convertIfDue(time.Now())
	}
	before := r.store.writes.Load()
	err = write()
	return r.store.writes.Load() - before, err
}

// spreadChange spreads a new write. If no member stores it, it also waits for the clock. The caller has the turn.
func (r *Rules) spreadChange(entries uint64) Confirmation {
	c := r.spread(storeTimeout + time.Duration(entries/1000)*timePerThousand)
	if c.Unconfirmed {
		time.Sleep(waitForClock(r.store.Summary().Version, r.cfg.Now())) //nolint:forbidigo // it waits for the clock itself
	}
	return c
}

// fetchAll fetches the members' rules, and reports whether the store now has the writes of every node. The caller has
// the turn.
func (r *Rules) fetchAll() bool {
	if r.provisional.Load() != nil { // the write will not reach the store, so do not delay it
		return false
	}
	answered, silent := r.askAll(readTimeout, func(ctx context.Context, m membership.Member) error {
		_, err := r.puller.fetch(ctx, m)
		return err
	})
	return len(silent) == 0 && r.areAllNodes(answered)
}

// Confirm waits until the other members have stored all rules that this node has.
func (r *Rules) Confirm() Confirmation {
	r.commits.lock(nil)
	defer r.commits.unlock()
	return r.spread(storeTimeout)
}

// spread has all members store this node's rules. The caller has the turn.
func (r *Rules) spread(timeout time.Duration) (c Confirmation) {
	stored, unreached := r.askAll(timeout, r.cfg.Push)
	for _, m := range unreached {
		c.UnreachedNodes = append(c.UnreachedNodes, string(m.Name()))
	}
	hasOthers := len(unreached) > 0 || r.cfg.Expect > 1 || r.roster.hasOthers(time.Now())
	c.Unconfirmed = len(stored) == 0 && hasOthers
	return c
}

// StoreFrom fetches the rules of a member, and returns once they are active and saved. It answers [Config.Push].
func (r *Rules) StoreFrom(ctx context.Context, id membership.NodeID) error {
	for {
		members := r.cfg.Peers.Others()
		if i := slices.IndexFunc(members, func(m membership.Member) bool { return m.ID == id }); i >= 0 {
			return r.storeFrom(ctx, members[i])
		}
		if err := timing.Sleep(ctx, lookInterval); err != nil { // the member may have joined a moment ago
			return err
		}
	}
}

func (r *Rules) storeFrom(ctx context.Context, m membership.Member) error {
	if _, err := r.puller.fetch(ctx, m); err != nil {
		return err
	}
	if damage := r.damage.Load(); damage != nil {
		return damage.err
	}
	return r.store.ensureSaved()
}

// askAll calls ask for all other members at once. The caller has the turn.
func (r *Rules) askAll(timeout time.Duration, ask func(context.Context, membership.Member) error) (succeeded, failed []membership.Member) {
	members := r.cfg.Peers.Others()
	timedOut := r.commits.timedOut
	maps.DeleteFunc(timedOut, func(_ membership.NodeID, at time.Time) bool { return time.Since(at) >= silentFor })
	errs := make([]error, len(members))
	took := make([]time.Duration, len(members))
	var asking sync.WaitGroup
	for i, m := range members {
		limit := timeout
		if at, silent := timedOut[m.ID]; silent && !at.After(r.commits.began) {
			limit = silentTimeout
		}
		asking.Go(func() {
			began := time.Now()
			ctx, cancel := context.WithTimeout(context.Background(), limit)
			defer cancel()
			errs[i] = ask(ctx, m)
			took[i] = time.Since(began)
		})
	}
	asking.Wait()
	for i, m := range members {
		if errs[i] == nil {
			succeeded = append(succeeded, m)
			delete(timedOut, m.ID)
			continue
		}
		failed = append(failed, m)
		if took[i] > timeout/2 { // the connection may give up first
			timedOut[m.ID] = time.Now()
		}
	}
	return succeeded, failed
}
