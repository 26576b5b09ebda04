package peerrpc

import (
	"bytes"
	"context"
	"fmt"
	"io"
	"net"
	"slices"
	"strings"
	"sync"
	"testing"
	"testing/synctest"
	"time"

	"google.golang.org/grpc"
	"google.golang.org/grpc/codes"
	"google.golang.org/grpc/metadata"
	"google.golang.org/grpc/status"

	"github.com/ringlimit/ringlimit/forward/peerrpc/peerpb"
	"github.com/ringlimit/ringlimit/forward/peerrpc/transferrpc"
	"github.com/ringlimit/ringlimit/internal/algorithm"
	"github.com/ringlimit/ringlimit/internal/testkit/bubble"
	"github.com/ringlimit/ringlimit/internal/testkit/longtest"
	"github.com/ringlimit/ringlimit/internal/transport/dataconn"
	"github.com/ringlimit/ringlimit/membership"
	"github.com/ringlimit/ringlimit/owner"
	"github.com/ringlimit/ringlimit/owner/transfer"
)

// inbound is what a node receives: signs of life by their time, other messages by kind.
type inbound struct {
	mu   sync.Mutex
	got  []string
	hold func(transfer.Message) // called with each message first
}

func (b *inbound) receive(from membership.NodeID, boot membership.BootID, m transfer.Message) {
	if b.hold != nil {
		b.hold(m)
	}
	b.mu.Lock()
	defer b.mu.Unlock()
	switch m := m.(type) {
	case *transfer.Heartbeat:
		b.got = append(b.got, fmt.Sprint(m.At))
	case *transfer.HeartbeatReply:
		b.got = append(b.got, fmt.Sprint(m.At))
	default:
		b.got = append(b.got, fmt.Sprintf("%s/%s %T", from, boot, m))
	}
}

func (b *inbound) take() []string {
	b.mu.Lock()
	defer b.mu.Unlock()
	defer func() { b.got = nil }()
	return b.got
}

// newTransferPair is a caller and a node with this inbound, connected.
func newTransferPair(t *testing.T, b *inbound) *pair {
	cfg := serverConfig("owner", holding(testPartitions))
	cfg.Receive = b.receive
	p := newPairWith(t, cfg)
	synctest.Wait()
	return p
}

func (p *pair) beat(from, to int64) {
	for at := from; at < to; at++ {
		p.pool.send(ownerMember, &transfer.Heartbeat{At: at})
	}
}

// large posts numbered messages of 10 KB.
func (p *pair) large(from, to int64) {
	record := transfer.Record{ID: membership.NodeID(strings.Repeat("n", 250)), State: membership.Serving}
	for at := from; at < to; at++ {
		p.pool.send(ownerMember, &transfer.HeartbeatReply{At: at, Records: slices.Repeat([]transfer.Record{record}, 40)})
	}
}

// fill posts so much to a node that receives nothing that the windows on the way are full
// and some messages wait.
func (p *pair) fill() (posted int64) {
	p.large(0, 600)
	synctest.Wait()
	return 600
}

// counted is the numbers from…to-1 as a inbound has them.
func counted(from, to int) (all []string) {
	for i := from; i < to; i++ {
		all = append(all, fmt.Sprint(i))
	}
	return all
}

func answersWith(rule *algorithm.Rule, names ...string) *transfer.AcquireReply {
	m := &transfer.AcquireReply{}
	for _, name := range names {
		id := owner.Seed(1).ID([]byte(name))
		m.Answers = append(m.Answers, transfer.Answer{Partition: partitionOf(id.Hi), Pulled: true, Status: transfer.Held, Chunk: transfer.Chunk{
			Entries: []owner.Entry{{ID: id, Name: []byte(name), Rule: rule, State: algorithm.Shipped{A: 1}}},
		}})
	}
	return m
}

func TestTransferMessagesArrive(t *testing.T) {
	bubble.Test(t, func(t *testing.T) {
		b := &inbound{}
		p := newTransferPair(t, b)
		p.pool.send(ownerMember, &transfer.Members{})
		p.beat(0, 3)
		synctest.Wait()
		if got, want := b.take(), append([]string{"caller/7 *transfer.Members"}, counted(0, 3)...); !slices.Equal(got, want) {
			t.Errorf("%q, want %q", got, want)
		}
		p.pool.send(ownerMember, &transfer.Acquire{})
		p.pool.send(ownerMember, answersWith(tokens(t, 3), "k", "l"))
		synctest.Wait()
		if got, want := b.take(), []string{"caller/7 *transfer.Acquire", "caller/7 *transfer.AcquireReply"}; !slices.Equal(got, want) {
			t.Errorf("%q, want %q", got, want)
		}
	})
}

