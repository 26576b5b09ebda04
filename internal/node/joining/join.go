package joining

import (
	"context"
	"errors"
	"slices"
	"sync/atomic"
	"time"

	"github.com/ringlimit/ringlimit/internal/timing"
	"github.com/ringlimit/ringlimit/membership"
	"github.com/ringlimit/ringlimit/membership/bootstrap"
	"github.com/ringlimit/ringlimit/membership/gossip"
	"github.com/ringlimit/ringlimit/owner/driver"
)

const (
	// decideEvery is how often a waiting node checks whether it may serve.
	decideEvery = time.Second
	// searchEvery is how often it checks whether all join addresses have been tried.
	searchEvery = 50 * time.Millisecond
	// exchangeTime is how long a node that begins a cluster waits for the others to send their members.
	exchangeTime = 5 * time.Second
)

// A Joiner takes a node from its start to serving, and again whenever the node has to withdraw. That may
// take arbitrarily long, so it runs on a goroutine of its own, and Await waits only for the first seconds.
type Joiner struct {
	cfg Config

	progress   atomic.Pointer[Progress]
	hasServed  atomic.Bool
	spare      atomic.Bool // see IsSpare
	wasKeptOut atomic.Bool
	isKeptOut  atomic.Bool   // see IsKeptOut
	forceBegin atomic.Bool   // begin with the nodes that are here
	changed    chan struct{} // signals that the next decision may differ
	result     chan error    // Await receives the result of the first attempt
	detached   chan struct{} // closed when Await no longer receives
	cancel     context.CancelFunc
	ended      chan struct{} // closed when the goroutine has ended

	// Only the goroutine uses these.
	started        time.Time // when it first began to look
	waitingSince   time.Time // when it began to look, or last knew of a cluster that it could not join
	lastUnanswered time.Time // when members last served and none of them answered
	arrivals       bootstrap.Arrivals
	searched       bool      // all addresses had been tried at the last decision
	metMember      bool      // the node has seen another member at some decision
	onlySelfSince  time.Time // since when the addresses have led only to this node, or zero
	aloneSince     time.Time // when the node last saw another member, or warned that it sees none
	warnedAt       time.Time // when warnIfApart last warned of the present problem, or zero
	tooSmallSince  time.Time // since when this owner has had a reason to become a spare, or zero

	onlyPresentSince time.Time // since when DNS has listed only the nodes that are here, or zero
	warnedOfFirewall bool      // the last call of isBehindFirewall returned true
}

// New returns a Joiner. Call Start, and then Await.
func New(cfg Config) *Joiner {
	j := &Joiner{
		cfg:      cfg,
		changed:  make(chan struct{}, 1),
		result:   make(chan error),
		detached: make(chan struct{}),
		ended:    make(chan struct{}),
	}
	j.progress.Store(&Progress{State: Looking, Reason: "starting"})
	return j
}

// Progress returns how far the node is.
func (j *Joiner) Progress() Progress { return *j.progress.Load() }

// HasServed reports whether the node has ever served.
func (j *Joiner) HasServed() bool { return j.hasServed.Load() }

// IsKeptOut reports whether the node is kept out, or was and is still on its way in. A rollout must not stop the running
// nodes yet, because this node could not take their counters.
func (j *Joiner) IsKeptOut() bool { return j.isKeptOut.Load() }

// IsSpare reports whether the node owns nothing because it would shrink the cluster, or is a second process.
func (j *Joiner) IsSpare() bool { return j.spare.Load() }

// MembersChanged wakes the Joiner, because its next decision may differ.
func (j *Joiner) MembersChanged() { timing.Signal(j.changed) }

// Begin makes the node begin a cluster with the nodes that are here.
func (j *Joiner) Begin() {
	j.forceBegin.Store(true)
	timing.Signal(j.changed)
}

// Start starts the goroutine, which runs until ctx ends or Stop is called.
func (j *Joiner) Start(ctx context.Context) {
	ctx, j.cancel = context.WithCancel(ctx)
	alone := j.situation(&gossip.Search{}, nil)
	j.setProgress(Progress{Looking, "reading counters from disk", alone.Parts()})
	j.cfg.Background.Go(func() {
		defer close(j.ended)
		j.cfg.Host.LoadDisk(ctx) // before the others hear that this node waits
		if j.cfg.LacksSecret {
			j.stayOut(ctx)
			return
		}
		j.run(ctx)
	})
}

// Stop ends the goroutine and waits for it.
func (j *Joiner) Stop() {
	j.cancel()
	<-j.ended
}

