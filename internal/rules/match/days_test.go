package match_test

import (
	"strings"
	"testing"
)

// Earlier releases store hours, so days and weeks must not reach the disk or other nodes.
func TestDaysAreStoredAsHours(t *testing.T) {
	const text = `
tiers:
  default: [{name: a, algorithm: fixed_window, limit: 5, window: 7d, block_for: 2w}]
clients:
  acme: {overrides: {a: {window: 30 D}}}
domains:
  web:
    descriptors:
      - {key: user, rate_limit: {requests_per_unit: 5, window: 2w}}
      - {key: job, rate_limit: {requests_per_unit: 5, algorithm: concurrency, longest: 1d}}
`
	inHours := strings.NewReplacer("7d", "168h", "2w", "336h", "30 D", "720h", "1d", "24h").Replace(text)
	got, want := string(parse(t, text).LimitsJSON()), string(parse(t, inHours).LimitsJSON())
	if got != want {
		t.Errorf("got  %s\nwant %s", got, want)
	}
}
