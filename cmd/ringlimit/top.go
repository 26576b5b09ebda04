package main

import (
	"errors"
	"fmt"
	"io"
	"slices"
	"strings"
	"time"

	"github.com/spf13/cobra"

	"github.com/ringlimit/ringlimit/internal/status"
	"github.com/ringlimit/ringlimit/limit"
)

func (c *command) top() *cobra.Command {
	var lines int
	cmd := c.withAdminFlags(&cobra.Command{
		Use:   "top",
		Short: "List the most denied clients and the clients near a limit",
		Long: `Print three lists for the whole cluster, covering the last minute: the clients that were
denied most often, the clients with less than 20% of a limit left, and totals for each rule.
Dry runs are marked "shadow", and come after the enforced limits.`,
		Example: "  ringlimit top -n 5",
		Args:    exactArgs(0),
		RunE: func(cmd *cobra.Command, _ []string) error {
			if lines < 1 {
				return errors.New("--lines: must be at least 1")
			}
			var top status.Top
			return c.fetch(cmd.Context(), "/v1/top", &top, func(w io.Writer) { printTop(w, &top, lines) })
		},
	})
	cmd.Flags().IntVarP(&lines, "lines", "n", 10, "number of rows in each list; JSON output ignores this flag and shows up to 100 clients, and 100 for dry runs")
	return cmd
}

func printTop(w io.Writer, top *status.Top, lines int) {
	ago := func(t time.Time) string { return max(0, top.Time.Sub(t)).Round(time.Second).String() + " ago" }
	refused := [][]string{{"DENIED", "RULE", "TIMES", "SINCE", "LAST"}}
	for _, c := range top.Refused {
		refused = append(refused, []string{clientOf(&c), ruleOf(&c), fmt.Sprint(c.Count), ago(c.Since), ago(c.Last)})
	}
	near := [][]string{{"NEAR", "RULE", "LEFT", "LAST"}}
	for _, c := range top.Near {
		near = append(near, []string{clientOf(&c), ruleOf(&c), fmt.Sprint(c.Remaining, " of ", c.Limit), ago(c.Last)})
	}
	rules := [][]string{{"RULE", "ALLOWED", "BY-LEASE", "DENIED", "SHADOW-DENIED", "CLIENTS-DENIED", "SHADOW-CLIENTS", "CLIENTS-NEAR", "LIMIT"}}
	for _, r := range top.Rules {
		if r.Counts != (status.Counts{}) {
			rules = append(rules, []string{ruleName(r.Rule), fmt.Sprint(r.Allowed), fmt.Sprint(r.Leased), fmt.Sprint(r.Denied),
				fmt.Sprint(r.ShadowDenied), fmt.Sprint(r.RefusedClients), fmt.Sprint(r.ShadowClients), fmt.Sprint(r.NearClients), limitOfRule(&r)})
		}
	}
	if !slices.ContainsFunc(top.Rules, func(r status.Rule) bool { return r.Leased > 0 }) {
		dropColumns(rules, "BY-LEASE")
	}
	if !slices.ContainsFunc(top.Rules, func(r status.Rule) bool { return r.ShadowDenied > 0 }) {
		dropColumns(rules, "SHADOW-DENIED", "SHADOW-CLIENTS")
	}
	list := func(rows [][]string, empty string) {
		if len(rows) == 1 {
			rows[0] = []string{empty}
		}
		table(w, rows[:1+min(len(rows)-1, lines)])
	}
	list(refused, "no clients were denied in the last minute")
	fmt.Fprintln(w)
	list(near, "no clients are near a limit")
	fmt.Fprintln(w)
	list(rules, "no rules were checked")
	printRegion(w, top.Region)
	if top.Estimated {
		fmt.Fprintln(w, "\nthe client counts are estimates")
	}
	if len(top.Missing) > 0 {
		fmt.Fprintln(w, "\nthese nodes did not report, so their checks are not included:", strings.Join(top.Missing, ", "))
	}
}

// limitOfRule describes a rule, and the dry run with its name.
func limitOfRule(r *status.Rule) string {
	if r.Limit != "" && r.ShadowLimit != "" {
		return r.Limit + "; " + r.ShadowLimit
	}
	return r.Limit + r.ShadowLimit
}

// clientOf returns the name of a listed client. It marks an account, which would otherwise pass for a key.
func clientOf(c *status.Client) string {
	if c.Subject.Kind == status.AccountSubject {
		return printable(c.Client) + " (account)"
	}
	return printable(c.Client)
}

// ruleName returns the name of a rule for a table.
func ruleName(rule string) string { return printable(status.RuleName(rule)) }

func ruleOf(c *status.Client) string {
	rule := ruleName(c.Rule)
	if c.Shadow {
		rule += " (shadow)"
	}
	if c.Reason == limit.InUse.String() {
		rule += " (in use)"
	}
	return rule
}
