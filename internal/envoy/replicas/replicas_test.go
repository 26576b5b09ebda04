package replicas

import "testing"

func TestWorkload(t *testing.T) {
	for pod, want := range map[string]string{
		"envoy-ratelimit-7d9c6b5f4d-x2x9z": "envoy-ratelimit",
		"ratelimit-internal-x2x9z":         "ratelimit-internal",
		"ratelimit-2-5b8f9c7d4-24567":      "ratelimit-2",
		"edge-ratelimit-12":                "edge-ratelimit",
		"rate-limit":                       "rate-limit",
	} {
		if got := Workload(pod); got != want {
			t.Errorf("%s: %s", pod, got)
		}
	}
}
