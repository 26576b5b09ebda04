package transfer

import "testing"

// Each of two holders lacks the other's usage, so an owner that acquires from both must not redirect checks to either.
func TestNoRedirectToOneOfTwoHolders(t *testing.T) {
	r := &round{sources: []source{{node: "a", step: queued, status: Held}, {node: "b", step: queued, status: Copied}}}
	if to := r.deciding(); to != "a" {
		t.Errorf("with one holder, checks go to %q", to)
	}
	for _, other := range []step{queued, pulling, done} {
		r.sources[1] = source{node: "b", step: other, status: Held}
		if to := r.deciding(); to != "" {
			t.Errorf("with a second holder at step %d, checks go to %q", other, to)
		}
	}
}
