package transferrpc

import (
	"context"
	"io"
	"log/slog"
	"net"
	"runtime"
	"slices"
	"strings"
	"sync"
	"testing"
	"testing/synctest"
	"weak"

	"google.golang.org/grpc"
	"google.golang.org/grpc/credentials/insecure"
	"google.golang.org/grpc/test/bufconn"

	"github.com/ringlimit/ringlimit/forward/peerrpc/peerpb"
	"github.com/ringlimit/ringlimit/internal/algorithm"
	"github.com/ringlimit/ringlimit/internal/testkit/bubble"
	"github.com/ringlimit/ringlimit/membership"
	"github.com/ringlimit/ringlimit/owner"
	"github.com/ringlimit/ringlimit/owner/transfer"
)

func TestQueue(t *testing.T) {
	full := func(q *queue, m transfer.Message) (n int) {
		for q.add(m); len(q.messages) > n; q.add(m) {
			n = len(q.messages)
		}
		return n
	}
	q := newQueue()
	if n := full(q, &transfer.Heartbeat{}); n != fewWaiting {
		t.Errorf("%d messages wait for the first stream", n)
	}
	q.allow(maxWaiting)
	if n := full(q, &transfer.Heartbeat{}); n != maxWaiting {
		t.Errorf("%d messages wait", n)
	}
	q.reset(0)
	if n := full(q, &transfer.Heartbeat{}); n != 0 {
		t.Errorf("%d messages wait for a peer that is out of reach", n)
	}
	q.allow(maxWaiting)
	large := counter(3, "k", bucket(t, 3))
	large.Name = make([]byte, 1<<20)
	large.State.Log = make([]algorithm.Stamp, 1<<16)
	chunk := transfer.Chunk{Entries: []owner.Entry{large}}
	answers := &transfer.AcquireReply{Answers: []transfer.Answer{{Chunk: chunk}}}
	if n := full(q, answers); n != maxCountersWaiting/(2<<20)-1 {
		t.Errorf("%d messages of 2 MiB wait", n)
	}
	if q.add(&transfer.Heartbeat{}); len(q.messages) != maxCountersWaiting/(2<<20) {
		t.Error("a message without counters finds no room")
	}
	q.taken(<-q.messages)
	batches := &transfer.Replicate{Batches: []transfer.Batch{{Chunk: chunk}}}
	if n := full(q, batches); n != maxCountersWaiting/(2<<20) {
		t.Errorf("%d messages after one was taken", n)
	}
	q.reset(maxWaiting)
	chunk.Entries[0].State.Log = make([]algorithm.Stamp, maxCountersWaiting/16)
	if n := full(q, answers); n != 1 || q.bytes.Load() == 0 {
		t.Errorf("%d messages that are each larger than the bound", n)
	}
	if q.reset(0); q.bytes.Load() != 0 {
		t.Errorf("%d bytes in an empty queue", q.bytes.Load())
	}
}

// peer receives as a node does.
type peer struct {
	peerpb.UnimplementedPeerServer
	receive func(transfer.Message)
}

func (p *peer) Transfer(stream grpc.BidiStreamingServer[peerpb.TransferMessage, peerpb.Goaway]) error {
	return Receive(stream, stranger(), p.receive)
}

// runSender returns a Sender that is connected to a peer until the test ends.
func runSender(t *testing.T, receive func(transfer.Message), options ...grpc.DialOption) *Sender {
	server, listener := grpc.NewServer(), bufconn.Listen(1<<20)
	peerpb.RegisterPeerServer(server, &peer{receive: receive})
	go func() { _ = server.Serve(listener) }()
	t.Cleanup(server.Stop)
	options = append(options, grpc.WithTransportCredentials(insecure.NewCredentials()),
		grpc.WithContextDialer(func(ctx context.Context, _ string) (net.Conn, error) { return listener.DialContext(ctx) }))
	cc, err := grpc.NewClient("passthrough:///peer", options...)
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() { _ = cc.Close() })
	sender := NewSender(slog.New(slog.NewTextHandler(io.Discard, nil)))
	var running sync.WaitGroup
	running.Go(func() { sender.Run(t.Context(), t.Context(), cc) })
	t.Cleanup(running.Wait)
	synctest.Wait()
	return sender
}

// A node that receives slowly costs the sender no time and bounded memory: what
// is sent when too much waits is lost, and nothing else.
func TestFullQueueLosesTheNewest(t *testing.T) {
	bubble.Test(t, func(t *testing.T) {
		var got []int64
		thaw := make(chan struct{})
		sender := runSender(t, func(m transfer.Message) {
			<-thaw
			got = append(got, m.(*transfer.HeartbeatReply).At)
		})
		long, posted := membership.NodeID(strings.Repeat("n", maxNode)), int64(0)
		send := func(n int) {
			for range n {
				sender.Send(&transfer.HeartbeatReply{At: posted, Records: slices.Repeat([]transfer.Record{{ID: long, State: membership.Serving}}, 40)})
				posted++
			}
		}
		queue := sender.other.messages
		for len(queue) == 0 { // until the windows on the way are full
			send(100)
			synctest.Wait()
		}
		fits := posted + int64(maxWaiting-len(queue))
		if send(maxWaiting); len(queue) != maxWaiting {
			t.Errorf("%d messages wait", len(queue))
		}
		close(thaw)
		synctest.Wait()
		send(1)
		synctest.Wait()
		for i, at := range got[:len(got)-1] {
			if at != int64(i) {
				t.Fatalf("message %d came after %d", at, i)
			}
		}
		if n := int64(len(got)); n != fits+1 || got[n-1] != posted-1 {
			t.Errorf("%d received, the last %d; want %d", n, got[n-1], fits+1)
		}
	})
}

// watchedStream remembers the messages of a stream without keeping them alive.
type watchedStream struct {
	grpc.ClientStream
	sent *[]weak.Pointer[peerpb.TransferMessage]
}

func (s watchedStream) SendMsg(m any) error {
	*s.sent = append(*s.sent, weak.Make(m.(*peerpb.TransferMessage)))
	return s.ClientStream.SendMsg(m)
}

func TestSentMessagesTakeNoMemory(t *testing.T) {
	bubble.Test(t, func(t *testing.T) {
		var sent []weak.Pointer[peerpb.TransferMessage]
		watch := func(ctx context.Context, desc *grpc.StreamDesc, cc *grpc.ClientConn, method string, open grpc.Streamer,
			options ...grpc.CallOption) (grpc.ClientStream, error) {
			stream, err := open(ctx, desc, cc, method, options...)
			return watchedStream{stream, &sent}, err
		}
		sender := runSender(t, func(transfer.Message) {}, grpc.WithStreamInterceptor(watch))
		for i := range int64(10) {
			sender.Send(&transfer.Heartbeat{At: i + 1})
		}
		synctest.Wait()
		runtime.GC()
		if len(sent) != 10 {
			t.Fatalf("%d messages were sent, want 10", len(sent))
		}
		for i, message := range sent {
			if message.Value() != nil {
				t.Errorf("message %d is still in memory", i)
			}
		}
	})
}
