package peerrpc

import (
	"context"
	"fmt"
	"net"
	"slices"
	"sync"
	"testing"
	"time"

	"google.golang.org/grpc/codes"
	"google.golang.org/grpc/status"

	"github.com/ringlimit/ringlimit/forward"
	"github.com/ringlimit/ringlimit/forward/peerrpc/peerpb"
	"github.com/ringlimit/ringlimit/internal/algorithm"
	"github.com/ringlimit/ringlimit/limit"
	"github.com/ringlimit/ringlimit/membership"
	"github.com/ringlimit/ringlimit/owner"
	"github.com/ringlimit/ringlimit/owner/transfer"
)

const testPatience = 30 * time.Second

// tcpPair is a caller and a node that are connected over loopback, so that they can use the shortcut.
type tcpPair struct {
	pool   *Pool
	member membership.Member
	peer   forward.Peer
}

func newTCPPair(t *testing.T, server ServerConfig) *tcpPair {
	l := loopback(t)
	serve(t, server, l)
	cfg := poolConfig(func(ctx context.Context, addr string) (net.Conn, error) {
		return new(net.Dialer).DialContext(ctx, "tcp", addr)
	})
	cfg.TLS = server.TLS
	p := &tcpPair{pool: NewPool(cfg), member: ownerMember}
	t.Cleanup(func() { _ = p.pool.Close() })
	p.member.Peer = l.Addr().String()
	p.peer = p.pool.peer(p.member)
	select {
	case <-p.peer.(*conn).stands:
	case <-time.After(testPatience):
		t.Fatal("the caller did not connect")
	}
	return p
}

// receiveInto copies each Replicate, because the server uses its memory again. The copies have no counter names.
func receiveInto(messages chan<- transfer.Message) func(membership.NodeID, membership.BootID, transfer.Message) {
	return func(_ membership.NodeID, _ membership.BootID, m transfer.Message) {
		if original, ok := m.(*transfer.Replicate); ok {
			m = cloneWithoutNames(original)
		}
		messages <- m
	}
}

func cloneWithoutNames(m *transfer.Replicate) *transfer.Replicate {
	clone := &transfer.Replicate{At: m.At}
	for _, b := range m.Batches {
		b.Chunk.Entries = slices.Clone(b.Chunk.Entries)
		for i := range b.Chunk.Entries {
			b.Chunk.Entries[i].Name = nil
		}
		clone.Batches = append(clone.Batches, b)
	}
	return clone
}

func nextOf[T any](t *testing.T, c <-chan T) T {
	t.Helper()
	select {
	case v := <-c:
		return v
	case <-time.After(testPatience):
		t.Fatal("nothing arrived")
		panic("unreachable")
	}
}

// replicasOf returns a message with so many copies of one counter.
func replicasOf(rule *algorithm.Rule, number uint64, copies int) *transfer.Replicate {
	answer := answersWith(rule, "client").Answers[0]
	chunk := transfer.Chunk{Entries: slices.Repeat(answer.Chunk.Entries, copies)}
	return &transfer.Replicate{Batches: []transfer.Batch{{Partition: answer.Partition, Stream: 1, Number: number, Chunk: chunk}}}
}

// A heartbeat arrives as Routine only if it has taken the shortcut.
func TestWhichHeartbeatsTakeTheShortcut(t *testing.T) {
	for _, routine := range []bool{true, false} {
		arrived := make(chan transfer.Message, 1)
		cfg := serverConfig("owner", holding(testPartitions))
		cfg.Receive = receiveInto(arrived)
		p := newTCPPair(t, cfg)
		p.pool.send(p.member, &transfer.Heartbeat{At: 5, Routine: routine})
		if got := nextOf(t, arrived).(*transfer.Heartbeat); *got != (transfer.Heartbeat{At: 5, Routine: routine}) {
			t.Errorf("routine %t: %+v arrived", routine, got)
		}
	}
}

// Each of the two ways has to carry a rule before the first counter that uses it.
func TestReplicasOfAnySizeArrive(t *testing.T) {
	arrived := make(chan transfer.Message, 1)
	cfg := serverConfig("owner", holding(testPartitions))
	cfg.Receive = receiveInto(arrived)
	p := newTCPPair(t, cfg)
	rule := tokens(t, 5)
	manyBatches := replicasOf(rule, 1, 1)
	manyBatches.Batches = append(manyBatches.Batches, make([]transfer.Batch, 5000)...)
	for _, sent := range []*transfer.Replicate{manyBatches, replicasOf(rule, 2, 1), replicasOf(rule, 3, 2000), replicasOf(rule, 4, 100)} {
		p.pool.send(p.member, sent)
		want, got := sent.Batches[0], nextOf(t, arrived).(*transfer.Replicate).Batches[0]
		entries := got.Chunk.Entries
		if got.Number != want.Number || len(entries) != len(want.Chunk.Entries) || entries[0].Rule.ID() != rule.ID() {
			t.Errorf("batch %d arrived as batch %d with %d counters", want.Number, got.Number, len(entries))
		}
	}
}

// The old owner of a partition refuses replicas until it has the Ack.
func TestReplicasDoNotOvertakeAnAck(t *testing.T) {
	arrived := make(chan transfer.Message, 2)
	cfg := serverConfig("owner", holding(testPartitions))
	cfg.Receive = receiveInto(arrived)
	p := newTCPPair(t, cfg)
	rule := tokens(t, 5)
	for number := range uint64(200) {
		p.pool.send(p.member, &transfer.Ack{Releases: []transfer.Release{{Partition: 1, Boot: 1, Number: number}}})
		p.pool.send(p.member, replicasOf(rule, number, 1))
		if _, overtook := nextOf(t, arrived).(*transfer.Replicate); overtook {
			t.Fatalf("batch %d arrived before its Ack", number)
		}
		nextOf(t, arrived)
	}
}

