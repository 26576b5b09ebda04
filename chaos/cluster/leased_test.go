package cluster

import "testing"

func TestChecks(t *testing.T) {
	const metrics = `# HELP ringlimit_checks_total Checks by rule
ringlimit_checks_total{rule="default/a",source="lease",verdict="allowed"} 1e+06
ringlimit_checks_total{rule="default/b",source="lease",verdict="allowed"} 20
ringlimit_checks_total{rule="default/a",source="owner",verdict="denied"} 3
ringlimit_other_total{source="lease"} 400
`
	if leased, all := checks(metrics, `source="lease"`), checks(metrics, ""); leased != 1_000_020 || all != 1_000_023 {
		t.Errorf("%d of %d", leased, all)
	}
}
