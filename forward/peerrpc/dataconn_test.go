package peerrpc

import (
	"bytes"
	"context"
	"errors"
	"io"
	"net"
	"strings"
	"sync/atomic"
	"testing"
	"time"

	"google.golang.org/grpc"
	"google.golang.org/grpc/codes"
	"google.golang.org/grpc/credentials/insecure"
	"google.golang.org/grpc/metadata"
	"google.golang.org/grpc/status"
	"google.golang.org/protobuf/proto"

	"github.com/ringlimit/ringlimit/forward"
	"github.com/ringlimit/ringlimit/forward/peerrpc/peerpb"
	"github.com/ringlimit/ringlimit/internal/testkit/bubble"
	"github.com/ringlimit/ringlimit/internal/transport/dataconn"
	"github.com/ringlimit/ringlimit/owner"
)

// rawData is a stream of frames with a data connection, opened by hand. changes are to its
// metadata.
func rawData(t *testing.T, addr string, changes ...string) (*dataconn.Stream, *frames, error) {
	t.Helper()
	cc, err := grpc.NewClient("passthrough:///"+addr, grpc.WithTransportCredentials(insecure.NewCredentials()))
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() { cc.Close() })
	dials := 0
	cfg := dataconn.Config{
		Method: peerpb.Peer_Checks_FullMethodName, Timeout: 10 * time.Second, Bounds: dataBounds(maxReply),
		Dial: func(context.Context, grpc.ClientStream) (net.Conn, error) { dials++; return net.Dial("tcp", addr) },
	}
	s, err := cfg.Open(metadata.NewOutgoingContext(t.Context(), greeting(changes...)), cc)
	if err != nil {
		return nil, nil, err
	}
	t.Cleanup(s.End)
	if dials != 1 || s.Without != nil {
		t.Fatalf("dialled %d times, without: %v", dials, s.Without)
	}
	return s, &frames{Messages: s}, nil
}

// first reads one frame, and is the last to read.
func first(s *frames, f *peerpb.Frame) error {
	enough := errors.New("enough")
	if err := s.receive(f, func() error { return enough }); err != enough {
		return err
	}
	return nil
}

// A data connection carries calls and answers, and ends with its stream.
func TestDataConnectionCarriesChecks(t *testing.T) {
	l := loopback(t)
	table, rule := holding(testPartitions), tokens(t, 5)
	table.Learn(rule)
	serve(t, serverConfig("owner", table), l)
	stream, on, err := rawData(t, l.Addr().String())
	if err != nil {
		t.Fatal(err)
	}
	ask := &peerpb.Frame{Id: 1, TimeoutUs: 1e6, Records: appendRecord(nil, &record{rule: rule.ID(), cost: 1, name: []byte("k")})}
	if err := on.send(ask); err != nil {
		t.Fatal(err)
	}
	var answer peerpb.Frame
	if err := first(on, &answer); err != nil || answer.Id != 1 {
		t.Fatalf("answered %v, %v", &answer, err)
	}
	stream.CloseSend()
	if err := first(on, &answer); err != io.EOF {
		t.Errorf("the stream ended with %v", err)
	}
}

// Only a caller that was admitted gets a data connection.
func TestDataConnectionOfAStranger(t *testing.T) {
	l := loopback(t)
	serve(t, serverConfig("owner", holding(testPartitions)), l)
	if _, _, err := rawData(t, l.Addr().String(), tokenKey, "guess"); status.Code(err) != codes.Unauthenticated {
		t.Error(err)
	}
}

// A bad frame ends the stream, and is logged: the caller does not always hear why.
func TestBadFramesEndTheDataConnection(t *testing.T) {
	l := loopback(t)
	var log journal
	cfg := serverConfig("owner", holding(testPartitions))
	cfg.Logger = log.logger()
	stop := serve(t, cfg, l)
	for what, message := range map[string][]byte{
		"too long":    make([]byte, maxFrame+headBytes+1),
		"no protobuf": {0xff, 0xff},
		"no records":  appendFrame(nil, &peerpb.Frame{Id: 1}),
	} {
		stream, on, err := rawData(t, l.Addr().String())
		if err != nil {
			t.Fatal(err)
		}
		_ = on.Send(message) // the owner may have broken it by then
		if err := first(on, new(peerpb.Frame)); err == nil || err == io.EOF {
			t.Errorf("%s: %v", what, err)
		}
		stream.End()
	}
	stop()
	if said := log.take(); !strings.Contains(said, errBadFrame.Error()) {
		t.Errorf("logged %q", said)
	}
}

// pipe is Messages that are never received, and those that are sent.
type pipe struct{ sent chan []byte }

func (p pipe) Send(message []byte) error { p.sent <- bytes.Clone(message); return nil }

