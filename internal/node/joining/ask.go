package joining

import (
	"context"
	"errors"
	"math/rand/v2"
	"slices"
	"sync"
	"time"

	"github.com/ringlimit/ringlimit/forward/peerrpc"
	"github.com/ringlimit/ringlimit/internal/timing"
	"github.com/ringlimit/ringlimit/membership"
	"github.com/ringlimit/ringlimit/membership/bootstrap"
)

const (
	// listsTime is how long the others have to answer with their lists.
	listsTime = time.Second
	// connectTime is how long they have to connect to this node, until the first one has done it,
	// and heardTime how long the others then have. Gossip may have to tell them of this node first,
	// and they cannot give it counters before that.
	connectTime = 3 * time.Second
	heardTime   = 100 * time.Millisecond
	// askAgain is the first pause before a member is asked again, and longestAskPause is the last.
	askAgain        = 10 * time.Millisecond
	longestAskPause = 160 * time.Millisecond
	// askAtOnce is how many members are asked at a time when one answer is enough.
	askAtOnce = 6
	// restPerMember limits a waiting node to 20 questions per second.
	restPerMember = 50 * time.Millisecond
)

// connectToOthers waits until this node has begun to connect to every member, including members
// that arrive meanwhile. Otherwise a member would count as silent before it was even asked.
func (j *Joiner) connectToOthers(ctx context.Context) {
	for ctx.Err() == nil {
		others := j.cfg.Roster.Others()
		if p := j.progress.Load(); p.State == Looking && len(others) > askAtOnce {
			j.setProgress(Progress{Looking, "connecting to the other members", p.Parts})
		}
		j.cfg.Pool.Open(ctx, others)
		if len(j.cfg.Roster.Others()) <= len(others) {
			return
		}
	}
}

// rest pauses between two rounds of questions to many members. The member list changes all the time
// while a fleet starts, and each change would have every node ask every other node again.
func (j *Joiner) rest(ctx context.Context, members int) {
	if members <= askAtOnce {
		return
	}
	over := time.After(time.Duration(members)*restPerMember + j.cfg.Driver.Patience())
	served := slices.ContainsFunc(j.cfg.Roster.Others(), membership.Member.Owns)
	defer timing.Signal(j.changed)
	for {
		select {
		case <-j.changed:
			if !served && slices.ContainsFunc(j.cfg.Roster.Others(), membership.Member.Owns) {
				return
			}
		case <-over:
			return
		case <-ctx.Done():
			return
		}
	}
}

// askOthers asks the other members for their lists. It returns early when a member that serves has
// answered, because this node joins that member whatever the others say. In a large cluster, it
// therefore tries one such member before it asks them all.
func (j *Joiner) askOthers(ctx context.Context) []bootstrap.Node {
	var others []bootstrap.Node
	var serving []int
	for i, m := range j.cfg.Roster.Others() {
		others = append(others, bootstrap.Node{Member: m})
		if m.Owns() {
			serving = append(serving, i)
		}
	}
	if len(others) > askAtOnce && len(serving) > 0 {
		i := serving[rand.N(len(serving))]
		j.askForLists(ctx, others[i:i+1])
		if !others[i].Silent {
			return others
		}
	}
	j.askForLists(ctx, others)
	return others
}

// askForLists sets List and Silent of each node, until a node that serves has answered.
func (j *Joiner) askForLists(ctx context.Context, others []bootstrap.Node) {
	ctx, found := context.WithCancel(ctx)
	defer found()
	var asking sync.WaitGroup
	for i := range others {
		asking.Go(func() {
			o := &others[i]
			asked, cancel := context.WithTimeout(ctx, listsTime+j.cfg.Driver.Patience())
			defer cancel()
			list, err := j.cfg.Pool.List(asked, o.Member)
			o.List, o.Silent = list, err != nil && ctx.Err() == nil
			if err == nil && o.Owns() {
				found()
			}
		})
	}
	asking.Wait()
}

// answering lists the members that have answered, or have not been waited for.
func answering(others []bootstrap.Node) (members []membership.Member) {
	for _, o := range others {
		if !o.Silent {
			members = append(members, o.Member)
		}
	}
	return members
}

// askToConnect has the others connect to this node. The error says why all fail: a node that nobody
// reaches must own no counters. It is nil if nobody can tell.
func (j *Joiner) askToConnect(ctx context.Context, others []membership.Member) error {
	_, err := j.testConnections(ctx, others)
	return err
}

// testConnections is askToConnect, and also reports whether a member has connected.
func (j *Joiner) testConnections(ctx context.Context, others []membership.Member) (reached bool, unreached error) {
	ctx, cancel := context.WithTimeout(ctx, connectTime)
	defer cancel()
	answers := make(chan error, len(others))
	slots := make(chan struct{}, askAtOnce)
	for _, i := range rand.Perm(len(others)) {
		j.cfg.Background.Go(func() { answers <- j.askOneToConnect(ctx, others[i], slots) })
	}
	for range others {
		switch err := <-answers; {
		case err == nil && !reached:
			reached = true
			defer time.AfterFunc(heardTime, cancel).Stop()
		case errors.Is(err, peerrpc.ErrUnreached):
			unreached = err
		}
	}
	if reached {
		return true, nil
	}
	return false, unreached
}

// askOneToConnect asks again while the member cannot tell. Each question takes one of the slots.
func (j *Joiner) askOneToConnect(ctx context.Context, m membership.Member, slots chan struct{}) error {
	for pause := askAgain; ; pause = min(2*pause, longestAskPause) {
		select {
		case slots <- struct{}{}:
		case <-ctx.Done():
			return ctx.Err()
		}
		err := j.cfg.Pool.Reach(ctx, m)
		<-slots
		if err == nil || errors.Is(err, peerrpc.ErrUnreached) {
			return err
		}
		if timing.Sleep(ctx, pause) != nil {
			return err
		}
	}
}
