package spoefront

import "testing"

func TestPreflightsUseNoQuota(t *testing.T) {
	_, address := serve(t, Config{Checker: oneAnHour()})
	h := connect(t, address)
	allowed := 0
	for range 12 {
		v := h.ask("192.0.2.1", "/", "method=OPTIONS", "origin: https://app.example", "access-control-request-method: GET")
		if v["status"] == "200" {
			allowed++
		}
	}
	if v := h.ask("192.0.2.1", "/"); allowed != 12 || v["status"] != "200" {
		t.Errorf("allowed %d preflights, want 12; the next request got %v", allowed, v)
	}
}

func TestARequestWithABodyIsNotAPreflight(t *testing.T) {
	for header, want := range map[string]string{"content-length: 0": "200", "content-length: 5": "429", "transfer-encoding: chunked": "429"} {
		_, address := serve(t, Config{Checker: oneAnHour()})
		h := connect(t, address)
		h.ask("192.0.2.1", "/")
		v := h.ask("192.0.2.1", "/", "method=OPTIONS", "origin: https://app.example", "access-control-request-method: GET", header)
		if v["status"] != want {
			t.Errorf("%s: got %v, want %s", header, v, want)
		}
	}
}
