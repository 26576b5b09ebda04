package spoefront

import "testing"

func TestPreflightsCountOnlyTowardTheBackstop(t *testing.T) {
	_, address := serve(t, Config{Checker: oneAnHour()})
	h := connect(t, address)
	allowed := 0
	for range 12 {
		v := h.ask("192.0.2.1", "/", "method=OPTIONS", "origin: https://app.example", "access-control-request-method: GET")
		if v["status"] == "200" {
			allowed++
		}
	}
	if v := h.ask("192.0.2.1", "/"); allowed != 10 || v["status"] != "200" {
		t.Errorf("allowed %d preflights, want 10; the next request got %v", allowed, v)
	}
}
