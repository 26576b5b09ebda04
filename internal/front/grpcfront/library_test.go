package grpcfront

import (
	"context"
	"encoding/binary"
	"io"
	"net"
	"strings"
	"sync"
	"testing"
	"testing/synctest"
	"time"

	"google.golang.org/grpc"
	"google.golang.org/grpc/codes"
	"google.golang.org/grpc/encoding/gzip"
	"google.golang.org/grpc/status"
	"google.golang.org/grpc/test/bufconn"

	ringlimitv1 "github.com/ringlimit/ringlimit/api/ringlimit/v1"
	"github.com/ringlimit/ringlimit/internal/testkit/bubble"
	"github.com/ringlimit/ringlimit/internal/transport/wire"
)

// Types of HTTP/2 frames. A frame begins with 9 bytes: length, type, flags and stream.
const (
	settingsFrame = 4
	pingFrame     = 6
	goAwayFrame   = 7
)

func http2Frame(kind byte, payload string) []byte {
	b := binary.BigEndian.AppendUint32(nil, uint32(len(payload))<<8|uint32(kind))
	return append(append(b, 0, 0, 0, 0, 0), payload...)
}

// readGoaways reads a connection to its end, and returns the texts of its GOAWAY frames.
func readGoaways(conn net.Conn) (said string) {
	for {
		header := make([]byte, 9)
		if _, err := io.ReadFull(conn, header); err != nil {
			return said
		}
		payload := make([]byte, binary.BigEndian.Uint32(header)>>8)
		if _, err := io.ReadFull(conn, payload); err != nil {
			return said
		}
		if header[3] == goAwayFrame {
			said += string(payload[8:]) + "."
		}
	}
}

// A client without calls may ping every 5 s, as docs/reference/grpc-api.md says, even if its pings arrive a
// little sooner. gRPC's own client for Go pings less often.
func TestPingsEvery5Seconds(t *testing.T) {
	for name, test := range map[string]struct {
		every time.Duration
		cut   bool
	}{"as documented": {5*time.Second - time.Millisecond, false}, "a flood": {100 * time.Millisecond, true}} {
		bubble.Test(t, func(t *testing.T) {
			s, l := New(config(limited(t, 2))), bufconn.Listen(1<<20)
			var running sync.WaitGroup
			running.Go(func() { _ = s.Serve(l) })
			conn, err := l.DialContext(t.Context())
			if err != nil {
				t.Fatal(err)
			}
			var said string
			running.Go(func() { said = readGoaways(conn) })
			_, _ = conn.Write(append([]byte("PRI * HTTP/2.0\r\n\r\nSM\r\n\r\n"), http2Frame(settingsFrame, "")...))
			for range 20 {
				time.Sleep(test.every)
				_, _ = conn.Write(http2Frame(pingFrame, "a ping.."))
			}
			synctest.Wait()
			conn.Close()
			s.Stop(context.Background())
			running.Wait()
			if cut := strings.Contains(said, "too_many_pings"); cut != test.cut {
				t.Errorf("%s: the server says %q", name, said)
			}
		})
	}
}

// Compressed messages are read. The limit on sizes applies to what they decompress to.
func TestGzip(t *testing.T) {
	counters := limited(t, 2)
	c := client(t, config(counters))
	v, err := c.Check(t.Context(), &ringlimitv1.CheckRequest{Key: "a"}, grpc.UseCompressor(gzip.Name))
	if err != nil || v.GetRemaining() != 1 {
		t.Errorf("%v, %v", v, err)
	}
	stream, err := c.CheckStream(t.Context(), grpc.UseCompressor(gzip.Name))
	if err != nil {
		t.Fatal(err)
	}
	s := &testStream{t: t, BidiStreamingClient: stream, replies: map[uint64]*ringlimitv1.Reply{}, rules: map[uint32]*ringlimitv1.Rule{}}
	s.ask(1, "a")
	if v := s.verdict(1); v.GetRemaining() != 0 {
		t.Errorf("on a stream: %v", v)
	}
	s.end()
	bomb := &ringlimitv1.CheckRequest{Key: "b", Route: strings.Repeat("x", wire.MaxBatchBytes)}
	if _, err := c.Check(t.Context(), bomb, grpc.UseCompressor(gzip.Name)); status.Code(err) != codes.ResourceExhausted {
		t.Errorf("what unpacks to over 4 MiB: %v", err)
	}
	if n := len(counters.requests()); n != 2 {
		t.Errorf("%d checks were made", n)
	}
}

// An error quotes the client, but still fits into the headers that clients accept.
func TestFailuresAreShort(t *testing.T) {
	c := client(t, config(limited(t, 2)))
	name := strings.Repeat("n", 1<<20)
	_, err := c.Check(t.Context(), &ringlimitv1.CheckRequest{Key: "a", Attributes: map[string]string{name: strings.Repeat("x", 513)}})
	if field, description := violation(t, err); !strings.HasPrefix(field, "attributes.nnn") || len(field)+len(description) > errorBytes {
		t.Errorf("%d and %d bytes", len(field), len(description))
	}
}
