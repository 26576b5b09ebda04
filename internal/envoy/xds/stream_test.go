package xds

import (
	"bytes"
	"context"
	"errors"
	"fmt"
	"log/slog"
	"math/rand/v2"
	"net"
	"slices"
	"strings"
	"sync"
	"testing"
	"time"

	discovery "github.com/envoyproxy/go-control-plane/envoy/service/discovery/v3"
	config "github.com/envoyproxy/go-control-plane/ratelimit/config/ratelimit/v3"
	"google.golang.org/grpc"
	"google.golang.org/grpc/codes"
	"google.golang.org/grpc/metadata"
	"google.golang.org/grpc/test/bufconn"
	"google.golang.org/protobuf/types/known/anypb"

	"github.com/ringlimit/ringlimit/internal/rules"
	"github.com/ringlimit/ringlimit/internal/testkit/bubble"
)

var (
	valid   = domain(perUser(config.RateLimitUnit_DAY))
	invalid = domain(perUser(config.RateLimitUnit_UNKNOWN))
)

// controlPlane is a server in memory that hands each of its streams to the test.
type controlPlane struct {
	discovery.UnimplementedAggregatedDiscoveryServiceServer
	streams chan *stream
	log     bytes.Buffer // of the client
}

type stream struct {
	discovery.AggregatedDiscoveryService_StreamAggregatedResourcesServer
	first *discovery.DiscoveryRequest
	end   chan error
}

func (p *controlPlane) StreamAggregatedResources(ads discovery.AggregatedDiscoveryService_StreamAggregatedResourcesServer) error {
	first, err := ads.Recv()
	if err != nil {
		return err
	}
	s := &stream{ads, first, make(chan error)}
	p.streams <- s
	select {
	case err := <-s.end:
		return err
	case <-ads.Context().Done():
		return nil
	}
}

// connect runs a client against a new control plane until the test ends. The test must run in a bubble.
func connect(t *testing.T, c *Client) *controlPlane {
	p := &controlPlane{streams: make(chan *stream, 1)}
	listener := bufconn.Listen(1 << 16)
	server := grpc.NewServer()
	discovery.RegisterAggregatedDiscoveryServiceServer(server, p)

	dial := func(ctx context.Context, _ string) (net.Conn, error) { return listener.DialContext(ctx) }
	c.Server = "passthrough:///control-plane"
	c.dialOptions = []grpc.DialOption{grpc.WithContextDialer(dial)}
	c.Logger = slog.New(slog.NewTextHandler(&p.log, nil))
	if c.Apply == nil {
		c.Apply = func(_ string, _ *rules.Set, err error) error { return err }
	}

	var running sync.WaitGroup
	running.Go(func() { _ = server.Serve(listener) })
	running.Go(func() { c.Run(t.Context()) })
	t.Cleanup(func() {
		server.Stop()
		running.Wait()
	})
	return p
}

// push sends a response, and returns the request with which the client accepts or refuses it.
func (s *stream) push(t *testing.T, version, nonce string, domains ...[]byte) *discovery.DiscoveryRequest {
	t.Helper()
	resp := &discovery.DiscoveryResponse{VersionInfo: version, Nonce: nonce, TypeUrl: typeURL}
	for _, encoded := range domains {
		resp.Resources = append(resp.Resources, &anypb.Any{TypeUrl: typeURL, Value: encoded})
	}
	if err := s.Send(resp); err != nil {
		t.Fatal(err)
	}
	answer, err := s.Recv()
	if err != nil {
		t.Fatal(err)
	}
	return answer
}

func TestTheClientIntroducesItself(t *testing.T) {
	bubble.Test(t, func(t *testing.T) {
		c := &Client{NodeID: "replica", Metadata: map[string]string{"zone": "a"}, Headers: map[string]string{"team": "edge"}}
		s := <-connect(t, c).streams
		node := s.first.GetNode()
		if s.first.TypeUrl != typeURL || node.GetId() != "replica" || node.GetMetadata().AsMap()["zone"] != "a" {
			t.Errorf("the first request is %v", s.first)
		}
		if got := metadata.ValueFromIncomingContext(s.Context(), "team"); !slices.Equal(got, []string{"edge"}) {
			t.Errorf("the header is %q", got)
		}
	})
}

