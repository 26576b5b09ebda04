package ringlimit

import (
	"context"
	"slices"
	"testing"

	"github.com/ringlimit/ringlimit/rules"
)

func TestConfigureRulesReportsItsChanges(t *testing.T) {
	perHour := func(n int64) *rules.Set { return rules.MustNew(rules.Tier("free", rules.PerHour("all", n))) }
	n, err := Start(t.Context(), Config{Name: "a", Peer: "127.0.0.1:0", Gossip: "127.0.0.1:0", Rules: perHour(1)})
	if err != nil {
		t.Fatal(err)
	}
	defer n.Leave(context.Background())
	want := []rules.Change{
		{Kind: "tier", Name: "free", Rule: "all", Field: "limit", From: "1", To: "2"},
		{Kind: "tier", Name: "free", Rule: "all", Field: "burst", From: "1", To: "2"},
	}
	if made, err := n.ConfigureRules(perHour(2)); err != nil || !slices.Equal(made, want) {
		t.Errorf("got %v, %v; want %v", made, err, want)
	}
}
