package compat

import (
	"context"
	"testing"
	"time"

	"github.com/ringlimit/ringlimit"
	"github.com/ringlimit/ringlimit/limiter"
)

// reference/go.md lets limiter.New count through a node. Package limiter looks for the node's methods at run time, so
// a program still compiles if one is gone.
func TestPolicyThroughOwnNode(t *testing.T) {
	ctx, cancel := context.WithTimeout(t.Context(), 30*time.Second)
	defer cancel()
	node, err := ringlimit.Start(ctx, ringlimit.Config{Name: "app-1", Peer: "127.0.0.1:0", Gossip: "127.0.0.1:0"})
	if err != nil {
		t.Fatal(err)
	}
	defer node.Leave(ctx)
	rl := limiter.New(node)

	sms := rl.Policy("sms", 1, time.Hour)
	expect := func(allowed bool) {
		t.Helper()
		if verdict, err := sms.Allow(ctx, "alice"); err != nil || verdict.Allowed != allowed {
			t.Fatalf("got %v and %v, want %v", verdict.Allowed, err, allowed)
		}
	}
	expect(true)
	expect(false)
	if err := sms.Reset(ctx, "alice"); err != nil {
		t.Fatal(err)
	}
	expect(true)

	hold, err := rl.Policy("slots", 1, limiter.AtOnce).Acquire(ctx, "alice")
	if err != nil || hold == nil {
		t.Fatalf("Acquire returns %v and %v", hold, err)
	}
	hold.Settle(0)
}
