package holds

import (
	"context"
	"errors"
	"log/slog"
	"os"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	"github.com/ringlimit/ringlimit/forward/fallback/reports"
	"github.com/ringlimit/ringlimit/forward/peerrpc"
	"github.com/ringlimit/ringlimit/internal/envoy/descriptor"
	"github.com/ringlimit/ringlimit/internal/requests"
	"github.com/ringlimit/ringlimit/internal/testkit/bubble"
	"github.com/ringlimit/ringlimit/internal/testkit/leakcheck"
	"github.com/ringlimit/ringlimit/membership"
	"github.com/ringlimit/ringlimit/owner"
	"github.com/ringlimit/ringlimit/owner/transfer"
)

// The tests in this package script the answers of other nodes. The tests with whole clusters are in internal/node.

func TestMain(m *testing.M) { os.Exit(leakcheck.Run(m)) }

// pair is a cluster of the node under test, "a", and a scripted node, "b". Calling a method of the embedded
// interfaces that pair does not implement panics.
type pair struct {
	Host
	Driver
	Peers

	joining bool             // a has not joined yet
	state   membership.State // of b
	seq     uint64           // of b
	stopped bool             // b is known to have exited
	run     string           // b keeps the holds of this run, if any
	err     error            // b's answer to every call, if any

	surveys, updates atomic.Int64 // the calls that b has got
}

func (p *pair) service() *Service {
	now := func() int64 { return time.Now().UnixNano() }
	return New(Config{
		Host: p, Driver: p, Peers: p, Requesters: new(List), Partitions: 1, Now: now,
		Table:   owner.NewTable(owner.Config{Partitions: 1, Memory: 1 << 20, Now: now}),
		Reports: reports.NewQueue(reports.Config{Partitions: 1}),
		Logger:  slog.New(slog.DiscardHandler),
	})
}

func (p *pair) Self() membership.Member { return membership.Member{ID: "a"} }
func (p *pair) HasJoined() bool         { return !p.joining }

func (p *pair) Records() []transfer.Record {
	return []transfer.Record{{ID: "a", State: membership.Serving}, {ID: "b", State: p.state, Seq: p.seq, Stopped: p.stopped}}
}

func (p *pair) Life(_ int64, id membership.NodeID) transfer.Life {
	return transfer.Life{Boot: 1, Gone: id != "a" && (id != "b" || p.state == transfer.Dead)}
}

func (p *pair) FindHolds(context.Context, membership.NodeID) (map[string]membership.NodeID, error) {
	p.surveys.Add(1)
	if p.run == "" {
		return nil, p.err
	}
	return map[string]membership.NodeID{p.run: "b"}, p.err
}

func (p *pair) UpdateHolds(_ context.Context, _ membership.NodeID, u peerrpc.HoldUpdate) (peerrpc.HoldOutcome, error) {
	p.updates.Add(1)
	_, run, _ := parseID(u.IDs[0])
	if run != p.run {
		return peerrpc.HoldOutcome{Elsewhere: u.IDs}, p.err
	}
	return peerrpc.HoldOutcome{}, p.err
}

func TestAFloodOfUnknownIDsCostsFewSurveys(t *testing.T) {
	bubble.Test(t, func(t *testing.T) {
		p := &pair{state: membership.Serving}
		s := p.service()
		var all sync.WaitGroup
		for i := range 500 {
			all.Go(func() {
				time.Sleep(time.Duration(i) * time.Millisecond)
				if err := s.Settle(t.Context(), newID("nobody", newRunTag()), 1); !errors.Is(err, requests.ErrNoHold) {
					t.Error(err)
				}
			})
		}
		all.Wait()
		surveys := p.surveys.Load()
		if surveys == 0 || surveys > 12 {
			t.Errorf("%d surveys in half a second", surveys)
		}
	})
}

