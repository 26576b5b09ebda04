package main

import (
	"fmt"
	"io"
	"slices"
	"strings"
	"time"

	"github.com/spf13/cobra"
)

// usageReport is the response to POST /v1/usage.
type usageReport struct {
	Limits       []limitUsage `json:"limits"`
	Exempt       bool         `json:"exempt"`
	Blocked      bool         `json:"blocked"`
	BlockedUntil time.Time    `json:"blocked_until"`
	Key          string       `json:"key"`
	OtherTiers   []limitUsage `json:"other_tiers"`
	Incomplete   bool         `json:"incomplete"`
	PlanUnknown  bool         `json:"plan_unknown"`
}

type limitUsage struct {
	Rule         string    `json:"rule"`
	Limit        int64     `json:"limit"`
	Used         int64     `json:"used"`
	Remaining    int64     `json:"remaining"`
	ResetAt      time.Time `json:"reset_at"`
	InUse        int64     `json:"in_use"`
	BlockedUntil time.Time `json:"blocked_until"`
	Shared       bool      `json:"shared"`
	RegionShare  *int64    `json:"region_share"`
	Tier         string    `json:"tier"`
	Over         int64     `json:"over"`
	By           string    `json:"by"`
}

func (c *command) usage() *cobra.Command {
	var req clientRequest
	var export exportFlags
	cmd := &cobra.Command{
		Use:   "usage {KEY | --account NAME}",
		Short: "Show what a client has used of its limits",
		Long: `Show how much of each limit the client KEY has used, on all routes. This command uses no
quota. Identify the client with the same flags as for "ringlimit check". If the client has no
key, pass its IP address as KEY.

The command searches all counters of the cluster. So it also shows the limits that
applications send, the client's counters for each address, route or attribute, and the plan
that its requests last named. If KEY has no counters, it is read as the value of an attribute
or of Envoy's descriptors.

To see a rule that counts only by IP address or by an attribute, pass --ip or --attribute. If
KEY is an IP address, --ip defaults to that address.

With --previous, it shows the total of each limit's previous calendar period. A total can be
read until the next period ends.

With --all, --previous, --admin or --admin-token-file, the command asks the admin port instead
of the HTTP port.`,
		Example: `  ringlimit usage alice
  ringlimit usage cust_42 --tier pro --attribute org=acme
  ringlimit usage --all --rule monthly --above 80% --output csv
  ringlimit usage --all --previous --rule monthly --output csv --file invoices.csv`,
		Args: func(cmd *cobra.Command, args []string) error {
			return export.checkArgs(cmd, args, c.out.format)
		},
		RunE: func(cmd *cobra.Command, args []string) error {
			if export.all || export.filter.Previous {
				return c.exportUsage(cmd.Context(), args, &req, &export)
			}
			var report usageReport
			body, err := c.searchClient(cmd, args, "/v1/usage", &req, &report)
			if err != nil {
				return err
			}
			return c.out.show(body, report.print)
		},
	}
	f := cmd.Flags()
	f.StringVar(&req.Route, "route", "", `route to show if a rule counts each route separately, such as "GET /v1/users"`)
	req.bind(f, allTiersUsage, wholeAccountUsage)
	f.BoolVar(&req.Secret, "secret", false, secretUsage)
	c.server.bind(f)
	c.admin.bindAddress(f, c.env)
	export.bind(f, &c.out.format)
	return cmd
}

// foundNoClient reports whether the client has no usage, and is neither blocked nor exempt.
func (r *usageReport) foundNoClient() bool {
	used := slices.ContainsFunc(slices.Concat(r.Limits, r.OtherTiers), func(l limitUsage) bool {
		return !l.Shared && (l.Used > 0 || !l.BlockedUntil.IsZero())
	})
	return !used && !r.Blocked && !r.Exempt && !r.Incomplete
}

func (r *usageReport) print(w io.Writer) {
	if r.Key != "" {
		fmt.Fprintln(w, "counted as", printable(r.Key))
	}
	switch {
	case r.Exempt:
		fmt.Fprintln(w, "exempt: no limit applies")
		return
	case r.Blocked && r.BlockedUntil.IsZero():
		fmt.Fprintln(w, "banned until it is unbanned")
	case r.Blocked:
		fmt.Fprintln(w, "banned until", r.BlockedUntil.Format(time.RFC3339))
	}
	if r.Incomplete {
		fmt.Fprintln(w, "warning: a node did not answer, so some usage may be missing")
	}
	if r.PlanUnknown {
		fmt.Fprintln(w, "the plan is unknown, because the rules give this client no tier; pass the tier that its requests name with --tier")
	}
	limits := slices.Concat(r.Limits, r.OtherTiers)
	if len(limits) == 0 {
		fmt.Fprintln(w, "no rule applies")
		return
	}
	rows := [][]string{{"RULE", "USED", "LIMIT", "REMAINING", "RESETS"}}
	for _, l := range limits {
		rows = append(rows, []string{l.name(), fmt.Sprint(l.Used + l.Over), fmt.Sprint(l.Limit), fmt.Sprint(l.Remaining), l.resets() + l.notes()})
	}
	table(w, rows)
}

func (l *limitUsage) name() string {
	if l.By == "" {
		return limitName(l.Rule, l.Tier)
	}
	return limitName(l.Rule+" for "+l.By, l.Tier)
}

func (l *limitUsage) resets() string {
	if l.Used+l.Over == l.InUse { // nothing was charged
		return "-"
	}
	return l.ResetAt.Format(time.RFC3339)
}

func (l *limitUsage) notes() string {
	var notes []string
	if !l.BlockedUntil.IsZero() {
		notes = append(notes, "blocked until "+l.BlockedUntil.Format(time.RFC3339))
	}
	if l.InUse > 0 {
		notes = append(notes, fmt.Sprintf("%d held by running requests", l.InUse))
	}
	if l.Shared {
		notes = append(notes, "shared by all clients")
	}
	if l.RegionShare != nil {
		notes = append(notes, fmt.Sprintf("covers only this region's share of %d", *l.RegionShare))
	}
	if notes == nil {
		return ""
	}
	return " (" + strings.Join(notes, "; ") + ")"
}
