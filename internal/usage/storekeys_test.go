package usage_test

import (
	"slices"
	"strings"
	"testing"

	"github.com/ringlimit/ringlimit/internal/status"
	"github.com/ringlimit/ringlimit/limit"
)

func TestASearchFindsTheKeysOfStores(t *testing.T) {
	for _, names := range allNames {
		w := newWorld(t, names, everySetup+"clients: {carl: {tier: paid}}")
		for _, name := range []string{"rl:ann", "rlflx:ann", "fastify-rate-limit-192.0.2.1", "rl:bob", "bob", "rl:carl", "rl:joanna"} {
			w.check(limit.Request{Key: name, Secret: true, Limit: sms(5)})
		}
		for name, want := range map[string][]status.Subject{
			"ann":       {key("rl:ann"), key("rlflx:ann")},
			"192.0.2.1": {key("fastify-rate-limit-192.0.2.1")},
			"bob":       {key("bob"), key("rl:bob")},
			"carl":      {key("carl"), key("rl:carl")},
			"anna":      {key("anna")},
		} {
			found := w.searchFor(name)
			if got := append([]status.Subject{found.Subject}, found.Also...); !slices.Equal(got, want) {
				t.Errorf("%v: a search for %s finds %v, want %v", names, name, got, want)
			}
		}
		if found := w.searchFor(strings.Repeat("k", limit.MaxKeyBytes)); found.Known {
			t.Errorf("%v: the longest key has %+v", names, found)
		}
		if report := w.reset(status.ResetRequest{Subject: key("ann")}); len(report.Cleared) > 0 {
			t.Errorf("%v: a reset of the key without its prefix has cleared %+v", names, report.Cleared)
		}
	}
}
