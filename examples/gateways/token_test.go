package gateways

import (
	"net/http"
	"testing"
)

// refusesToken is the response of a node that has other tokens.
func refusesToken(w http.ResponseWriter, r *http.Request) {
	if r.URL.Path != "/readyz" {
		w.Header().Set("Content-Type", "application/problem+json")
		w.WriteHeader(http.StatusUnauthorized)
	}
}

func TestAnotherNodeMayAcceptTheToken(t *testing.T) {
	t.Parallel()
	eachAskingByHTTP(t, func(t *testing.T, g *gateway) {
		s := g.stage(t, newLand(t), closed)
		s.settles(t)
		s.nodes[0].does(refusesToken)
		if g.name != "caddy" && g.name != "envoy" { // these do not retry after such an answer
			s.settles(t)
		}
		s.nodes[1].does(refusesToken)
		s.nodes[2].does(refusesToken)
		if a := s.client.get(t, s.url); a.status != 503 {
			t.Errorf("all nodes refuse the token: %v, want 503", a)
		}
	})
}
