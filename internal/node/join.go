package node

import (
	"context"
	"errors"
	"log/slog"
	"slices"
	"sync"
	"sync/atomic"
	"time"

	"github.com/ringlimit/ringlimit/forward/peerrpc"
	"github.com/ringlimit/ringlimit/internal/base/wait"
	"github.com/ringlimit/ringlimit/internal/node/discovery"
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
	// unreachedTries is how many times in a row the others must fail to connect to a serving node before it
	// withdraws. With heavy packet loss, single attempts fail at all nodes, and no node would be left.
	unreachedTries = 4
	// unreachedPause is the time between those tries. An idle node's fence can close 800 ms after its port
	// becomes unreachable. With three such pauses, the node never withdraws within four seconds.
	unreachedPause = 1100 * time.Millisecond
)

// joinHost is what a joiner needs of its node, besides the parts in its fields.
type joinHost interface {
	me() membership.Member
	others() []membership.Member
	// sameDisk returns the nodes that ran on this node's data directory before.
	sameDisk(others []bootstrap.Node) []membership.NodeID
	// inCluster reports whether a member places counters as this node does.
	inCluster(membership.Member) bool
	// outnumbered reports whether this node has met a cluster that it has to move to.
	outnumbered() bool
	// capacityKept returns the part of its capacity that the cluster keeps if this node owns counters, and the
	// number of larger owners.
	capacityKept() (ratio float64, larger int)

	loadDisk(ctx context.Context)
	// adoptSeed makes a node that does not serve place counters as the others do.
	adoptSeed(ctx context.Context)
	announceSeed()
	// fetchRules gets the rules and the identity of the cluster, and meets the other regions.
	// It fails if the stored rules are damaged and no member has the rules.
	fetchRules(ctx context.Context) error
	learnBirth()
	progressChanged()
	observeDiscovery(now time.Time) discovery.Problem
}

// A joiner takes a node from its start to serving, and again whenever the node has to withdraw. That may
// take arbitrarily long, so it runs on a goroutine of its own, and Start waits only for the first seconds.
type joiner struct {
	host       joinHost
	gossip     func() *gossip.Gossip // the node replaces its gossip when it is renamed
	list       func() *bootstrap.List
	pool       *peerrpc.Pool
	driver     *driver.Driver
	losses     *losses
	background *sync.WaitGroup
	logger     *slog.Logger

	// These are fields of Config.
	noPorts   bool
	elastic   bool
	addresses []string
	expect    int
	splitWait time.Duration
	probe     func(ctx context.Context, host string) (serves bool, err error)

	progress   atomic.Pointer[progress]
	hasServed  atomic.Bool
	spare      atomic.Bool // the node owns nothing, because it would shrink the cluster
	wasKeptOut atomic.Bool
	forceBegin atomic.Bool   // begin with the nodes that are here; see Node.Begin
	changed    chan struct{} // signals that the next decision may differ
	result     chan error    // Start receives the result of the first attempt
	detached   chan struct{} // closed when Start no longer receives
	cancel     context.CancelFunc
	ended      chan struct{} // closed when the goroutine has ended

	// Only the goroutine uses these.
	waitingSince   time.Time // when it began to look, or last knew of a cluster that it could not join
	lastUnanswered time.Time // when members last served and none of them answered
	arrivals       bootstrap.Arrivals
	searched       bool      // all addresses had been tried at the last decision
	onlySelfSince  time.Time // since when the addresses have led only to this node, or zero
	aloneSince     time.Time // when the node last saw another member, or warned that it sees none
	warnedAt       time.Time // when warnIfApart last warned of the present problem, or zero
	tooSmallSince  time.Time // since when this owner has had a reason to become a spare, or zero
}

// newJoiner returns the joiner of a node whose pool and driver exist.
func (n *Node) newJoiner() *joiner {
	j := &joiner{
		host:       n,
		gossip:     n.roster.Gossip,
		list:       n.files.List,
		pool:       n.pool,
		driver:     n.driver,
		losses:     &n.losses,
		background: &n.background,
		logger:     n.cfg.Logger,
		noPorts:    n.cfg.NoPorts,
		elastic:    n.cfg.elastic(),
		addresses:  n.cfg.Join,
		expect:     n.cfg.Expect,
		splitWait:  n.cfg.SplitWait,
		probe:      n.cfg.Probe,
		changed:    make(chan struct{}, 1),
		result:     make(chan error),
		detached:   make(chan struct{}),
		ended:      make(chan struct{}),
	}
	j.progress.Store(&progress{state: looking, reason: "starting"})
	return j
}

// start starts the goroutine.
func (j *joiner) start(ctx context.Context) {
	ctx, j.cancel = context.WithCancel(ctx)
	alone := j.situation(&gossip.Search{}, nil)
	j.setProgress(progress{looking, "reading counters from disk", alone.Parts()})
	j.background.Go(func() {
		defer close(j.ended)
		j.host.loadDisk(ctx) // before the others hear that this node waits
		j.run(ctx)
	})
}

// stop ends the goroutine and waits for it.
func (j *joiner) stop() {
	j.cancel()
	<-j.ended
}

// await waits until the node serves. At the deadline it returns nil, and the joiner keeps trying. The deadline also
// ends the wait for the node's counters, which has no bound on a machine that is short of CPU.
func (j *joiner) await(ctx context.Context, deadline time.Time) error {
	defer close(j.detached)
	timer := time.NewTimer(time.Until(deadline))
	defer timer.Stop()
	select {
	case err := <-j.result:
		return err
	case <-timer.C:
		j.logger.Warn("this node is not serving yet and keeps trying; until then, on_failure decides the checks that no other node answers",
			"reason", j.progress.Load().reason)
		return nil
	case <-ctx.Done():
		return ctx.Err()
	}
}

