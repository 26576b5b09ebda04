package peerrpc

import (
	"context"
	"errors"
	"net"
	"slices"
	"sync/atomic"
	"testing"
	"time"

	"google.golang.org/grpc/codes"
	"google.golang.org/grpc/metadata"
	"google.golang.org/grpc/status"

	"github.com/ringlimit/ringlimit/forward"
	"github.com/ringlimit/ringlimit/forward/peerrpc/peerpb"
	"github.com/ringlimit/ringlimit/internal/algorithm"
	"github.com/ringlimit/ringlimit/internal/testkit/bubble"
	"github.com/ringlimit/ringlimit/internal/transport/batch"
	"github.com/ringlimit/ringlimit/limit"
	"github.com/ringlimit/ringlimit/owner"
)

// funcDecider decides frames of one call with a function.
type funcDecider struct {
	table
	steady
	decide func(late owner.ChargeListener, frame uint64) owner.Result
}

func (d *funcDecider) DecideFrame(_, _ int64, _ []owner.Call, results []owner.Result, late owner.Late, frame uint64) {
	results[0] = d.decide(late.(owner.ChargeListener), frame)
}

// unansweredCall makes a call that must get no answer.
func (p *pair) unansweredCall(t *testing.T, rule *algorithm.Rule) *batch.Unanswered {
	t.Helper()
	_, err := p.check(rule, "k", 1, 500*time.Millisecond)
	unanswered, ok := errors.AsType[*batch.Unanswered](err)
	if !ok {
		t.Fatalf("got %v, want a call without an answer", err)
	}
	return unanswered
}

func TestTheFateOfACallWhoseStreamBroke(t *testing.T) {
	allowed := owner.Result{Verdict: limit.Verdict{Allowed: true}}
	waits := owner.Result{Err: owner.ErrLater}
	for name, tt := range map[string]struct {
		result       owner.Result
		chargedLater bool
		crashes      bool
		want         batch.Fate
	}{
		"allowed":                  {result: allowed, want: batch.Counted},
		"denied":                   {want: batch.Failed},
		"waits for the replica":    {result: owner.Result{Err: owner.ErrLater, Taken: true}, want: batch.Counted},
		"parked, and then counted": {result: waits, chargedLater: true, want: batch.Counted},
		"parked until the end":     {result: waits, want: batch.Failed},
		"the owner crashes":        {result: allowed, crashes: true, want: batch.Unknown},
	} {
		t.Run(name, func(t *testing.T) {
			bubble.Test(t, func(t *testing.T) {
				rule := tokens(t, 10)
				decider := &funcDecider{table: knowing(rule)}
				p := newPairWith(t, deferringConfig("owner", decider))
				decider.decide = func(late owner.ChargeListener, frame uint64) owner.Result {
					if tt.crashes {
						p.net.forget(ownerMember.Peer)
					}
					if tt.chargedLater {
						time.AfterFunc(499*time.Millisecond, func() { late.Charged(frame, 0) })
					}
					p.net.cut()
					time.Sleep(300 * time.Millisecond) // the caller asks for the receipts meanwhile
					return tt.result
				}
				call := p.unansweredCall(t, rule)
				time.Sleep(time.Second)
				if !errors.Is(call, forward.ErrUnreachable) || call.Fate() != tt.want {
					t.Errorf("got %q and the fate %v, want %v", call, call.Fate(), tt.want)
				}
			})
		})
	}
}

func TestReceiptsAreNotAwaitedForever(t *testing.T) {
	bubble.Test(t, func(t *testing.T) {
		rule := tokens(t, 10)
		decider := &funcDecider{table: knowing(rule)}
		p := newPairWith(t, deferringConfig("owner", decider))
		decider.decide = func(owner.ChargeListener, uint64) owner.Result {
			p.net.listen(ownerMember.Peer) // nobody accepts connections from this listener
			p.net.cut()
			return owner.Result{Verdict: limit.Verdict{Allowed: true}}
		}
		call := p.unansweredCall(t, rule)
		time.Sleep(askReceiptsFor - time.Second)
		before := call.Fate()
		time.Sleep(2 * time.Second)
		if before != batch.Pending || call.Fate() != batch.Unknown {
			t.Errorf("the fate is %v and then %v, want Pending and Unknown", before, call.Fate())
		}
	})
}

func TestAParkedCallIsFollowedWhileItsStreamIsCongested(t *testing.T) {
	bubble.Test(t, func(t *testing.T) {
		rule := tokens(t, 10)
		decider := &funcDecider{table: knowing(rule), decide: func(late owner.ChargeListener, frame uint64) owner.Result {
			if frame == 2 {
				time.Sleep(3 * followFor)
				late.Answer(1, 0, owner.Result{Verdict: limit.Verdict{Allowed: true}})
			}
			return owner.Result{Err: owner.ErrLater}
		}}
		p := newPairWith(t, deferringConfig("owner", decider))
		first := p.unansweredCall(t, rule)
		time.Sleep(followFor / 10)
		second := p.unansweredCall(t, rule)
		time.Sleep(6 * followFor)
		if first.Fate() != batch.Counted || second.Fate() != batch.Unknown {
			t.Errorf("the fates are %v and %v, want Counted and Unknown", first.Fate(), second.Fate())
		}
	})
}