func (p pipe) Receive(func([]byte) error) error { return nil }

// A data connection may be there only when the server already stops. Its caller is told, once.
func TestGoawayBeforeTheDataConnection(t *testing.T) {
	cfg := serverConfig("owner", holding(testPartitions))
	s := NewServer(cfg)
	s.stop()
	p := pipe{make(chan []byte, 2)}
	if err := s.answer(newAnswerer(&cfg), p); err != nil {
		t.Error(err)
	}
	if len(p.sent) != 1 {
		t.Fatalf("%d frames", len(p.sent))
	}
	var heard peerpb.Frame
	if err := readFrame(<-p.sent, &heard); err != nil || !proto.Equal(&heard, &peerpb.Frame{Id: goawayID}) {
		t.Errorf("heard %v, %v", &heard, err)
	}
}

// Something between two nodes may let through only gRPC. Checks go that way then.
func TestWithoutADataConnection(t *testing.T) {
	bubble.Test(t, func(t *testing.T) {
		n := newNetwork()
		serve(t, serverConfig("owner", holding(testPartitions)), n.listen("owner:1"))
		var dials atomic.Int64
		p := newPool(t, func(ctx context.Context, addr string) (net.Conn, error) {
			if dials.Add(1) == 2 {
				return nil, errors.New("only gRPC may pass")
			}
			return n.dial(ctx, addr)
		})
		peer := p.peer(ownerMember)
		time.Sleep(time.Second)
		for range 3 {
			v, err := check(t.Context(), peer, callOf(tokens(t, 3), "k", 1), within(time.Second))
			if err != nil || !v.Allowed {
				t.Fatalf("%+v, %v", v, err)
			}
		}
		if n := dials.Load(); n != 2 {
			t.Errorf("dialled %d times, want a connection and one for data", n)
		}
	})
}

// What lets only gRPC through may take any connection all the same, and then break it,
// answer for itself, or keep silent.
func TestWithoutAWayForDataConnections(t *testing.T) {
	for what, meddle := range map[string]func(net.Conn){
		"breaks":  func(c net.Conn) { c.Close() },
		"answers": func(c net.Conn) { _, _ = io.WriteString(c, "HTTP/1.1 400 Bad Request\r\n\r\n") },
		"hangs":   func(net.Conn) {},
	} {
		bubble.Test(t, func(t *testing.T) {
			n := newNetwork()
			serve(t, serverConfig("owner", holding(testPartitions)), n.listen("owner:1"))
			var dials atomic.Int64
			p := newPool(t, func(ctx context.Context, addr string) (net.Conn, error) {
				if dials.Add(1) != 2 {
					return n.dial(ctx, addr)
				}
				near, far := net.Pipe()
				go func() {
					_, _ = far.Read(make([]byte, 100)) // the greeting, which is written at once
					meddle(far)
				}()
				t.Cleanup(func() { far.Close() })
				return near, nil
			})
			peer := p.peer(ownerMember)
			time.Sleep(2 * connectTimeout)
			v, err := check(t.Context(), peer, callOf(tokens(t, 3), "k", 1), within(time.Second))
			if err != nil || !v.Allowed {
				t.Errorf("it %s: %+v, %v", what, v, err)
			}
			if n := dials.Load(); n != 2 {
				t.Errorf("it %s: dialled %d times, want a connection and one for data", what, n)
			}
		})
	}
}

// A data connection that breaks alone takes with it what is in flight, and no more: the next
// check goes on a new one at once.
func TestDataConnectionBreaks(t *testing.T) {
	bubble.Test(t, func(t *testing.T) {
		table := holding(testPartitions)
		asked, goOn := make(chan struct{}, 1), make(chan struct{})
		decider := &scripted{Table: table, decide: func(calls []owner.Call, results []owner.Result) {
			select {
			case asked <- struct{}{}:
				<-goOn
			default:
			}
			table.DecideFrame(wall(), calls, results)
		}}
		p := newPair(t, decider)
		defer p.stop()
		rule := tokens(t, 9)
		ended := make(chan error, 1)
		go func() {
			_, err := p.check(rule, "k", 1, 10*time.Second)
			ended <- err
		}()
		<-asked
		p.net.mu.Lock()
		second := p.net.conns[1] // that for data
		p.net.mu.Unlock()
		second.Close()
		if err := <-ended; !errors.Is(err, forward.ErrUnreachable) {
			t.Errorf("what was in flight: %v", err)
		}
		close(goOn)
		began := time.Now()
		if v, err := p.check(rule, "k", 1, time.Second); err != nil || !v.Allowed {
			t.Errorf("the next check: %+v, %v", v, err)
		}
		if took := time.Since(began); took > 150*time.Millisecond {
			t.Errorf("it took %v", took)
		}
	})
}
