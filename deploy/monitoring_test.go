package deploy_test

import (
	"encoding/json"
	"fmt"
	"path/filepath"
	"regexp"
	"strings"
	"testing"
)

const alerts, grafana = chart + "/monitoring/alerts.yaml", chart + "/monitoring/grafana.json"

func TestAlerts(t *testing.T) {
	run(t, "promtool", "check", "rules", alerts)
	run(t, "promtool", "test", "rules", "alerts_test.yaml")
	for _, alert := range strings.Split(read(t, alerts), "- alert: ")[1:] {
		if name := strings.Fields(alert)[0]; !strings.Contains(alert, "runbook: ") || !strings.Contains(read(t, "alerts_test.yaml"), name) {
			t.Errorf("%s needs a runbook line and a test", name)
		}
	}
}

type panel struct {
	Title   string
	Targets []struct{ Expr string }
}

func readPanels(t *testing.T) []panel {
	var dashboard struct{ Panels []panel }
	if err := json.Unmarshal([]byte(read(t, grafana)), &dashboard); err != nil || len(dashboard.Panels) == 0 {
		t.Fatal("no panels: ", err)
	}
	return dashboard.Panels
}

func TestQueriesOfGrafanaAreValid(t *testing.T) {
	rules := "groups:\n- name: panels\n  rules:\n"
	for i, panel := range readPanels(t) {
		for k, target := range panel.Targets {
			rules += fmt.Sprintf("  - {record: panel_%d_%d, expr: %q}\n", i, k, strings.ReplaceAll(target.Expr, "$__rate_interval", "1m"))
		}
	}
	file := filepath.Join(t.TempDir(), "rules.yaml")
	write(t, file, rules)
	run(t, "promtool", "check", "rules", file)
}

// The cluster ringlimit serves the job shop, whose instances repeat denials. The job other is a second cluster.
const checksOfLimitsInCode = `
tests:
  - interval: 1m
    input_series:
      - {series: 'ringlimit_members{job="ringlimit"}', values: 1x5}
      - {series: 'ringlimit_members{job="other"}', values: 1x5}
      - {series: 'ringlimit_fallback_active{job="ringlimit"}', values: 0x5}
      - {series: 'ringlimit_fallback_active{job="other"}', values: 0x5}
      - {series: 'ringlimit_fallback_active{job="shop"}', values: 0x5}
      - {series: 'ringlimit_caller_limit_checks_total{job="ringlimit",limit="ip",verdict="allowed"}', values: 0+480x5}
      - {series: 'ringlimit_caller_limit_checks_total{job="ringlimit",limit="ip",verdict="denied"}', values: 0+60x5}
      - {series: 'ringlimit_caller_limit_checks_total{job="ringlimit",limit="ip",verdict="shadow_denied"}', values: 0x5}
      - {series: 'ringlimit_caller_limit_checks_total{job="shop",limit="ip",verdict="denied"}', values: 0+240x5}
      - {series: 'ringlimit_caller_limit_checks_total{job="other",limit="ip",verdict="denied"}', values: 0+960x5}
      - {series: 'ringlimit_caller_limit_checks_total{job="ringlimit",limit="login",verdict="denied"}', values: 0+120x5}
      - {series: 'ringlimit_caller_limit_checks_total{job="ringlimit",limit="new",verdict="shadow_denied"}', values: 0+240x5}
      - {series: 'ringlimit_checks_total{job="ringlimit",rule="(caller)/*",verdict="shadow_denied"}', values: 0+240x5}
      - {series: 'ringlimit_checks_total{job="ringlimit",rule="free/new",verdict="shadow_denied"}', values: 0+60x5}
    promql_expr_test:
`

func TestPanelsShowLimitsInCodeByName(t *testing.T) {
	want := map[string]string{
		"Allowed, by limit in code": `{labels: '{limit="ip"}', value: 8}`,
		"Denied, by limit in code":  `{labels: '{limit="ip"}', value: 5}, {labels: '{limit="login"}', value: 2}`,
		"Dry runs: would be denied": `{labels: '{limit="new"}', value: 4}, {labels: '{rule="free/new"}', value: 1}`,
	}
	variables := strings.NewReplacer("$job", "ringlimit", "$__rate_interval", "4m")
	tests := checksOfLimitsInCode
	for _, panel := range readPanels(t) {
		if want[panel.Title] == "" {
			continue
		}
		var queries []string
		for _, target := range panel.Targets {
			queries = append(queries, variables.Replace(target.Expr))
		}
		tests += fmt.Sprintf("      - {expr: %q, eval_time: 5m, exp_samples: [%s]}\n", strings.Join(queries, " or "), want[panel.Title])
		delete(want, panel.Title)
	}
	if len(want) > 0 {
		t.Errorf("these panels are missing: %v", want)
	}
	file := filepath.Join(t.TempDir(), "panels.yaml")
	write(t, file, tests)
	run(t, "promtool", "test", "rules", file)
}

// An alert on a metric that does not exist is silent for ever.
func TestMetricsExist(t *testing.T) {
	source := run(t, "git", "grep", "-h", `"ringlimit_`, "--", "../internal/observe/metrics/*.go", "../internal/server/*.go", "../sdk/*/examples/*", ":!../*_test.go")
	source += `"ringlimit_client_errors_total"` // services that follow the manual of the last release export it
	for _, name := range regexp.MustCompile(`ringlimit_\w+`).FindAllString(read(t, alerts)+read(t, grafana), -1) {
		if !strings.Contains(source, `"`+strings.TrimSuffix(name, "_bucket")+`"`) {
			t.Errorf("no node has %s", name)
		}
	}
}