// Each answer has the nonce of its response and the last version that the client has accepted on this stream.
// It has an error exactly if the response was refused, and a refused response never becomes active.
func TestLawAnswersNameTheLastAcceptedVersion(t *testing.T) {
	bubble.Test(t, func(t *testing.T) {
		rng := rand.New(rand.NewPCG(1, 1))
		var mu sync.Mutex
		var active string
		var diskFull bool
		p := connect(t, &Client{Apply: func(version string, _ *rules.Set, err error) error {
			mu.Lock()
			defer mu.Unlock()
			switch {
			case err != nil:
				return err
			case diskFull:
				return errors.New("the disk is full")
			}
			active = version
			return nil
		}})

		var wantActive string
		for range 10 {
			s := <-p.streams
			if s.first.VersionInfo != "" || s.first.ResponseNonce != "" || s.first.ErrorDetail != nil {
				t.Fatalf("a new stream begins with %v", s.first)
			}
			var wantVersion string
			for i := range 30 {
				version, nonce := fmt.Sprint("v", rng.IntN(2)), fmt.Sprint(i)
				choice := rng.IntN(4)
				resource := [][]byte{valid, valid, invalid, []byte("no protobuf")}[choice]
				mu.Lock()
				diskFull = choice == 1
				mu.Unlock()
				if choice == 0 {
					wantVersion, wantActive = version, version
				}

				answer := s.push(t, version, nonce, resource)
				mu.Lock()
				got := active
				mu.Unlock()
				if answer.ResponseNonce != nonce || answer.VersionInfo != wantVersion || (answer.ErrorDetail == nil) != (choice == 0) || got != wantActive {
					t.Fatalf("choice %d of %s: the answer is %v, and %q is active", choice, version, answer, got)
				}
			}
			s.end <- errors.New("restarting")
		}
	})
}

func TestARepeatedBadVersionIsRefusedSlowlyAndReportedOnce(t *testing.T) {
	bubble.Test(t, func(t *testing.T) {
		reported := make(chan error, 10)
		s := <-connect(t, &Client{Apply: func(_ string, _ *rules.Set, err error) error {
			reported <- err
			return err
		}}).streams
		began := time.Now()
		for range 4 {
			detail := s.push(t, "1", "n", invalid).ErrorDetail
			if detail.GetCode() != int32(codes.InvalidArgument) || !strings.Contains(detail.GetMessage(), "unit") {
				t.Errorf("the refusal is %v", detail)
			}
		}
		if took := time.Since(began); took != 3*refusalPause || len(reported) != 1 {
			t.Errorf("four refusals took %v, and Apply was called %d times", took, len(reported))
		}
	})
}

func TestTheReasonOfARefusalIsShortAndValidText(t *testing.T) {
	bubble.Test(t, func(t *testing.T) {
		reason := errors.New("\xff" + strings.Repeat("x", 10*maxDetail))
		s := <-connect(t, &Client{Apply: func(string, *rules.Set, error) error { return reason }}).streams
		if got := s.push(t, "1", "n", valid).ErrorDetail.GetMessage(); len(got) != maxDetail || got[0] != '?' {
			t.Errorf("the reason has %d bytes: %.10q", len(got), got)
		}
	})
}

func TestThePauseBetweenStreamsDoublesUntilAResponseComes(t *testing.T) {
	bubble.Test(t, func(t *testing.T) {
		p := connect(t, &Client{FirstPause: time.Second, LongestPause: 8 * time.Second})
		s := <-p.streams
		restart := func(most time.Duration) {
			t.Helper()
			ended := time.Now()
			s.end <- errors.New("restarting")
			s = <-p.streams
			if took := time.Since(ended); took < most/2 || took > most {
				t.Errorf("the next stream came after %v, want %v to %v", took, most/2, most)
			}
		}
		for _, seconds := range []time.Duration{1, 2, 4, 8, 8} {
			restart(seconds * time.Second)
		}
		s.push(t, "1", "n", valid)
		restart(time.Second)
		if warnings := strings.Count(p.log.String(), "restarting"); warnings != 2 {
			t.Errorf("%d warnings, want one for each outage:\n%s", warnings, &p.log)
		}
	})
}

func TestResourcesOfOneDomainAreMergedInAFixedOrder(t *testing.T) {
	a, b := resource(domain(&config.RateLimitDescriptor{Key: "a"})), resource(domain(&config.RateLimitDescriptor{Key: "b"}))
	for _, message := range [][]byte{slices.Concat(a, b), slices.Concat(b, a)} {
		var r response
		if err := r.split(message); err != nil {
			t.Fatal(err)
		}
		if _, err := r.parse(false); err == nil {
			t.Error("without Merge, a domain may come twice")
		}
		set, err := r.parse(true)
		if err != nil {
			t.Fatal(err)
		}
		var keys []string
		for e := range set.Domain("web").Entries() {
			keys = append(keys, e.Key)
		}
		if !slices.Equal(keys, []string{"a", "b"}) {
			t.Errorf("the merged domain has %q", keys)
		}
	}
}
