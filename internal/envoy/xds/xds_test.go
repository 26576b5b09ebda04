package xds

import (
	"bytes"
	"context"
	"fmt"
	"log/slog"
	"math"
	"net"
	"runtime"
	"slices"
	"strings"
	"sync"
	"testing"
	"time"

	discovery "github.com/envoyproxy/go-control-plane/envoy/service/discovery/v3"
	config "github.com/envoyproxy/go-control-plane/ratelimit/config/ratelimit/v3"
	"google.golang.org/grpc"
	"google.golang.org/protobuf/encoding/protowire"
	"google.golang.org/protobuf/proto"
	"google.golang.org/protobuf/types/known/anypb"
	"google.golang.org/protobuf/types/known/structpb"

	"github.com/ringlimit/ringlimit/internal/rules"
)

func field(number protowire.Number, value []byte) []byte {
	return protowire.AppendBytes(protowire.AppendTag(nil, number, protowire.BytesType), value)
}

// resource returns the field of a DiscoveryResponse for an encoded RateLimitConfig.
func resource(encoded []byte) []byte {
	return field(resourcesField, slices.Concat(field(typeField, []byte(typeURL)), field(valueField, encoded)))
}

func parse(message []byte) (*rules.Set, error) {
	var r response
	if err := r.split(message); err != nil {
		return nil, err
	}
	return r.parse(false)
}

func domain(descriptors ...*config.RateLimitDescriptor) []byte {
	encoded, _ := proto.Marshal(&config.RateLimitConfig{Domain: "web", Descriptors: descriptors})
	return encoded
}

func perUser(unit config.RateLimitUnit) *config.RateLimitDescriptor {
	return &config.RateLimitDescriptor{Key: "user", RateLimit: &config.RateLimitPolicy{Unit: unit, RequestsPerUnit: 1}}
}

// nested returns a domain with this many levels of descriptors.
func nested(levels int) []byte {
	d := perUser(config.RateLimitUnit_DAY)
	for range levels - 1 {
		d = &config.RateLimitDescriptor{Key: "k", Descriptors: []*config.RateLimitDescriptor{d}}
	}
	return domain(d)
}

func TestResponsesOverALimitAreRefusedUndecoded(t *testing.T) {
	var deepList []byte // a Value
	for range 10 * maxLevels {
		deepList = field(6, field(1, deepList))
	}
	withMetadata := func(value []byte) []byte { return resource(field(3, field(8, field(1, field(2, value))))) }
	for _, c := range []struct {
		name, want string
		message    []byte
	}{
		{"resources", "at most 100000", bytes.Repeat(field(resourcesField, nil), 10*maxResources)},
		{"descriptors", "more than 500000", resource(bytes.Repeat(field(3, nil), 10*maxItems))},
		{"descriptors in many resources", "more than 500000", bytes.Repeat(resource(bytes.Repeat(field(3, nil), 1000)), 5000)},
		{"replaced names", "more than 500000", resource(field(3, field(3, bytes.Repeat(field(5, nil), 10*maxItems))))},
		{"values of metadata", "more than 500000", withMetadata(field(6, bytes.Repeat(field(1, nil), 10*maxItems)))},
		{"levels", "140 levels", resource(nested(10 * maxLevels))},
		{"levels of metadata", "140 levels", withMetadata(deepList)},
		{"bytes of a resource", "at most 12582912", resource(field(2, make([]byte, maxResourceBytes)))},
		{"nonce", "at most 4096", field(nonceField, make([]byte, 10*maxLabelBytes))},
		{"type", "has the type", field(resourcesField, field(typeField, []byte("example.com/Other")))},
	} {
		var before, after runtime.MemStats
		runtime.ReadMemStats(&before)
		_, err := parse(c.message)
		runtime.ReadMemStats(&after)
		allocated := after.TotalAlloc - before.TotalAlloc
		if err == nil || !strings.Contains(err.Error(), c.want) || allocated > 16<<20 {
			t.Errorf("%s: got %v after allocating %d bytes; want %q", c.name, err, allocated, c.want)
		}
	}
}