// Await waits until the node serves. At the deadline it returns nil, and the joiner keeps trying. The deadline also
// ends the wait for the node's counters, which has no bound on a machine that is short of CPU.
func (j *Joiner) Await(ctx context.Context, deadline time.Time) error {
	defer close(j.detached)
	timer := time.NewTimer(time.Until(deadline))
	defer timer.Stop()
	select {
	case err := <-j.result:
		return err
	case <-timer.C:
		j.cfg.Logger.Warn("this node is not serving yet and keeps trying; until then, on_failure decides the checks that no other node answers",
			"reason", j.progress.Load().Reason)
		return nil
	case <-ctx.Done():
		return ctx.Err()
	}
}

// run joins the cluster. It joins again after the node has withdrawn, and after an error that Await is no
// longer there to return.
func (j *Joiner) run(ctx context.Context) {
	j.started = time.Now()
	for ctx.Err() == nil {
		j.waitingSince = time.Now()
		j.onlyPresentSince = time.Time{}
		err := j.join(ctx)
		select {
		case j.result <- err:
			if err != nil {
				return
			}
		case <-j.detached:
		case <-ctx.Done():
		}
		switch {
		case err == nil:
			j.watch(ctx)
		case ctx.Err() == nil:
			j.setProgress(Progress{Refused, err.Error(), j.progress.Load().Parts})
			_ = timing.Sleep(ctx, silenceTime)
		}
	}
}

// join finds the cluster, or other nodes to begin one with. It returns when this node has the rules and
// the counters that it owns.
func (j *Joiner) join(ctx context.Context) error {
	searching, endSearch := context.WithCancel(ctx)
	defer endSearch()
	joined := make(chan error, 1)
	j.cfg.Background.Go(func() { joined <- j.cfg.Roster.Join(searching) })
	for {
		j.cfg.Cluster.AdoptSeed(ctx) // otherwise a node that begins the cluster cannot use this node's disk
		decision, others := j.decide(ctx)
		if decision.Serve {
			j.cfg.Logger.Info("this node can start serving", "because", decision.Reason)
			if j.cfg.Elastic && len(others) == 0 {
				j.logIfDNSMayBeStale()
			}
			err := j.serve(ctx, others)
			if !errors.Is(err, ErrUnconverted) {
				return err
			}
			continue // the rules have arrived only now
		}
		j.rest(ctx, len(others))
		if err := j.awaitChange(ctx, decision.Again, joined); err != nil {
			return err
		}
	}
}

// awaitChange returns when the next decision may differ, or an error if the node cannot join at all.
func (j *Joiner) awaitChange(ctx context.Context, again time.Duration, joined <-chan error) error {
	if again == 0 || again > decideEvery {
		again = decideEvery
	}
	due := time.NewTimer(again)
	defer due.Stop()
	search := time.NewTicker(searchEvery)
	defer search.Stop()
	for {
		select {
		case err := <-joined:
			if errors.Is(err, gossip.ErrPlacement) {
				return err // two rings would give each counter two owners
			}
			return nil
		case <-search.C:
			if !j.searched && j.cfg.Roster.Search().Complete {
				return nil
			}
		case <-j.changed:
			return nil
		case <-due.C:
			return nil
		case <-ctx.Done():
			return ctx.Err()
		}
	}
}

// serve takes over the counters that this node owns from now on.
func (j *Joiner) serve(ctx context.Context, others []bootstrap.Node) error {
	j.cfg.Cluster.AdoptSeed(ctx)
	j.cfg.Cluster.AnnounceSeed()
	if !slices.ContainsFunc(others, bootstrap.Node.Owns) {
		if err := j.exchangeMembers(ctx, others); err != nil {
			return err
		}
	}
	err := j.cfg.Host.FetchRules(ctx)
	if ctx.Err() != nil {
		return ctx.Err() // the node must not serve for a moment before it drains
	}
	if err != nil {
		return err
	}
	if err := j.ownOrStaySpare(ctx); err != nil {
		return err
	}
	j.hasServed.Store(true)
	j.forceBegin.Store(false)
	j.cfg.Cluster.LearnBirth()
	j.setProgress(Progress{State: Serving})
	return nil
}

// exchangeMembers makes sure that a node which begins a cluster knows all nodes that wait with it. It will
// ask those nodes for the counters that they have read from their disks.
func (j *Joiner) exchangeMembers(ctx context.Context, others []bootstrap.Node) error {
	ctx, cancel := context.WithTimeout(ctx, exchangeTime+j.cfg.Driver.Patience())
	defer cancel()
	var members []membership.Member
	for _, o := range others {
		if j.cfg.Cluster.InCluster(o.Member) {
			members = append(members, o.Member)
		}
	}
	err := j.cfg.Driver.Exchange(ctx, members...)
	if _, outdated := errors.AsType[*driver.LaterRunError](err); outdated {
		return err
	}
	if err != nil {
		j.cfg.Logger.Warn("some members have not reported their member lists; starting anyway", "error", err)
	}
	return nil
}
