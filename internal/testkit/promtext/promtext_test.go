package promtext

import (
	"strings"
	"testing"
)

func TestSums(t *testing.T) {
	const page = `# HELP ringlimit_checks_total Checks by rule
ringlimit_checks_total{rule="default/a",source="lease",verdict="allowed"} 1e+06
ringlimit_checks_total{rule="default/b",source="lease",verdict="allowed"} 20
ringlimit_checks_total{rule="default/a",source="owner",verdict="denied"} 3
ringlimit_other_total{source="lease"} 400
`
	metrics, err := Parse(strings.NewReader(page))
	if err != nil {
		t.Fatal(err)
	}
	checks := metrics.Named("ringlimit_checks_total")
	leased, all := checks.With("source", "lease").Sum(), checks.Sum()
	if leased != 1_000_020 || all != 1_000_023 {
		t.Errorf("%d of %d", leased, all)
	}
}
