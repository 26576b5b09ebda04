package main

import (
	"context"
	"fmt"
	"io"
	"slices"
	"strconv"
	"strings"
	"time"

	"github.com/spf13/cobra"

	"github.com/ringlimit/ringlimit/internal/status"
)

func (c *command) status() *cobra.Command {
	return c.withAdminFlags(&cobra.Command{
		Use:   "status",
		Short: "Show the health of the cluster",
		Long: `Show any problems in the cluster, and the load on each node. You can ask any node.

Exits with 0 if the cluster is healthy or has only notices, 1 if there is a warning or a
critical problem, and 2 if the node cannot be reached.`,
		Example: `  ringlimit status
  ringlimit status --output json`,
		Args: exactArgs(0),
		RunE: func(cmd *cobra.Command, _ []string) error {
			var is status.Cluster
			err := c.fetch(cmd.Context(), "/v1/status", &is, func(w io.Writer) { printStatus(w, &is) })
			if err == nil && !healthy(&is) {
				return errUnhealthy
			}
			return err
		},
	})
}

// fetch gets a path of the admin port into v, and prints it.
func (c *command) fetch(ctx context.Context, path string, v any, inText func(io.Writer)) error {
	node, err := c.admin.client()
	if err != nil {
		return err
	}
	body, err := node.Get(ctx, path, v)
	if err != nil {
		return err
	}
	return c.out.show(body, inText)
}

func healthy(c *status.Cluster) bool {
	return !slices.ContainsFunc(c.Problems, func(p status.Problem) bool { return p.Severity != status.Notice })
}

func printStatus(w io.Writer, c *status.Cluster) {
	if healthy(c) {
		fmt.Fprintf(w, "healthy: %s\n", plural(len(c.Nodes), "node"))
	}
	for _, p := range c.Problems {
		fmt.Fprintf(w, "%s: %s\n  %s\n", p.Severity, printable(p.Text), printable(p.Advice))
	}
	rows := [][]string{{"NODE", "STATE", "PARTITIONS", "COUNTERS", "MEMORY", "ALLOWED/S", "DENIED/S", "LEASES", "BY-LEASE/S", "HOLDS", "HELD", "ZONE", "UP"}}
	for _, n := range c.Nodes {
		if n.Silent != "" {
			rows = append(rows, []string{n.ID, "silent", strconv.Itoa(n.Partitions), unsaid, unsaid, unsaid, unsaid, unsaid, unsaid, unsaid, unsaid, tableCell(n.Zone), printable(n.Silent)})
			continue
		}
		rows = append(rows, []string{n.ID, stateCell(&n), strconv.Itoa(n.Partitions), fmt.Sprint(n.Counters), fmt.Sprint(n.Bytes*100/max(n.MaxBytes, 1), "%"),
			perSecond(n.Latest.Allowed), perSecond(n.Latest.Denied), strconv.Itoa(n.Leases), perSecond(n.Latest.Leased),
			strconv.Itoa(n.Holds), fmt.Sprint(n.Held), tableCell(n.Zone), c.Time.Sub(n.Started).Round(time.Second).String()})
	}
	if !slices.ContainsFunc(c.Nodes, func(n status.Node) bool { return n.Leases > 0 || n.Latest.Leased > 0 }) {
		dropColumns(rows, "LEASES", "BY-LEASE/S")
	}
	if !slices.ContainsFunc(c.Nodes, func(n status.Node) bool { return n.Holds > 0 || n.Held > 0 }) {
		dropColumns(rows, "HOLDS", "HELD")
	}
	if !slices.ContainsFunc(c.Nodes, func(n status.Node) bool { return n.Zone != "" }) {
		dropColumns(rows, "ZONE")
	}
	fmt.Fprintln(w)
	table(w, rows)
	switch c.Kind {
	case status.Fixed:
		fmt.Fprintln(w, "\nthe cluster has a fixed set of nodes")
	case status.Elastic:
		fmt.Fprintln(w, "\nthe cluster is elastic, so nodes may come and go")
	}
	printRegion(w, c.Region)
}

func stateCell(n *status.Node) string {
	switch {
	case n.Network.Withdrawn:
		return "withdrawn"
	case n.Network.WaitSeconds > 0 && n.State == "serving":
		return "waiting"
	}
	return n.State
}

// dropColumns takes the columns with these titles out of a table.
func dropColumns(rows [][]string, titles ...string) {
	for _, title := range titles {
		at := slices.Index(rows[0], title)
		for i := range rows {
			rows[i] = slices.Delete(rows[i], at, at+1)
		}
	}
}

// printRegion prints nothing for a cluster that is no region.
func printRegion(w io.Writer, r *status.Region) {
	if r == nil {
		return
	}
	fmt.Fprintf(w, "\nregion %s borrows quota for %s", printable(r.Name), plural(r.Borrowing, "counter"))
	if len(r.WaitsFor) > 0 {
		fmt.Fprint(w, "; the updated region list has not reached: ", printable(strings.Join(r.WaitsFor, ", ")))
	}
	fmt.Fprintln(w)
	if len(r.Links) == 0 {
		return
	}
	rows := [][]string{{"LINK-TO", "ROUND-TRIP", "STATE"}}
	for _, l := range r.Links {
		if l.Up {
			rows = append(rows, []string{printable(l.Region), fmt.Sprintf("%.1fms", l.RoundTripMS), "up"})
		} else {
			rows = append(rows, []string{printable(l.Region), unsaid, "down: " + printable(l.Problem)})
		}
	}
	table(w, rows)
}

func perSecond(inStep uint64) string {
	return fmt.Sprintf("%.0f", float64(inStep)/status.Step.Seconds())
}

// printable quotes a text that could move a terminal's cursor, or break a table: strangers choose keys.
func printable(text string) string {
	if text == "" || strings.ContainsFunc(text, func(r rune) bool { return !strconv.IsPrint(r) }) {
		return strconv.Quote(text)
	}
	return text
}

func (c *command) rulesHistory() *cobra.Command {
	return c.withAdminFlags(&cobra.Command{
		Use:   "history",
		Short: "List recent rule changes",
		Long: `List recent rule changes, and the resets through the admin API, with the token that made each.
The history has up to 300 items, and survives restarts.`,
		Example: "  ringlimit rules history",
		Args:    exactArgs(0),
		RunE: func(cmd *cobra.Command, _ []string) error {
			var is status.Cluster
			return c.fetch(cmd.Context(), "/v1/history", &is, func(w io.Writer) { printHistory(w, is.History, is.Resets) })
		},
	})
}

// printHistory prints the changes in their order, with the resets between them. Both lists have the newest first.
func printHistory(w io.Writer, changes, resets []status.Change) {
	if len(changes)+len(resets) == 0 {
		fmt.Fprintln(w, "no changes have been recorded")
	}
	for len(changes)+len(resets) > 0 {
		next := &changes
		if len(changes) == 0 || len(resets) > 0 && resets[0].Time.After(changes[0].Time) {
			next = &resets
		}
		printChange(w, &(*next)[0])
		*next = (*next)[1:]
	}
}

func printChange(w io.Writer, c *status.Change) {
	when := c.Time.Local().Format(time.RFC3339)
	what := "reset"
	if c.Version > 0 {
		what = fmt.Sprintf("version %d, changed", c.Version)
	}
	fmt.Fprintf(w, "%s  %s\n  %s on %s\n", when, printable(c.Sentence), what, printable(c.Node))
	for _, line := range c.Lines {
		fmt.Fprintln(w, " ", printable(line))
	}
	if c.By != "" {
		fmt.Fprintln(w, "  by", printable(c.By))
	}
}