// What a node takes long to receive of a hand-over holds up neither signs of life
// nor checks.
func TestHandOverHoldsUpNothing(t *testing.T) {
	bubble.Test(t, func(t *testing.T) {
		thaw := make(chan struct{})
		b := &inbound{hold: func(m transfer.Message) {
			if _, ok := m.(*transfer.AcquireReply); ok {
				<-thaw
			}
		}}
		p := newTransferPair(t, b)
		rule, long := tokens(t, 3), strings.Repeat("n", 30_000)
		for i := range 500 { // 15 MB, so that every window on the way is full
			p.pool.send(ownerMember, answersWith(rule, fmt.Sprint(long, i)))
		}
		synctest.Wait()
		p.beat(0, 3)
		start := time.Now()
		if _, err := p.check(rule, "k", 1, time.Second); err != nil || time.Since(start) != 0 {
			t.Errorf("a check: %v after %v", err, time.Since(start))
		}
		synctest.Wait()
		if got := b.take(); !slices.Equal(got, counted(0, 3)) {
			t.Errorf("%q", got)
		}
		close(thaw)
		synctest.Wait()
		if got := b.take(); len(got) != 500 {
			t.Errorf("%d of 500 messages", len(got))
		}
	})
}

// What waits when the connection breaks, and what is posted while there is none,
// is lost; a little may be posted before the first.
func TestMessagesAreLostWithTheConnection(t *testing.T) {
	bubble.Test(t, func(t *testing.T) {
		thaw := make(chan struct{})
		b := &inbound{hold: func(transfer.Message) { <-thaw }}
		cfg := serverConfig("owner", holding(testPartitions))
		cfg.Receive = b.receive
		n := newNetwork()
		gate := make(chan struct{})
		p := &pair{net: n, pool: newPool(t, func(ctx context.Context, addr string) (net.Conn, error) {
			<-gate
			return n.dial(ctx, addr)
		})}
		p.beat(0, 3)
		stop := serve(t, cfg, n.listen("owner:1"))
		close(gate)
		for range 3 {
			thaw <- struct{}{} // those before the first connection arrive
		}
		p.beat(3, 100_000)
		stopped := make(chan struct{})
		go func() { stop(); close(stopped) }()
		n.forget("owner:1")
		n.cut()
		time.Sleep(dataconn.Spacing)
		synctest.Wait()
		p.beat(200_000, 200_100)
		close(thaw)
		<-stopped
		for _, at := range b.take() {
			if len(at) > 5 {
				t.Errorf("%s was posted while there was no connection", at)
			}
		}
		serve(t, cfg, n.listen("owner:1"))
		time.Sleep(2 * dataconn.MaxPause)
		p.beat(300_000, 300_001)
		synctest.Wait()
		if got := b.take(); !slices.Equal(got, []string{"300000"}) {
			t.Errorf("on the next connection: %q", got)
		}
	})
}

// A node that stops takes what was sent to it, and is not held up longer than
// that takes. What is posted afterwards is lost.
func TestStopTakesTheMessagesUnderWay(t *testing.T) {
	bubble.Test(t, func(t *testing.T) {
		b := &inbound{hold: func(transfer.Message) { time.Sleep(time.Millisecond) }}
		p := newTransferPair(t, b)
		rule := tokens(t, 3)
		p.beat(0, 300)
		for range 200 {
			p.pool.send(ownerMember, answersWith(rule, "k"))
		}
		synctest.Wait()
		start := time.Now()
		time.AfterFunc(100*time.Millisecond, func() { p.beat(1000, 2000) })
		p.stop()
		if took := time.Since(start); took < 299*time.Millisecond || took > 310*time.Millisecond {
			t.Errorf("it took %v", took)
		}
		got := b.take()
		beats := slices.DeleteFunc(slices.Clone(got), func(s string) bool { return strings.HasPrefix(s, "caller") })
		if len(got) != 500 || !slices.Equal(beats, counted(0, 300)) {
			t.Errorf("%d received, of them %d beats", len(got), len(beats))
		}
	})
}

