package limiter

import (
	"context"
	"log/slog"
	"net/http"
	"strings"
	"testing"
	"time"

	"github.com/ringlimit/ringlimit/internal/front/grpcfront"
	"github.com/ringlimit/ringlimit/internal/node"
	"github.com/ringlimit/ringlimit/internal/rules"
	"github.com/ringlimit/ringlimit/internal/rulestore/live"
	"github.com/ringlimit/ringlimit/internal/status"
	"github.com/ringlimit/ringlimit/limit"
)

func TestBansHideOnlyCredentials(t *testing.T) {
	for name, c := range map[string]struct {
		declare  func(rl *Limiter)
		readable bool
	}{
		"user names":          {func(rl *Limiter) { rl.Policy("api", 5, time.Hour) }, true},
		"a header with users": {func(rl *Limiter) { rl.Policy("api", 5, time.Hour, ByHeader("X-Auth-User")) }, true},
		"a header with keys":  {func(rl *Limiter) { rl.Policy("api", 5, time.Hour, ByHeader("X-API-Key")) }, false},
		"the cluster's rules": {func(rl *Limiter) { rl.Rules() }, false},
	} {
		t.Run(name, func(t *testing.T) {
			rl := mustOpen(t)
			c.declare(rl)
			n := rl.embedded.node
			_, err := n.PutListEntry(rules.EntityName{Kind: rules.BlockedEntity, Name: "client=mallory"}, []byte("{}"), live.Precondition{})
			if shown := string(n.LimitsJSON()); err != nil || strings.Contains(shown, "mallory") != c.readable {
				t.Errorf("the rules are %s, %v", shown, err)
			}
		})
	}
}

func TestServersShowAUserNameUnlessTheyHashNames(t *testing.T) {
	for name, c := range map[string]struct {
		names    rules.Names
		header   string
		readable bool
	}{
		"a user name":               {rules.PlainNames, "X-Auth-User", true},
		"an API key":                {rules.PlainNames, "X-API-Key", false},
		"a user name, hashed names": {rules.HashedNames, "X-Auth-User", false},
		"an API key, hashed names":  {rules.HashedNames, "X-API-Key", false},
	} {
		t.Run(name, func(t *testing.T) {
			server := nodeWithNames(t, c.names)
			rl := mustOpen(t, startServer(t, grpcfront.Config{Checker: server})...)
			policy := rl.Policy("api", 3, time.Hour, ByHeader(c.header))
			expect(t, "the status", send(policy.Handler(ok()), "/", c.header, "mallory").Code, http.StatusOK)

			counter := onlyCounterOf(t, server)
			expect(t, "the client "+counter.Client+" is readable", counter.Client == "mallory", c.readable)
			expect(t, "the client "+counter.Client+" is a hash", strings.HasPrefix(counter.Client, "~"), !c.readable)

			// A caller that sends only Secret has the same counter.
			v, err := server.Check(t.Context(), limit.Request{Key: "mallory", Secret: true, Limit: &policy.limit})
			expect(t, "the error", err, nil)
			expect(t, "what remains", v.Remaining, 1)
		})
	}
}

func nodeWithNames(t *testing.T, names rules.Names) *node.Node {
	n, err := node.Start(t.Context(), node.Config{Name: "a", NoPorts: true, Names: names, Secret: []byte(secret), Logger: slog.New(slog.DiscardHandler)})
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() { n.Leave(context.Background()) })
	return n
}

func onlyCounterOf(t *testing.T, n *node.Node) status.Counter {
	t.Helper()
	var all []status.Counter
	err := n.AllUsage(t.Context(), status.CounterFilter{}, func(counters []status.Counter, _ float64) error {
		all = append(all, counters...)
		return nil
	})
	if err != nil || len(all) != 1 {
		t.Fatalf("the counters are %+v, %v", all, err)
	}
	return all[0]
}
