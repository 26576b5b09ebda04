//go:build !race

package node

import (
	"context"
	"testing"

	"github.com/ringlimit/ringlimit/internal/rules"
	"github.com/ringlimit/ringlimit/limit"
)

// The race detector makes pools forget, and so a check allocate.
func TestCheckOfOwnCounterAllocatesNothing(t *testing.T) {
	set, err := rules.Parse("rules.yaml", []byte(`tiers: {default: [{name: all, algorithm: token_bucket, limit: 1000000, window: 1s}]}`))
	if err != nil {
		t.Fatal(err)
	}
	n, err := Start(t.Context(), Config{Name: "n", Rules: set, Peer: "127.0.0.1:0", Gossip: "127.0.0.1:0"})
	if err != nil {
		t.Fatal(err)
	}
	defer func() { _ = n.Leave(context.Background()) }()
	req := limit.Request{Key: "cust_42", Route: "POST /v1/charges"}
	if a := testing.AllocsPerRun(1000, func() { _, _ = n.Check(t.Context(), req) }); a != 0 {
		t.Errorf("%v allocations, want 0", a)
	}
}
