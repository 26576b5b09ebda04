package live

import (
	"time"

	"github.com/ringlimit/ringlimit/internal/rules"
)

// withoutEndedOverrides returns the rules that apply now. It reads the clock only if it matters.
func withoutEndedOverrides(set *rules.Set) *rules.Set {
	if set.HasTemporaryOverrides() {
		return set.At(time.Now())
	}
	return set
}

// endOverrides makes later changes start from rules without the overrides that have ended. So the changes are not
// checked against those overrides, and checks stop reading the clock once the last one has ended.
func (s *Store) endOverrides(now time.Time) {
	s.mu.Lock()
	defer s.mu.Unlock()
	s.setRules(s.Rules().At(now))
}
