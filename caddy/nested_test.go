package caddylimit

import "testing"

func TestALaterDirectivesDenialIsRefunded(t *testing.T) {
	for _, refusal := range []string{"respond", "error"} {
		s := newSite(t)
		global := s.embedded(1, "")
		s.write("rules.yaml", `tiers:
  default:
    - {name: quota, algorithm: sliding_window_log, limit: 2, window: 1h}
    - {name: tokens, algorithm: sliding_window_log, limit: 200, window: 1h, estimate: 100}
  closed: [{name: closed, algorithm: fixed_window, limit: 0, window: 1h}]`)
		s.mustLoad(global, "route {\nringlimit\nringlimit /closed {\ntier closed\nrefusal "+refusal+"\n}\n}")
		for range 3 {
			s.expect(429, "/closed", "X-API-Key", refusal)
		}
		s.expect(200, "/", "X-API-Key", refusal)
		s.expect(200, "/", "X-API-Key", refusal)
		s.expect(429, "/", "X-API-Key", refusal)
	}
}

func TestTheHeadersListTheLimitsOfAllDirectives(t *testing.T) {
	s := newSite(t)
	s.mustLoad(s.embedded(5, ""), "route {\nringlimit\nringlimit {\ntier gold\n}\n}")
	header := s.post("/", nil, 200, "ok", "5")
	got := header.Get("RateLimit-Policy")
	if got != `"all";q=5;w=3600, "gold";q=1000;w=3600` {
		t.Errorf("RateLimit-Policy is %s", got)
	}
}