// run joins the cluster. It joins again after the node has withdrawn, and after an error that Start is no
// longer there to return.
func (j *joiner) run(ctx context.Context) {
	for ctx.Err() == nil {
		j.waitingSince = time.Now()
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
			j.setProgress(progress{refused, err.Error(), j.progress.Load().parts})
			select {
			case <-time.After(silenceTime):
			case <-ctx.Done():
			}
		}
	}
}

// join finds the cluster, or other nodes to begin one with. It returns when this node has the rules and
// the counters that it owns.
func (j *joiner) join(ctx context.Context) error {
	searching, endSearch := context.WithCancel(ctx)
	defer endSearch()
	joined := make(chan error, 1)
	j.background.Go(func() { joined <- j.gossip().Join(searching) })
	for {
		j.host.adoptSeed(ctx) // otherwise a node that begins the cluster cannot use this node's disk
		decision, others := j.decide(ctx)
		if decision.Serve {
			j.logger.Info("this node can start serving", "because", decision.Reason)
			if j.elastic && len(others) == 0 {
				j.logIfDNSMayBeStale()
			}
			return j.serve(ctx, others)
		}
		j.rest(ctx, len(others))
		if err := j.awaitChange(ctx, decision.Again, joined); err != nil {
			return err
		}
	}
}

// awaitChange returns when the next decision may differ, or an error if the node cannot join at all.
func (j *joiner) awaitChange(ctx context.Context, again time.Duration, joined <-chan error) error {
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
			if !j.searched && j.gossip().Search().Complete {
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
func (j *joiner) serve(ctx context.Context, others []bootstrap.Node) error {
	j.host.adoptSeed(ctx)
	j.host.announceSeed()
	if !slices.ContainsFunc(others, bootstrap.Node.Owns) {
		if err := j.exchangeMembers(ctx, others); err != nil {
			return err
		}
	}
	err := j.host.fetchRules(ctx)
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
	j.host.learnBirth()
	j.setProgress(progress{state: serving})
	return nil
}

// exchangeMembers makes sure that a node which begins a cluster knows all nodes that wait with it. It will
// ask those nodes for the counters that they have read from their disks.
func (j *joiner) exchangeMembers(ctx context.Context, others []bootstrap.Node) error {
	ctx, cancel := context.WithTimeout(ctx, exchangeTime+j.driver.Patience())
	defer cancel()
	var members []membership.Member
	for _, o := range others {
		if j.host.inCluster(o.Member) {
			members = append(members, o.Member)
		}
	}
	err := j.driver.Exchange(ctx, members...)
	if _, outdated := errors.AsType[*driver.LaterRunError](err); outdated {
		return err
	}
	if err != nil {
		j.logger.Warn("some members have not reported their member lists; starting anyway", "error", err)
	}
	return nil
}

// watch runs while the node serves. It withdraws the node and returns in two cases. The node has met a
// larger cluster that places counters differently. Or the others are alive but cannot connect to it, so it
// has stopped deciding, and its counters have no owner.
func (j *joiner) watch(ctx context.Context) {
	failures := 0
	for j.awaitNextCheck(ctx, failures) {
		j.host.learnBirth()
		if j.elastic {
			j.warnIfApart(time.Now())
		} else {
			j.warnIfAlone(time.Now())
		}
		if j.host.outnumbered() {
			j.logger.Warn("found another cluster with the same name and secret, a different counter placement and at least as many nodes; this node is leaving its cluster to join that cluster")
			j.driver.Withdraw()
			j.setProgress(progress{state: acquiring, reason: "joining another cluster"})
			return
		}
		if j.reviewRole(ctx, time.Now()) != nil {
			return // join reports the error if it lasts
		}
		var err error
		otherOwner := slices.ContainsFunc(j.host.others(), membership.Member.Owns)
		if otherOwner && j.driver.Fenced() { // the only owner keeps its counters, since nobody could take them
			err = j.askToConnect(ctx, j.host.others())
		}
		if err == nil {
			failures = 0
			continue
		}
		failures++
		if failures == unreachedTries {
			j.driver.Withdraw()
			j.setProgress(j.unreached(err, 0))
			return
		}
	}
}

// awaitNextCheck waits until the next check is due, or until this node is outnumbered or needed. The nodes of a cluster
// should move together, since each has only some of the counters. It reports false if ctx ends.
func (j *joiner) awaitNextCheck(ctx context.Context, failures int) bool {
	pause := wait.UntilMultiple(time.Now(), decideEvery)
	if failures > 0 {
		pause = unreachedPause
	}
	due := time.After(pause)
	for {
		select {
		case <-j.changed:
			if j.host.outnumbered() || j.isNeeded() {
				return true
			}
		case <-due:
			return true
		case <-ctx.Done():
			return false
		}
	}
}

// The joiner's host, until the joiner has its own package.
func (n *Node) inCluster(m membership.Member) bool { return n.cluster.InCluster(m) }
func (n *Node) outnumbered() bool                  { return n.cluster.Outnumbered() }
func (n *Node) adoptSeed(ctx context.Context)      { n.cluster.AdoptSeed(ctx) }
func (n *Node) announceSeed()                      { n.cluster.AnnounceSeed() }
func (n *Node) learnBirth()                        { n.cluster.LearnBirth() }
