package remote

import (
	"context"
	"errors"
	"log/slog"
	"net"
	"strconv"
	"strings"
	"sync"
	"testing"
	"time"

	"google.golang.org/grpc/test/bufconn"

	"github.com/ringlimit/ringlimit/client"
	"github.com/ringlimit/ringlimit/internal/front/access"
	"github.com/ringlimit/ringlimit/internal/front/fronttest"
	"github.com/ringlimit/ringlimit/internal/front/grpcfront"
	"github.com/ringlimit/ringlimit/internal/observe/metrics"
	"github.com/ringlimit/ringlimit/internal/testkit/bubble"
	"github.com/ringlimit/ringlimit/limit"
)

// A behavior is what a server does with a new instance.
type behavior string

const (
	accepts       behavior = "accepts"
	rejectsToken  behavior = "rejects the token"
	rejectsLimits behavior = "rejects the limits"
	joins         behavior = "takes no streams"
	hangs         behavior = "answers no check"
	unreachable   behavior = "drops packets"
	down          behavior = "is down"
)

func (b behavior) Check(context.Context, limit.Request) (limit.Verdict, error) {
	switch b {
	case rejectsLimits:
		return limit.Verdict{}, &limit.InputError{Field: "limit", Problem: "is not accepted"}
	case hangs:
		time.Sleep(time.Minute)
	}
	return limit.Verdict{Allowed: true}, nil
}

func (b behavior) Refund(context.Context, limit.Request) (limit.Verdict, error) {
	return limit.Verdict{}, errors.ErrUnsupported
}

// probedServers are servers whose behavior can change.
type probedServers struct {
	mu      sync.Mutex
	servers []probedServer
}

type probedServer struct {
	behavior behavior
	listener *bufconn.Listener
	server   *grpcfront.Server
}

// set replaces all servers.
func (s *probedServers) set(behaviors ...behavior) {
	var servers []probedServer
	for _, b := range behaviors {
		cfg := grpcfront.Config{Checker: fronttest.Node(b)}
		switch b {
		case rejectsToken:
			tokens, _ := access.ParseTokens([]byte("another-token-0123456789"))
			cfg.Access = access.NewGate(access.Ignored, tokens)
		case joins:
			cfg.Ready = func() error { return errors.New("joining") }
		}
		next := probedServer{behavior: b, listener: bufconn.Listen(1 << 20), server: grpcfront.New(cfg)}
		go next.server.Serve(next.listener)
		servers = append(servers, next)
	}
	s.mu.Lock()
	previous := s.servers
	s.servers = servers
	s.mu.Unlock()
	for _, old := range previous {
		old.server.Stop(context.Background())
	}
}

func (s *probedServers) dial(ctx context.Context, address string) (net.Conn, error) {
	i, _ := strconv.Atoi(address)
	s.mu.Lock()
	target := probedServer{behavior: down}
	if i < len(s.servers) { // gRPC may still dial after the test has closed the client
		target = s.servers[i]
	}
	s.mu.Unlock()
	switch target.behavior {
	case down:
		return nil, errors.New("connection refused")
	case unreachable:
		<-ctx.Done()
		return nil, ctx.Err()
	}
	return target.listener.DialContext(ctx)
}

func startProbed(t *testing.T, behaviors ...behavior) (*probedServers, *Checker) {
	servers := new(probedServers)
	servers.set(behaviors...)
	cfg := client.Config{Dial: servers.dial, Token: "the-token-0123456789"}
	for i := range behaviors {
		cfg.Addresses = append(cfg.Addresses, "passthrough:///"+strconv.Itoa(i))
	}
	checker, err := New(Config{Client: cfg, Metrics: metrics.NewRemote(), Log: slog.New(slog.DiscardHandler)})
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() {
		checker.Close()
		servers.set()
	})
	return servers, checker
}

var declaredLimit = &limit.CallerLimit{Name: "ip", Limit: 5, Window: time.Hour}

