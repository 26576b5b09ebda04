package waiters

import (
	"math"
	"strings"
	"testing"
)

// A ticket has one spelling, and none makes a rank overflow.
func FuzzTicket(f *testing.F) {
	valid := ticket{id: 7, since: now, notBefore: now + 1}.String()
	for _, text := range []string{
		valid, "", valid[1:], valid + "A", valid[:10] + "\n" + valid[11:], strings.Repeat("_", len(valid)),
		ticket{id: 1, since: -1}.String(), ticket{id: 1, notBefore: math.MaxInt64}.String(), ticket{}.String(),
	} {
		f.Add(text)
	}
	f.Fuzz(func(t *testing.T, text string) {
		parsed, err := parseTicket(text)
		if err != nil && text != valid {
			return
		}
		isInRange := min(parsed.since, parsed.notBefore) >= 0 && max(parsed.since, parsed.notBefore) <= latestTicketTime
		if parsed.String() != text || parsed.id == 0 || !isInRange {
			t.Errorf("%q is read as %+v, %v", text, parsed, err)
		}
	})
}