// Also what waited at the sender when the node stopped.
func TestStopTakesTheMessagesThatWaits(t *testing.T) {
	bubble.Test(t, func(t *testing.T) {
		thaw := make(chan struct{})
		b := &inbound{hold: func(transfer.Message) { <-thaw }}
		p := newTransferPair(t, b)
		posted := p.fill()
		time.AfterFunc(500*time.Millisecond, func() { close(thaw) })
		p.stop()
		if got := b.take(); !slices.Equal(got, counted(0, int(posted))) {
			t.Errorf("%d received of %d", len(got), posted)
		}
	})
}

// What waited when the connection broke is not sent on the next one.
func TestMessagesAreNotResent(t *testing.T) {
	bubble.Test(t, func(t *testing.T) {
		thaw := make(chan struct{})
		b := &inbound{hold: func(transfer.Message) { <-thaw }}
		p := newTransferPair(t, b)
		posted := p.fill()
		p.net.cut()
		time.Sleep(dataconn.Spacing)
		synctest.Wait()
		close(thaw)
		p.beat(posted, posted+1)
		synctest.Wait()
		got := b.take()
		if last := fmt.Sprint(posted); len(got) >= int(posted) || !slices.Contains(got, last) || slices.Contains(got, fmt.Sprint(posted-1)) {
			t.Errorf("%d received of %d", len(got), posted)
		}
	})
}

// Nor what waited when the stream ended by itself.
func TestMessagesAreNotCarriedOver(t *testing.T) {
	bubble.Test(t, func(t *testing.T) {
		thaw := make(chan struct{})
		b := &inbound{hold: func(transfer.Message) { <-thaw }}
		p := newTransferPair(t, b)
		posted := p.fill()
		p.pool.send(ownerMember, nil) // ends the stream
		p.beat(posted, posted+1)
		close(thaw)
		synctest.Wait()
		time.Sleep(dataconn.Spacing)
		p.beat(posted+1, posted+2)
		synctest.Wait()
		if got, want := b.take(), append(counted(0, int(posted)), fmt.Sprint(posted+1)); !slices.Equal(got, want) {
			t.Errorf("%d received, the last %q; want %d", len(got), got[len(got)-1], len(want))
		}
	})
}

// A peer that receives no more does not hold a node up for ever.
func TestStopIsNotHeldUpByTransfers(t *testing.T) {
	bubble.Test(t, func(t *testing.T) {
		thaw := make(chan struct{})
		cfg := serverConfig("owner", holding(testPartitions))
		n := newNetwork()
		s := NewServer(cfg)
		go s.Serve(n.listen("owner:1"))
		stream := rawTransfer(t, "owner:1", greeting(), grpc.WithContextDialer(n.dial))
		if _, err := stream.Header(); err != nil {
			t.Fatal(err)
		}
		start := time.Now()
		go func() {
			if _, err := stream.Recv(); err != nil { // the goaway, which is ignored
				t.Error(err)
			}
			close(thaw)
		}()
		s.Stop(context.Background())
		<-thaw
		if took := time.Since(start); took != goawayTime {
			t.Errorf("it took %v", took)
		}
	})
}

type transferClient = grpc.BidiStreamingClient[peerpb.TransferMessage, peerpb.Goaway]

// rawTransfer opens a stream of transfer messages with this metadata, below the pool.
func rawTransfer(t *testing.T, addr string, md metadata.MD, opts ...grpc.DialOption) transferClient {
	t.Helper()
	stream, err := rawClient(t, addr, opts...).Transfer(metadata.NewOutgoingContext(context.Background(), md))
	if err != nil {
		t.Fatal(err)
	}
	return stream
}

