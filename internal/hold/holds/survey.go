package holds

import (
	"context"
	"errors"
	"sync"
	"sync/atomic"
	"time"

	"github.com/ringlimit/ringlimit/internal/timing"
	"github.com/ringlimit/ringlimit/membership"
	"github.com/ringlimit/ringlimit/owner/transfer"
)

const (
	// surveyTime is how long the members have to say whose holds they keep.
	surveyTime = 500 * time.Millisecond
	// surveyEvery is the shortest time between two surveys, so that a flood of unknown ids costs few messages.
	surveyEvery = 50 * time.Millisecond
)

var (
	errNotJoined = errors.New("this node has not joined its cluster yet")
	errSilent    = errors.New("it may be paused or cut off")
)

// A surveyor finds the nodes that have adopted holds, by asking all members.
type surveyor struct {
	cfg    *Config
	local  *Keeper
	turn   chan struct{} // a lock, held during a survey
	begun  atomic.Uint64 // the number of surveys that have begun
	latest atomic.Pointer[survey]
}

// A survey is what the members have said about the holds that they keep. A finished survey never changes.
type survey struct {
	number  uint64
	began   time.Time
	keepers map[string]membership.NodeID // by run
	missing error                        // why a node that may keep holds has not answered; nil if all have
}

func newSurveyor(cfg *Config, local *Keeper) *surveyor {
	s := &surveyor{cfg: cfg, local: local, turn: make(chan struct{}, 1)}
	s.latest.Store(new(survey))
	return s
}

// fresh returns a survey that began after it was called. Concurrent callers share one survey.
func (s *surveyor) fresh(ctx context.Context) *survey {
	before := s.begun.Load()
	select {
	case s.turn <- struct{}{}:
	case <-ctx.Done():
		return &survey{missing: ctx.Err()}
	}
	defer func() { <-s.turn }()
	latest := s.latest.Load()
	if latest.number > before {
		return latest
	}
	if err := timing.Sleep(ctx, surveyEvery-time.Since(latest.began)); err != nil {
		return &survey{missing: err}
	}
	latest = s.askAll(context.WithoutCancel(ctx)) // other callers may be waiting for the result
	s.latest.Store(latest)
	return latest
}

// askAll asks all members which holds they keep. A node that has handed off holds names their adopter, so a
// hold that moves during the survey is found too.
func (s *surveyor) askAll(ctx context.Context) *survey {
	ctx, cancel := context.WithTimeout(ctx, surveyTime)
	defer cancel()
	found := &survey{number: s.begun.Add(1), began: time.Now(), keepers: map[string]membership.NodeID{}}
	if !s.cfg.Host.HasJoined() {
		found.missing = errNotJoined
	}
	var mu sync.Mutex
	note := func(m transfer.Record, runs map[string]membership.NodeID, err error) {
		mu.Lock()
		defer mu.Unlock()
		found.add(m.ID, runs)
		if err != nil && !neverServed(m) {
			found.missing = noAnswer(m.ID, err)
		}
	}
	var asking sync.WaitGroup
	for _, m := range s.cfg.Driver.Records() {
		switch {
		case m.ID == s.cfg.self():
		case s.cfg.isAlive(m.ID):
			asking.Go(func() {
				runs, err := s.cfg.Peers.FindHolds(ctx, m.ID)
				note(m, runs, err)
			})
		case !m.Stopped: // a node that is paused or cut off counts as dead, but returns with its holds
			note(m, nil, errSilent)
		}
	}
	asking.Wait()
	found.add(s.cfg.self(), s.local.FindHolds())
	return found
}

// neverServed reports whether a member has announced nothing but its start, which has the number 1. A member that
// has withdrawn is joining too, but it still keeps its holds.
func neverServed(m transfer.Record) bool {
	return m.Seq <= 1 && (m.State == membership.Joining || m.State == transfer.Dead)
}

// add enters the answer of a node. What a node says of itself takes precedence over what others say of it.
func (s *survey) add(from membership.NodeID, runs map[string]membership.NodeID) {
	for run, keeper := range runs {
		if keeper == from || s.keepers[run] == "" {
			s.keepers[run] = keeper
		}
	}
}