// The owner sends replicas on the goroutines that decide checks, so Send must return whatever the replica does.
// So must the checks that the owner forwards on the same connection.
func TestAReplicaThatStopsReadingDoesNotBlockTheOwner(t *testing.T) {
	for _, secure := range []bool{false, true} {
		t.Run(fmt.Sprint("TLS=", secure), func(t *testing.T) {
			rule := tokens(t, 5)
			resumed := make(chan struct{})
			resume := sync.OnceFunc(func() { close(resumed) })
			defer resume()
			cfg := serverConfig("owner", knowing(rule))
			cfg.Receive = func(membership.NodeID, membership.BootID, transfer.Message) { <-resumed }
			if secure {
				cfg.TLS = anybody()
			}
			p := newTCPPair(t, cfg)

			sent := make(chan struct{})
			go func() {
				defer close(sent)
				message := replicasOf(rule, 1, 400)
				for range 2500 { // 20 MB, far more than the sockets can hold
					p.pool.send(p.member, message)
				}
			}()
			nextOf(t, sent)

			ended := make(chan error, 1)
			go func() {
				_, err := check(t.Context(), p.peer, callOf(rule, "k", 1), within(20*time.Millisecond))
				ended <- err
			}()
			if nextOf(t, ended) == nil {
				t.Error("a node that does not read has answered a check")
			}

			resume()
			if v, err := check(t.Context(), p.peer, callOf(rule, "k", 1), within(testPatience)); err != nil || !v.Allowed {
				t.Errorf("a check after the replica has resumed: %+v, %v", v, err)
			}
		})
	}
}

// waitingForReplica counts each call, and gives the test a function that releases its answer.
type waitingForReplica struct {
	table
	steady
	releases chan func()
}

func (d *waitingForReplica) DecideFrame(now, _ int64, calls []owner.Call, results []owner.Result, late owner.Late, frame uint64) {
	d.table.DecideFrame(now, calls, results)
	for i := range calls {
		result := results[i]
		results[i] = owner.Result{Err: owner.ErrLater, Taken: true}
		d.releases <- func() { late.Answer(frame, i, result) }
	}
}

// The owner delays a reply that only says "later". That must not keep the caller from sending more checks.
func TestChecksThatWaitForTheReplicaDoNotHoldUpOthers(t *testing.T) {
	rule := tokens(t, 50)
	decider := &waitingForReplica{table: knowing(rule), releases: make(chan func(), 1)}
	cfg := serverConfig("owner", decider.table)
	cfg.Decider = decider
	p := newTCPPair(t, cfg)
	for waiting := 1; waiting <= 5; waiting++ {
		var releases []func()
		verdicts := make(chan limit.Verdict, 1)
		for i := range int64(waiting) {
			go func() {
				v, err := check(t.Context(), p.peer, callOf(rule, "k", i+1), within(testPatience))
				if err != nil {
					t.Error(err)
				}
				verdicts <- v
			}()
			releases = append(releases, nextOf(t, decider.releases))
		}
		for i, release := range slices.Backward(releases) {
			release()
			if cost := nextOf(t, verdicts).Remaining; cost != int64(i+1) { // the table echoes the cost
				t.Errorf("check %d of %d was released, but check %d returned", i+1, waiting, cost)
			}
		}
	}
}

// firstWaits is like waitingForReplica, but holds back only the answer to the first call of a group.
type firstWaits struct{ waitingForReplica }

func (d *firstWaits) DecideFrame(now, _ int64, calls []owner.Call, results []owner.Result, late owner.Late, frame uint64) {
	d.table.DecideFrame(now, calls, results)
	if len(calls) > 1 {
		result := results[0]
		results[0] = owner.Result{Err: owner.ErrLater, Taken: true}
		results[1].Taken = true
		d.releases <- func() { late.Answer(frame, 0, result) }
	}
}

// While the owner delays its reply to a group, the caller must still send a frame with fewer calls.
func TestAGroupThatWaitsForTheReplicaDoesNotHoldUpACheck(t *testing.T) {
	rule := tokens(t, 50)
	decider := &firstWaits{waitingForReplica{table: knowing(rule), releases: make(chan func(), 1)}}
	cfg := serverConfig("owner", decider.table)
	cfg.Decider = decider
	p := newTCPPair(t, cfg)
	calls, results := joinedCalls(callOf(rule, "rate", 1), callOf(rule, "daily", 2))
	decided := make(chan struct{})
	go func() {
		defer close(decided)
		decide(t.Context(), p.peer, calls, results, within(testPatience))
	}()
	release := nextOf(t, decider.releases)

	if _, err := check(t.Context(), p.peer, callOf(rule, "other", 1), within(testPatience)); err != nil {
		t.Error(err)
	}
	release()
	nextOf(t, decided)
	if results[0].Verdict.Remaining != 1 || results[1].Verdict.Remaining != 2 { // the table echoes the cost
		t.Errorf("%+v", results)
	}
}

func TestABadTransferFrameEndsTheStream(t *testing.T) {
	l := loopback(t)
	serve(t, serverConfig("owner", holding(testPartitions)), l)
	stream := rawStream(t, l.Addr().String(), greeting())
	if err := stream.Send(&peerpb.Frame{Id: transferID, Records: []byte{0xff}}); err != nil {
		t.Fatal(err)
	}
	if _, err := stream.Recv(); status.Code(err) != codes.InvalidArgument {
		t.Errorf("the stream ended with %v", err)
	}
}