func TestOneSurveyFindsAllHoldsOfARun(t *testing.T) {
	bubble.Test(t, func(t *testing.T) {
		p := &pair{state: membership.Serving, run: newRunTag()}
		s := p.service()
		for range 3 {
			if err := s.Settle(t.Context(), newID("departed", p.run), 1); err != nil {
				t.Error(err)
			}
		}
		if p.surveys.Load() != 1 || p.updates.Load() != 3 {
			t.Errorf("the adopter got %d surveys and %d updates, want 1 and 3", p.surveys.Load(), p.updates.Load())
		}
	})
}

// A caller does not retry after requests.ErrNoHold, so that error would lose the cost of a hold that still exists.
func TestAHoldIsUnknownOnlyIfNoNodeCanHaveIt(t *testing.T) {
	silent := errors.New("no answer")
	for name, test := range map[string]struct {
		pair  *pair
		retry bool
	}{
		"all members answer":             {&pair{state: membership.Serving}, false},
		"a serving member is silent":     {&pair{state: membership.Serving, err: silent}, true},
		"a joining member is silent":     {&pair{state: membership.Joining, seq: 1, err: silent}, false},
		"a withdrawn member is silent":   {&pair{state: membership.Joining, seq: 3, err: silent}, true},
		"a silent member counts as dead": {&pair{state: transfer.Dead, seq: 2}, true},
		"a dead member has stopped":      {&pair{state: transfer.Dead, seq: 2, stopped: true}, false},
		"a dead member never served":     {&pair{state: transfer.Dead, seq: 1}, false},
		"this node has not joined":       {&pair{state: membership.Serving, joining: true}, true},
	} {
		t.Run(name, func(t *testing.T) {
			bubble.Test(t, func(t *testing.T) {
				err := test.pair.service().Settle(t.Context(), newID("b", newRunTag()), 1)
				_, retry := errors.AsType[*UnconfirmedError](err)
				if retry != test.retry || errors.Is(err, requests.ErrNoHold) == test.retry {
					t.Errorf("got %v; want a retry: %v", err, test.retry)
				}
			})
		})
	}
}

func TestEnvoysSettlesAreRepeatedForAMinuteUnlessTheyAreTooMany(t *testing.T) {
	for others, want := range map[int]time.Duration{0: retrySettleFor, maxSettling: (minSettleAttempts - 1) * settlePause} {
		bubble.Test(t, func(t *testing.T) {
			envoy := (&pair{state: transfer.Dead, seq: 2}).service().Envoy
			for range others {
				envoy.running[make(chan struct{})] = func() {}
			}
			began := time.Now()
			envoy.SettleAll(t.Context(), []descriptor.Settlement{{ID: newID("b", newRunTag())}})
			if took := time.Since(began); took != want {
				t.Errorf("beside %d other settles, it gave up after %v, want %v", others, took, want)
			}
		})
	}
}

// slowKeepers is a cluster in which all nodes are alive, and take a second to answer.
type slowKeepers struct{ pair }

func (*slowKeepers) Life(int64, membership.NodeID) transfer.Life { return transfer.Life{Boot: 1} }

func (*slowKeepers) UpdateHolds(context.Context, membership.NodeID, peerrpc.HoldUpdate) (peerrpc.HoldOutcome, error) {
	time.Sleep(time.Second)
	return peerrpc.HoldOutcome{}, nil
}

func TestARenewalDoesNotWaitBehindAnotherNode(t *testing.T) {
	bubble.Test(t, func(t *testing.T) {
		cluster := new(slowKeepers)
		r := cluster.service().relay
		r.cfg.Driver, r.cfg.Peers = cluster, cluster
		ids := []string{newID("b", newRunTag()), newID("c", newRunTag())}
		began := time.Now()
		unknown, err := r.update(t.Context(), peerrpc.HoldUpdate{IDs: ids, TTL: time.Minute})
		if len(unknown) > 0 || err != nil || time.Since(began) != time.Second {
			t.Errorf("got %v, %v after %v", unknown, err, time.Since(began))
		}
	})
}
