package node

import (
	"context"
	"errors"
	"slices"
	"sync"
	"sync/atomic"
	"time"

	"github.com/ringlimit/ringlimit/membership"
	"github.com/ringlimit/ringlimit/membership/bootstrap"
	"github.com/ringlimit/ringlimit/membership/gossip"
	"github.com/ringlimit/ringlimit/owner/driver"
)

const (
	// decideEvery is how often a node that waits looks whether it may serve.
	decideEvery = time.Second
	// searchEvery is how often it looks whether all addresses have been tried.
	searchEvery = 50 * time.Millisecond
	// onlySelfTime is how long the join addresses have to lead to this node alone until it is
	// taken for the whole cluster. Name servers keep old answers for less.
	onlySelfTime = 60 * time.Second
	// recoveryTime is how long a node waits before it joins members that did not answer a moment ago. After a
	// refused connection its driver takes a member for dead for 3 seconds, and would not ask for its counters.
	recoveryTime = 3*time.Second + decideEvery
	// exchangeTime is how long a node that begins waits for the others to tell whom they know.
	exchangeTime = 5 * time.Second
	// unreachedTries is how often in a row the others have to fail to connect to a node that serves until it
	// withdraws. Where many packets are lost single attempts fail at all nodes, and none would be left.
	unreachedTries = 4
)

// entry is the way of a node from its start to serving. It takes as long as it takes, on a
// goroutine of its own: Start waits for the first seconds only.
type entry struct {
	node     *Node
	progress atomic.Pointer[progress]
	result   chan error    // Start receives how it ended
	detached chan struct{} // closed when Start receives no more
	news     chan struct{} // signals that the next decision may be another one
	told     atomic.Bool   // to begin with those who are here
	cancel   context.CancelFunc
	ended    chan struct{} // closed when the goroutine has ended
	rules    sync.Once     // to begin with the cluster's rules

	// The goroutine alone uses these.
	began    time.Time // when it started to look, or last knew of a cluster that it could not join
	shutOut  time.Time // when members last served and none of them answered
	arrivals bootstrap.Arrivals
	searched bool      // all addresses had been tried when it decided last
	onlySelf time.Time // since when they have led to this node alone; zero: they do not
	company  time.Time // when it last had some, or warned that it has none
}

func newEntry(n *Node) *entry {
	e := &entry{
		node: n, result: make(chan error), detached: make(chan struct{}),
		news: make(chan struct{}, 1), ended: make(chan struct{}),
	}
	e.progress.Store(&progress{state: looking, reason: "starting"})
	return e
}

// start begins the goroutine.
func (e *entry) start(ctx context.Context) {
	ctx, e.cancel = context.WithCancel(ctx)
	alone := e.situation(&gossip.Search{}, nil)
	e.proceed(progress{looking, "reading counters from the disk", alone.Parts()})
	e.node.background.Go(func() {
		defer close(e.ended)
		e.node.recordName()
		e.node.loadDisk(ctx) // before others hear that this node waits
		e.run(ctx)
	})
}

// stop ends it, for a node that leaves.
func (e *entry) stop() {
	e.cancel()
	<-e.ended
}

// await waits until the node serves, for a while at most: then it goes on by itself. Once the node
// may serve, await waits for its counters, however long they take.
func (e *entry) await(ctx context.Context, atMost time.Duration) error {
	defer close(e.detached)
	timeout := time.NewTimer(atMost)
	defer timeout.Stop()
	for {
		select {
		case err := <-e.result:
			return err
		case <-timeout.C:
			if e.progress.Load().state != acquiring {
				e.node.cfg.Logger.Warn("this node does not serve yet, and goes on trying; until then it answers by on_failure", "reason", e.progress.Load().reason)
				return nil
			}
		case <-ctx.Done():
			return ctx.Err()
		}
	}
}