// Strangers, damaged messages and too large ones end the stream with a clear
// status and a line in the log; the node receives nothing of them.
func TestBadTransferMessages(t *testing.T) {
	bubble.Test(t, func(t *testing.T) {
		n, b, logs := newNetwork(), &inbound{}, &journal{}
		cfg := serverConfig("owner", holding(testPartitions))
		cfg.Receive, cfg.Logger = b.receive, logs.logger()
		now := wall()
		cfg.Now = func() int64 { now += int64(time.Second); return now }
		serve(t, cfg, n.listen("owner:1"))
		dial := grpc.WithContextDialer(n.dial)
		views := &peerpb.TransferMessage{Message: &peerpb.TransferMessage_Members{Members: &peerpb.Members{}}}
		for _, c := range []struct {
			what string
			md   metadata.MD
			send func(transferClient) error
			code codes.Code
			says string
		}{
			{"a stranger", greeting(tokenKey, "guess"), nil, codes.Unauthenticated, tokenKey},
			{"another node", greeting(nodeKey, `"x"`), nil, codes.FailedPrecondition, nodeKey},
			{"no run", greeting(bootKey, "-"), nil, codes.FailedPrecondition, bootKey},
			{"a broken message", greeting(), func(s transferClient) error {
				return s.Send(&peerpb.TransferMessage{Message: &peerpb.TransferMessage_Drop{Drop: &peerpb.Drop{Partitions: []uint32{testPartitions}}}})
			}, codes.InvalidArgument, "partition 64"},
			{"none at all", greeting(), func(s transferClient) error { return s.SendMsg(rawBytes{0xff}) }, codes.Internal, "unmarshal"},
			{"a large one", greeting(), func(s transferClient) error {
				return s.Send(&peerpb.TransferMessage{Rules: [][]byte{make([]byte, transferrpc.MaxMessage)}})
			}, codes.ResourceExhausted, fmt.Sprint(transferrpc.MaxMessage)},
		} {
			stream := rawTransfer(t, "owner:1", c.md, dial, grpc.WithDefaultCallOptions(grpc.ForceCodecV2(rawCodec{})))
			if c.send != nil {
				if err := c.send(stream); err != nil {
					t.Errorf("%s: %v", c.what, err)
				}
				_ = stream.Send(views) // not received any more
			}
			_, err := stream.Recv()
			if status.Code(err) != c.code || !strings.Contains(err.Error(), c.says) {
				t.Errorf("%s: %v", c.what, err)
			}
			synctest.Wait()
			if logged := logs.take(); !strings.Contains(logged, c.says) || !strings.Contains(logged, `peer="\"caller\""`) {
				t.Errorf("%s: logged %q", c.what, logged)
			}
		}
		if got := b.take(); len(got) != 0 {
			t.Errorf("received %q", got)
		}
		stream := rawTransfer(t, "owner:1", greeting(), dial)
		for _, message := range []*peerpb.TransferMessage{{}, views} { // one of a kind that is not known here is skipped
			if err := stream.Send(message); err != nil {
				t.Fatal(err)
			}
		}
		stream.CloseSend()
		if _, err := stream.Recv(); err != io.EOF || len(b.take()) != 1 {
			t.Errorf("good messages: %v", err)
		}
	})
}

// A stream of transfer messages that ends by itself is made anew, with the rules named anew.
// What cannot be packed is not sent.
func TestTransferStreamIsReplaced(t *testing.T) {
	longtest.Skip(t)
	bubble.Test(t, func(t *testing.T) {
		b := &inbound{}
		p := newTransferPair(t, b)
		rule := tokens(t, 3)
		copies := func() *transfer.Replicate {
			part := answersWith(rule, "k").Answers[0]
			return &transfer.Replicate{Batches: []transfer.Batch{{Partition: part.Partition, Chunk: part.Chunk}}}
		}
		for range 3 {
			p.pool.send(ownerMember, copies())
			synctest.Wait()
			p.pool.send(ownerMember, nil) // no message
			synctest.Wait()
			time.Sleep(dataconn.Spacing)
			synctest.Wait()
			if got := b.take(); !slices.Equal(got, []string{"caller/7 *transfer.Replicate"}) {
				t.Errorf("%q", got)
			}
		}
		large := copies()
		entry := owner.Entry{Name: bytes.Repeat([]byte("n"), maxName), Rule: rule}
		large.Batches[0].Chunk.Entries = slices.Repeat([]owner.Entry{entry}, transferrpc.MaxMessage/maxName+1)
		p.pool.send(ownerMember, large)
		synctest.Wait()
		p.pool.send(ownerMember, copies())
		synctest.Wait()
		if got := b.take(); len(got) != 1 { // and it took no time: on the same stream
			t.Errorf("%q", got)
		}
	})
}

// Messages go to the run of a node that is known last.
func TestMessagesToAnEarlierRunAreLost(t *testing.T) {
	bubble.Test(t, func(t *testing.T) {
		b := &inbound{}
		p := newTransferPair(t, b)
		next := ownerMember
		next.Boot++
		p.pool.send(next, &transfer.Heartbeat{At: 1})
		p.beat(2, 3)
		synctest.Wait()
		if got := b.take(); !slices.Equal(got, []string{"1"}) {
			t.Errorf("%q", got)
		}
		p.pool.Close()
		p.pool.send(next, &transfer.Heartbeat{At: 4})
		if len(p.pool.conns) != 0 {
			t.Error("a closed pool connects")
		}
	})
}
