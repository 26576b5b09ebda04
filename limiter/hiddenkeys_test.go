package limiter

import (
	"strings"
	"testing"
	"time"

	"github.com/ringlimit/ringlimit/internal/rules"
	"github.com/ringlimit/ringlimit/internal/rules/live"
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
