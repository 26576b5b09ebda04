package sim

import "testing"

// The owner of a limit of 5 is paused, and a client asks each of the two other nodes three times.
func TestFallbackWhileTheOwnerIsPaused(t *testing.T) {
	for _, tt := range []struct {
		name       string
		used, want int
	}{
		{"the replica allows an unused limit", 0, 5},
		{"the replica allows what remains", 3, 2},
		{"a used-up limit stays used up", 5, 0},
	} {
		t.Run(tt.name, func(t *testing.T) {
			s := newTranscript("alice")
			holder := s.holder()
			s.check(string(holder.id), tt.used)
			holder.paused = true
			for _, n := range s.w.nodes {
				if n != holder {
					s.check(string(n.id), 3)
				}
			}
			if got := len(s.key.byFallback); got != tt.want {
				t.Errorf("on_failure allowed %d requests, want %d", got, tt.want)
			}
		})
	}
}

// The oracle counts what on_failure allows, and bounds the total.
func TestOracleBoundsTheTotal(t *testing.T) {
	for _, tt := range []struct {
		byFallback int
		percent    float64
		broken     bool
	}{
		{0, 0, false},
		{5, 100, false},
		{6, 120, true},
	} {
		s := newTranscript("alice")
		s.key.new = s.key.old
		s.check("n1", 5)
		for range tt.byFallback {
			s.key.byFallback = append(s.key.byFallback, s.w.now+start)
		}
		s.w.verdict()
		r := s.w.result()
		if r.Excess != 0 || r.Total != tt.percent || (len(r.Broken) > 0) != tt.broken {
			t.Errorf("%d allowed by on_failure: excess %v %%, total %v %%, broken: %q", tt.byFallback, r.Excess, r.Total, r.Broken)
		}
	}
}