// A proxy can deliver a frame long after the caller has closed the stream and reported the frame's calls.
func TestNoFrameIsDecidedAfterTheReceiptsWereFetched(t *testing.T) {
	rule := tokens(t, 10)
	decided := 0
	cfg := deferringConfig("owner", &capturing{table: knowing(rule), see: func(owner.Late, uint64, int) { decided++ }})
	d := newFrameDecider(&cfg, newLateAnswers())
	for id := uint64(1); id <= 2; id++ {
		if _, _, err := d.decide(&peerpb.Frame{Id: id, Records: manyRecords(rule)}, nil); err != nil {
			t.Fatal(err)
		}
		d.receipts.seal(wall())
	}
	if decided != 1 {
		t.Errorf("%d frames were decided, want only the first", decided)
	}
}

func TestReceiptsNameTheRecord(t *testing.T) {
	d := frameDecider{receipts: new(receiptLog), errs: []error{forward.ErrRejected, nil, forward.ErrRejected, nil}}
	d.receipts.endFrame(1, 0, d.errs, []owner.Result{{Taken: true}, {Err: owner.ErrLater}})
	d.renumbered().Charged(1, 1)
	if got, want := d.receipts.since(1), []uint64{512 + 1, 512 + 3}; !slices.Equal(got, want) {
		t.Errorf("got %v, want %v", got, want)
	}
}

func TestALogKeepsTheLatestReceipts(t *testing.T) {
	const frames = 2*maxReceipts + 7
	var log receiptLog
	for frame := range uint64(frames) {
		log.add(batch.NewReceipt(frame, 0))
	}
	for first, want := range map[uint64]int{0: maxReceipts, frames - maxReceipts: maxReceipts, frames - 3: 3} {
		if got := len(log.since(first)); got != want {
			t.Errorf("%d receipts since frame %d, want %d", got, first, want)
		}
	}
}

// A missing receipt shows that a call is uncounted only if the log has dropped none of that frame.
func TestALogThatHasDroppedAReceiptReturnsAll(t *testing.T) {
	var log receiptLog
	log.add(batch.NewReceipt(9, 0))
	for range maxReceipts {
		log.add(batch.NewReceipt(1, 0)) // these calls were parked
	}
	if got := []int{len(log.since(9)), len(log.since(10))}; !slices.Equal(got, []int{maxReceipts, 0}) {
		t.Errorf("got %v receipts since the frames 9 and 10", got)
	}
}

func TestALogExpiresOnlyAfterItsStreamHasEnded(t *testing.T) {
	var logs receiptLogs
	var ended, replaced, open receiptLog
	logs.add(1, "a", &ended)
	logs.end(1, "a", &ended)
	logs.add(1, "b", &replaced)
	logs.add(1, "b", &open)
	logs.end(1, "b", &replaced)
	if logs.find("a") != &ended {
		t.Error("a log was dropped as soon as its stream ended")
	}
	logs.add(2+int64(keepReceiptsFor), "c", new(receiptLog))
	if logs.find("a") != nil || logs.find("b") != &open {
		t.Errorf("got %v, want only the logs of open streams", logs.byStream)
	}
}

func TestReceiptsSurviveAFewRefusedConnections(t *testing.T) {
	bubble.Test(t, func(t *testing.T) {
		rule := tokens(t, 10)
		decider := &funcDecider{table: knowing(rule)}
		p := newPairWith(t, deferringConfig("owner", decider))
		var toRefuse atomic.Int32
		p.peer = newPool(t, func(ctx context.Context, addr string) (net.Conn, error) {
			if toRefuse.Add(-1) >= 0 {
				addr = "nobody:1"
			}
			return p.net.dial(ctx, addr)
		}).peer(ownerMember)
		decider.decide = func(owner.ChargeListener, uint64) owner.Result {
			toRefuse.Store(5)
			p.net.cut()
			return owner.Result{Verdict: limit.Verdict{Allowed: true}}
		}
		for round := range 3 {
			call := p.unansweredCall(t, rule)
			time.Sleep(time.Second)
			if call.Fate() != batch.Counted {
				t.Errorf("round %d: the fate is %v, want Counted", round, call.Fate())
			}
		}
	})
}

func TestAReplacedConnectionWaitsForLateAnswers(t *testing.T) {
	bubble.Test(t, func(t *testing.T) {
		rule := tokens(t, 10)
		slow := &slowDecider{table: knowing(rule), takes: time.Second, result: owner.Result{Verdict: limit.Verdict{Allowed: true}}}
		p := newPairWith(t, deferringConfig("owner", slow))
		call := p.unansweredCall(t, rule)
		p.pool.Rename("renamed")
		p.pool.Prune()
		time.Sleep(time.Second)
		if call.Fate() != batch.Counted {
			t.Errorf("the fate is %v, want Counted", call.Fate())
		}
	})
}

func TestAServerKeepsReceiptsOnlyForMembersAndForAWhile(t *testing.T) {
	bubble.Test(t, func(t *testing.T) {
		s := NewServer(serverConfig("owner", holding(testPartitions)))
		defer s.Stop(t.Context())
		serveStream := func(id string) {
			end := s.offerReceipts(metadata.NewIncomingContext(t.Context(), metadata.Pairs(streamKey, id)), new(receiptLog))
			end()
		}
		serveStream("first")
		_, err := s.Receipts(t.Context(), &peerpb.ReceiptsRequest{Stream: "first"})
		if status.Code(err) != codes.Unauthenticated {
			t.Errorf("a stranger got %v", err)
		}
		time.Sleep(keepReceiptsFor + time.Second)
		serveStream("second")
		if s.receipts.find("first") != nil || s.receipts.find("second") == nil {
			t.Errorf("got %v, want only the second log", s.receipts.byStream)
		}
	})
}
