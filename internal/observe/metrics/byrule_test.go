package metrics

import (
	"testing"

	"github.com/ringlimit/ringlimit/internal/status"
	"github.com/ringlimit/ringlimit/limit"
)

func TestWhatLeasesAdmitIsPartOfAllowed(t *testing.T) {
	c, r := newChecks(true), named(t, "all")
	for _, source := range []limit.Source{limit.SourceOwner, limit.SourceLease, limit.SourceLease, limit.SourceFallback} {
		c.Decided(&limit.Verdict{Allowed: true, Rule: r.Public(), Source: source}, 0)
	}
	if got, want := c.Totals()[r.FullName()], (status.Counts{Allowed: 4, Leased: 2, Fallback: 1}); got != want {
		t.Errorf("got %+v, want %+v", got, want)
	}
}