func TestSnapshotsThatTheServiceAccepts(t *testing.T) {
	odd := perUser(config.RateLimitUnit_DAY)
	odd.Metadata = &structpb.Struct{Fields: map[string]*structpb.Value{"none": {}, "infinite": structpb.NewNumberValue(math.Inf(1))}}
	var routes []*config.RateLimitDescriptor
	for i := range 16_000 { // just under the 4 MiB that the service takes by default, and more than that as JSON
		name := fmt.Sprintf("httproute/%0100d", i)
		routes = append(routes, &config.RateLimitDescriptor{Key: name, Value: name, Descriptors: []*config.RateLimitDescriptor{perUser(config.RateLimitUnit_DAY)}})
	}
	for name, encoded := range map[string][]byte{
		"no descriptors":          domain(),
		"odd metadata":            domain(odd),
		"a limit of 0":            domain(&config.RateLimitDescriptor{Key: "k", RateLimit: &config.RateLimitPolicy{Unit: config.RateLimitUnit_WEEK}}),
		"unlimited, unknown unit": domain(&config.RateLimitDescriptor{Key: "k", RateLimit: &config.RateLimitPolicy{Unlimited: true, Unit: 99}}),
		"control characters":      domain(&config.RateLimitDescriptor{Key: "k", Value: "\x00\r\n\x7f\u0085\ufeff"}),
		"a newer field":           append(domain(), field(99, []byte("x"))...),
		"all levels":              nested(maxLevels),
		"many routes":             domain(routes...),
	} {
		set, err := parse(resource(encoded))
		if err != nil || set.Domain("web") == nil {
			t.Errorf("%s: %.300v", name, err)
		}
	}
}

func FuzzResponse(f *testing.F) {
	f.Add(resource(nested(3)))
	f.Fuzz(func(t *testing.T, message []byte) {
		var want discovery.DiscoveryResponse
		_, _ = parse(message) // must not panic
		if proto.Unmarshal(message, &want) != nil || len(message) > maxLabelBytes {
			return
		}
		var got response
		err := got.split(message)
		if err != nil || got.version != want.VersionInfo || got.nonce != want.Nonce || len(got.resources) != len(want.Resources) {
			t.Errorf("got %+v, %v; want %v", got, err, &want)
		}
	})
}

// script is a server that answers each request with its next domain, always as version 1.
type script struct {
	discovery.UnimplementedAggregatedDiscoveryServiceServer
	domains [][]byte
}

func (s *script) StreamAggregatedResources(stream discovery.AggregatedDiscoveryService_StreamAggregatedResourcesServer) error {
	for i := 0; ; i++ {
		if _, err := stream.Recv(); err != nil {
			return err
		}
		if i < len(s.domains) {
			_ = stream.Send(&discovery.DiscoveryResponse{VersionInfo: "1", Resources: []*anypb.Any{{TypeUrl: typeURL, Value: s.domains[i]}}})
		}
	}
}

// outcomes runs a client against a script, and returns what Apply has heard of each domain.
func outcomes(t *testing.T, c *Client, domains ...[]byte) (all []error) {
	l, err := net.Listen("tcp", "127.0.0.1:0")
	if err != nil {
		t.Fatal(err)
	}
	server := grpc.NewServer()
	discovery.RegisterAggregatedDiscoveryServiceServer(server, &script{domains: domains})
	var serving sync.WaitGroup
	serving.Go(func() { _ = server.Serve(l) })
	defer serving.Wait()
	defer server.Stop()

	ctx, cancel := context.WithTimeout(t.Context(), time.Minute)
	defer cancel()
	c.Server, c.Logger = l.Addr().String(), slog.New(slog.DiscardHandler)
	c.Apply = func(_ string, _ *rules.Set, err error) error {
		all = append(all, err)
		if len(all) == len(domains) {
			cancel()
		}
		return err
	}
	c.Run(ctx)
	return all
}

func TestRefusedVersionComesAgainRepaired(t *testing.T) {
	got := outcomes(t, new(Client), domain(perUser(config.RateLimitUnit_UNKNOWN)), domain(perUser(config.RateLimitUnit_DAY)))
	if len(got) != 2 || got[0] == nil || got[1] != nil {
		t.Errorf("got %v; want a refusal, then none", got)
	}
}

func TestMaxMessage(t *testing.T) {
	got := outcomes(t, &Client{MaxMessage: 100}, nested(100))
	if !strings.Contains(fmt.Sprint(got), "more than 100 bytes") {
		t.Error(got)
	}
}
