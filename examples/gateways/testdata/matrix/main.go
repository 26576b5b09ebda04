// The Go service of TestMatrix. Its arguments are a rule file and its address. The query of each request names a way of
// counting, the node's host, and how to identify the client.
package main

import (
	"bytes"
	"context"
	"encoding/json"
	"log"
	"net/http"
	"net/netip"
	"os"
	"strconv"
	"strings"
	"sync"
	"time"

	"google.golang.org/grpc"
	"google.golang.org/grpc/credentials/insecure"

	ringlimitv1 "github.com/ringlimit/ringlimit/api/ringlimit/v1"
	"github.com/ringlimit/ringlimit/front/httpfront"
	"github.com/ringlimit/ringlimit/limiter"
)

const limited = 5

type setup struct{ way, node, by string }

type service struct {
	rules string

	mu       sync.Mutex
	handlers map[setup]http.Handler
	limiters map[string]*limiter.Limiter // by node
}

func main() {
	s := &service{rules: os.Args[1], handlers: map[setup]http.Handler{}, limiters: map[string]*limiter.Limiter{}}
	log.Fatal(http.ListenAndServe(os.Args[2], s))
}

func (s *service) ServeHTTP(w http.ResponseWriter, r *http.Request) {
	query := r.URL.Query()
	wanted := setup{query.Get("way"), query.Get("node"), query.Get("by")}
	s.mu.Lock()
	defer s.mu.Unlock()
	if s.handlers[wanted] == nil {
		s.handlers[wanted] = s.newHandler(wanted)
	}
	s.handlers[wanted].ServeHTTP(w, r)
}

func (s *service) newHandler(c setup) http.Handler {
	hello := http.HandlerFunc(func(http.ResponseWriter, *http.Request) {})
	policy := func(options ...limiter.Option) *limiter.Policy {
		return s.limiter(c).Policy("by-"+c.by, limited, time.Hour, options...)
	}
	switch c.way {
	case "http-api":
		return c.direct(c.checkByHTTP)
	case "grpc-api":
		conn := must(grpc.NewClient(c.node+":7701", grpc.WithTransportCredentials(insecure.NewCredentials())))
		return c.direct(func(ctx context.Context, key string) bool {
			return must(ringlimitv1.NewRateLimiterClient(conn).Check(ctx, &ringlimitv1.CheckRequest{Key: key})).GetAllowed()
		})
	case "servers-rules", "embedded-rules":
		config := s.limiter(c).Rules()
		if c.prefix() != 0 {
			config.Identity = must(httpfront.NewIdentity(httpfront.IdentityConfig{IPv6Prefix: c.prefix()}))
		}
		return httpfront.Middleware(config)(hello)
	case "servers-policy", "embedded-policy":
		if c.by == "default" || c.by == "64" {
			return policy().Handler(hello)
		}
		return policy(limiter.By(c.key)).Handler(hello)
	case "embedded-by-header":
		if c.by == "56" {
			return policy(limiter.By(c.key)).Handler(hello)
		}
		return policy(limiter.ByHeader("X-API-Key")).Handler(hello)
	case "servers-allow", "embedded-allow":
		p := policy()
		return c.direct(func(ctx context.Context, key string) bool { return must(p.Allow(ctx, key)).Allowed })
	}
	return http.NotFoundHandler()
}

func (s *service) limiter(c setup) *limiter.Limiter {
	if s.limiters[c.node] != nil {
		return s.limiters[c.node]
	}
	ctx := context.Background()
	if strings.HasPrefix(c.way, "servers-") {
		s.limiters[c.node] = must(limiter.Open(ctx, limiter.Setting("servers", c.node), limiter.Namespace("shop")))
		return s.limiters[c.node]
	}
	rl := must(limiter.Open(ctx, limiter.Setting("rules", s.rules)))
	if err := rl.ServeAdmin(c.node + ":7704"); err != nil {
		log.Fatal(err)
	}
	s.limiters[c.node] = rl
	return rl
}

// prefix returns the size of an IPv6 client's network, or 0 for the default.
func (c setup) prefix() int {
	bits, _ := strconv.Atoi(c.by)
	return bits
}

// key returns the key as an application would choose it: the name, the network, or the address as it has arrived.
func (c setup) key(r *http.Request) string {
	address := r.Header.Get("X-Forwarded-For")
	switch c.by {
	case "name":
		return r.URL.Query().Get("name")
	case "default":
		return address
	}
	return netip.PrefixFrom(netip.MustParseAddr(address), c.prefix()).Masked().String()
}

func (c setup) direct(isAllowed func(ctx context.Context, key string) bool) http.Handler {
	return http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		if !isAllowed(r.Context(), c.key(r)) {
			w.WriteHeader(http.StatusTooManyRequests)
		}
	})
}

func (c setup) checkByHTTP(_ context.Context, key string) bool {
	body := must(json.Marshal(map[string]string{"key": key}))
	response := must(http.Post("http://"+c.node+":7700/v1/check", "application/json", bytes.NewReader(body)))
	defer response.Body.Close()
	var decision struct{ Allowed bool }
	if err := json.NewDecoder(response.Body).Decode(&decision); err != nil {
		panic(err)
	}
	return decision.Allowed
}

func must[T any](value T, err error) T {
	if err != nil {
		panic(err)
	}
	return value
}