// run enters the cluster, and does it again when this node had to withdraw, or when Start is not
// there any more to return an error.
func (e *entry) run(ctx context.Context) {
	for ctx.Err() == nil {
		e.began = time.Now()
		err := e.enter(ctx)
		select {
		case e.result <- err:
			if err != nil {
				return
			}
		case <-e.detached:
		case <-ctx.Done():
		}
		switch {
		case err == nil:
			e.watch(ctx)
		case ctx.Err() == nil:
			e.proceed(progress{refused, err.Error(), e.progress.Load().parts})
			select {
			case <-time.After(silenceTime):
			case <-ctx.Done():
			}
		}
	}
}

// watch returns when this node is to enter anew. Either the others live and cannot connect to it:
// their signs of life do not arrive, so that it has stopped deciding, and what it owns has no owner.
// Or it has met a larger cluster, which places counters otherwise.
func (e *entry) watch(ctx context.Context) {
	n := e.node
	for failed := 0; e.awaitLook(ctx); {
		n.learnBirth()
		e.warnIfAlone(time.Now())
		if n.outnumbered() {
			n.cfg.Logger.Warn("another cluster with the same name and secret has as many nodes as this one or more, and places counters otherwise; this node leaves its own and joins that")
			n.driver.Withdraw()
			e.proceed(progress{state: acquiring, reason: "joining another cluster"})
			return
		}
		var err error
		otherOwner := slices.ContainsFunc(n.others(), membership.Member.Owns)
		if otherOwner && n.driver.Stats().Fenced { // the only owner keeps its counters: nobody could take them
			err = n.askToConnect(ctx, n.others())
		}
		if err == nil {
			failed = 0
		} else if failed++; failed == unreachedTries {
			n.driver.Withdraw()
			e.proceed(n.unreached(err, 0))
			return
		}
	}
}

// enter finds the cluster, or others to begin one with, gets its rules, and returns when this node
// holds the counters that it owns.
func (e *entry) enter(ctx context.Context) error {
	searching, found := context.WithCancel(ctx)
	defer found()
	joined := make(chan error, 1)
	e.node.background.Go(func() { joined <- e.node.gossip.Load().Join(searching) })
	for {
		e.node.settle(ctx) // else its disk is of no use to a node that begins
		d, others := e.decide(ctx)
		if d.Serve {
			e.node.cfg.Logger.Info("this node may serve", "because", d.Reason)
			return e.serve(ctx, others)
		}
		if err := e.wait(ctx, d.Again, joined); err != nil {
			return err
		}
	}
}

// wait returns when the next decision may be another one, or an error when there will be none.
func (e *entry) wait(ctx context.Context, again time.Duration, joined <-chan error) error {
	if again == 0 || again > decideEvery {
		again = decideEvery
	}
	due, search := time.NewTimer(again), time.NewTicker(searchEvery)
	defer due.Stop()
	defer search.Stop()
	for {
		select {
		case err := <-joined:
			if errors.Is(err, gossip.ErrPlacement) {
				return err // two rings would give each counter two owners
			}
			return nil
		case <-search.C:
			if !e.searched && e.node.gossip.Load().Search().Complete {
				return nil
			}
		case <-e.news:
			return nil
		case <-due.C:
			return nil
		case <-ctx.Done():
			return ctx.Err()
		}
	}
}

// decide looks whether this node may serve now beside the others, and notes what it waits for.
func (e *entry) decide(ctx context.Context) (d bootstrap.Decision, others []bootstrap.Node) {
	search := e.node.gossip.Load().Search()
	s := e.situation(&search, e.node.askOthers(ctx))
	e.searched = search.Complete
	if reason := e.node.keptOut(ctx, &search, &s); reason != "" {
		e.began = time.Now()
		e.proceed(progress{refused, reason, s.Parts()})
		return bootstrap.Decision{}, s.Others
	}
	d = bootstrap.Decide(s)
	if slices.ContainsFunc(s.Others, bootstrap.Node.Owns) {
		e.began = time.Now() // if this node were ready, a rollout would stop the members that serve
		if !d.Serve {
			e.shutOut = time.Now()
		} else if time.Since(e.shutOut) < recoveryTime {
			d = bootstrap.Decision{Reason: "joining"}
		}
	}
	if !d.Serve {
		e.proceed(judge(&search, &s, time.Since(e.began), d.Reason))
		return d, s.Others
	}
	if err := e.node.askToConnect(ctx, answering(s.Others)); err != nil {
		e.proceed(e.node.unreached(err, s.Parts()))
		return bootstrap.Decision{}, s.Others
	}
	e.proceed(progress{state: acquiring, reason: "joining"})
	return d, s.Others
}