func TestLawOnlyAnAcceptanceOutweighsARejection(t *testing.T) {
	all := []behavior{accepts, rejectsToken, rejectsLimits, joins, hangs, unreachable, down}
	for _, first := range all {
		for _, second := range all {
			bubble.Test(t, func(t *testing.T) {
				has := func(b behavior) bool { return first == b || second == b }
				tokenAccepted := has(accepts) || has(rejectsLimits) || has(hangs)
				wantRefusal := has(rejectsToken) && !tokenAccepted || has(rejectsLimits) && !has(accepts)
				_, checker := startProbed(t, first, second)
				for range 3 {
					began := time.Now()
					err := checker.Refusal(t.Context(), declaredLimit)
					if (err != nil) != wantRefusal || time.Since(began) > refusalWait {
						t.Fatalf("one server %s, and the other %s: %v after %v", first, second, err, time.Since(began))
					}
				}
			})
		}
	}
}

func TestARejectionOutlastsItsServer(t *testing.T) {
	for rejecting, reason := range map[behavior]string{rejectsToken: "token_file", rejectsLimits: "is not accepted"} {
		bubble.Test(t, func(t *testing.T) {
			servers, checker := startProbed(t, rejecting)
			for _, next := range []behavior{down, accepts} {
				err := checker.Refusal(t.Context(), declaredLimit)
				if err == nil || !strings.Contains(err.Error(), reason) {
					t.Errorf("a server %s; before its successor %s: %v", rejecting, next, err)
				}
				servers.set(next)
				time.Sleep(5 * time.Second)
			}
			if err := checker.Refusal(t.Context(), declaredLimit); err != nil {
				t.Errorf("a server %s, but its successor accepts: %v", rejecting, err)
			}
		})
	}
}

func TestARealServerAcceptsTheProbeOfEveryKindOfLimit(t *testing.T) {
	bubble.Test(t, func(t *testing.T) {
		f := newFixture(t, nil)
		for _, declared := range []*limit.CallerLimit{
			nil,
			declaredLimit,
			{Name: "closed", Limit: 0, Window: time.Hour},
			{Name: "jobs", Algorithm: limit.Concurrency, Limit: 2},
			{Name: "queue", Algorithm: limit.LeakyBucket, Limit: 2, Window: time.Second},
			{Name: "tokens", Limit: 1000, Window: time.Minute, Estimate: 100},
			{Name: "quota", Limit: 1000, Calendar: limit.CalendarMonth, Timezone: "Europe/Berlin"},
			{Name: "trial", Limit: 5, Window: time.Hour, Shadow: true},
		} {
			asked := f.asked.Load()
			err := f.Refusal(t.Context(), declared)
			if err != nil || f.asked.Load() != asked+1 {
				t.Errorf("%+v: %v after %d checks", declared, err, f.asked.Load()-asked)
			}
		}
	})
}

func TestARefusedTokenIsNotAnOutage(t *testing.T) {
	for _, test := range []struct {
		servers   []behavior
		onFailure limit.OnFailure
		limit     *limit.CallerLimit
		want      int // of 10 requests
	}{
		{servers: []behavior{down, down}, want: 10},
		{servers: []behavior{rejectsToken}, want: 0},
		{servers: []behavior{down, rejectsToken}, want: 0},
		{servers: []behavior{unreachable, rejectsToken}, want: 0},
		{servers: []behavior{unreachable, unreachable}, want: 10},
		{servers: []behavior{rejectsToken, accepts}, want: 10},
		{servers: []behavior{rejectsToken}, onFailure: limit.FailAllow, want: 10},
		{servers: []behavior{rejectsToken}, limit: declaredLimit, want: 5},
		{servers: []behavior{rejectsToken}, limit: &limit.CallerLimit{Name: "trial", Limit: 5, Window: time.Hour, Shadow: true}, want: 10},
	} {
		bubble.Test(t, func(t *testing.T) {
			_, checker := startProbed(t, test.servers...)
			checker.cfg.OnFailure = test.onFailure
			allowed := 0
			for range 10 {
				v, err := checker.Check(t.Context(), limit.Request{Key: "ann", Limit: test.limit})
				if err == nil && v.Allowed {
					allowed++
				}
				time.Sleep(3 * time.Second) // the client reconnects meanwhile
			}
			if allowed != test.want {
				t.Errorf("%+v: %d requests were allowed", test, allowed)
			}
		})
	}
}