func (e *entry) situation(search *gossip.Search, others []bootstrap.Node) bootstrap.Situation {
	tried := search.Complete && search.Found == (len(others) > 0) // else gossip has yet to show whom it has found
	return bootstrap.Situation{
		Self:   bootstrap.Node{Member: e.node.me(), List: *e.node.list.Load()},
		Others: others,
		Expect: e.expect(search),
		Tried:  tried,
		Waited: e.arrivals.Waited(time.Now(), others),
		Begin:  e.told.Load(),

		SameDisk: e.node.sameDisk(others),
	}
}

// expect is how many nodes that own counters a new cluster has at least. If the configuration does
// not say, a node with join addresses expects company, unless they have led to itself for a while,
// and else at most to nodes that only forward.
func (e *entry) expect(search *gossip.Search) int {
	n := e.node
	if n.cfg.Expect != 0 {
		return n.cfg.Expect
	}
	if e.leadsToSelf(search) {
		if e.onlySelf.IsZero() {
			e.onlySelf = time.Now()
		}
		if time.Since(e.onlySelf) >= onlySelfTime {
			return 1
		}
	} else {
		e.onlySelf = time.Time{}
	}
	self := n.GossipAddr()
	if slices.ContainsFunc(n.cfg.Join, func(address string) bool { return address != self }) {
		return 2
	}
	return 1
}

// leadsToSelf says that no address fails or leads to a stranger.
func (e *entry) leadsToSelf(search *gossip.Search) bool {
	for _, err := range search.Errors {
		if !errors.Is(err, gossip.ErrSelf) {
			return false
		}
	}
	return search.Complete
}

// serve has this node take over the counters that it owns from now on.
func (e *entry) serve(ctx context.Context, others []bootstrap.Node) error {
	n := e.node
	n.settle(ctx)
	n.announceSeed()
	if !slices.ContainsFunc(others, func(o bootstrap.Node) bool { return o.Owns() }) {
		if err := e.exchange(ctx, others); err != nil {
			return err
		}
	}
	e.rules.Do(func() { n.rules.Begin(ctx) })
	n.learnBirth() // the record has come with the rules
	n.regions.Meet(ctx)
	if ctx.Err() != nil {
		return ctx.Err() // it must not serve for a moment before it drains
	}
	if err := n.driver.Serve(ctx); err != nil {
		return err
	}
	e.told.Store(false)
	n.learnBirth()
	e.proceed(progress{state: serving})
	return nil
}

// exchange sees to it that a node which begins knows all that wait with it: it asks those that it
// knows for the counters that they have read from their disks.
func (e *entry) exchange(ctx context.Context, others []bootstrap.Node) error {
	ctx, cancel := context.WithTimeout(ctx, exchangeTime)
	defer cancel()
	var beside []membership.Member
	for _, o := range others {
		if e.node.beside(o.Member) {
			beside = append(beside, o.Member)
		}
	}
	err := e.node.driver.Exchange(ctx, beside...)
	if _, outdated := errors.AsType[*driver.LaterRunError](err); outdated {
		return err
	}
	if err != nil {
		e.node.cfg.Logger.Warn("not all members have told whom they know; beginning all the same", "error", err)
	}
	return nil
}

// proceed notes how far this node is, and tells people who wait for longer than an ordinary start.
func (e *entry) proceed(to progress) {
	from := e.progress.Swap(&to)
	e.node.shareAmong()
	select {
	case <-e.detached:
		if from.state != to.state {
			e.node.cfg.Logger.Info("on the way to serving", "state", to.state.String(), "reason", to.reason)
		}
	default:
	}
}
