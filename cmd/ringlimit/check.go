package main

import (
	"context"
	"fmt"
	"io"
	"strings"
	"time"

	"github.com/spf13/cobra"

	"github.com/ringlimit/ringlimit/internal/admin/apiclient"
)

// verdict is the response to a check.
type verdict struct {
	Allowed      bool          `json:"allowed"`
	Limit        *int64        `json:"limit"` // absent if no rule applies
	Remaining    int64         `json:"remaining"`
	Held         int64         `json:"held"`           // by this request
	InUse        int64         `json:"in_use"`         // by all that run
	RetryAfterMS *int64        `json:"retry_after_ms"` // absent if waiting does not help, or nobody knows for how long
	DelayMS      int64         `json:"delay_ms"`
	ResetAt      time.Time     `json:"reset_at"`
	Rule         string        `json:"rule"`
	Source       string        `json:"source"`
	Reason       string        `json:"reason"`
	Limits       []limitResult `json:"limits"` // if there are several limits, or one in shadow
}

// limitResult is the result of one of several limits.
type limitResult struct {
	verdict
	Shadow bool `json:"shadow"`
}

func (c *command) check() *cobra.Command {
	var cost int64
	var req clientRequest
	cmd := &cobra.Command{
		Use:   "check KEY",
		Short: "Check a request against the limits and count it",
		Long: `Ask a node whether the client KEY may make a request. If the request is allowed, it counts
against the client's limits. If the client has no key, pass its IP address as KEY, in the
form ip:192.0.2.1. The command counts KEY exactly as written, and tells you if an address has
usage under another key.

A concurrency limit denies the request if all its slots are taken, but this command never
takes a slot.

Exits with 0 if the request is allowed, 1 if it is denied, and 2 on an error.`,
		Example: `  ringlimit check alice
  ringlimit check cust_42 --route 'POST /v1/charges' --tier free --cost 5`,
		Args: exactArgs(1),
		RunE: func(cmd *cobra.Command, args []string) error {
			if cmd.Flags().Changed("cost") {
				req.Cost = &cost
			}
			req.Key = &args[0]
			if err := req.complete(args); err != nil {
				return err
			}
			return c.askVerdict(cmd, req)
		},
	}
	f := cmd.Flags()
	req.bind(f, oneTierUsage, "account of the client")
	f.StringVar(&req.Route, "route", "", routeUsage)
	f.Int64Var(&cost, "cost", 1, "number of units that the request consumes")
	f.BoolVar(&req.Secret, "secret", false, secretUsage)
	f.BoolVar(&req.Peek, "peek", false, "show the result without counting the request")
	c.server.bind(f)
	return cmd
}

func (c *command) askVerdict(cmd *cobra.Command, req clientRequest) error {
	node, err := c.server.client()
	if err != nil {
		return err
	}
	c.warnAboutKey(cmd.Context(), node, req)
	req.Literal = false // a check has no such field, because it never reads its key as an address
	var v verdict
	body, err := node.Post(cmd.Context(), "/v1/check", req, &v)
	if err != nil {
		return err
	}
	if err := c.out.show(body, func(w io.Writer) { fmt.Fprintln(w, v.text()) }); err != nil {
		return err
	}
	if !v.Allowed {
		return errDenied
	}
	return nil
}

// warnAboutKey says so if KEY is a broken address, or an address that is counted under another key. The check
// still uses KEY, because the counter that a script charges must not depend on other traffic.
func (c *command) warnAboutKey(ctx context.Context, node *apiclient.Client, req clientRequest) {
	if err := brokenAddress(req.key, req.Literal); err != nil {
		fmt.Fprintln(c.stderr, "warning:", err)
	}
	if addressInKey(req.key, req.Literal) == "" {
		return
	}
	var usage usageReport
	if _, err := node.Post(ctx, "/v1/usage", req.withAddress(), &usage); err == nil && usage.Key != "" {
		fmt.Fprintf(c.stderr, "warning: this address has usage under the key %s, which is counted separately\n", printable(usage.Key))
	}
}

// text returns one line for the verdict, and one for each of several limits.
func (v verdict) text() string {
	var b strings.Builder
	b.WriteString(v.line())
	for _, l := range v.Limits {
		b.WriteString("\n  " + l.text())
	}
	return b.String()
}

func (v verdict) line() string {
	if v.Limit == nil {
		if v.Allowed {
			return "allowed: no rule applies"
		}
		return fmt.Sprintf("denied, %s: rule %s", v.Reason, v.Rule)
	}
	if v.inBlockedList() {
		return v.listedLine()
	}
	return fmt.Sprintf("%s: %s; rule %s, decided by %s", v.decision(), v.remaining(), v.Rule, v.Source)
}

// inBlockedList reports whether the blocked list has denied the request. Unlike block_for, the list has no counter.
func (v verdict) inBlockedList() bool { return v.Source == "" && v.Reason == "blocked" }

func (v verdict) listedLine() string {
	if v.RetryAfterMS == nil {
		return "denied, banned"
	}
	return fmt.Sprintf("denied, banned for %v", millis(*v.RetryAfterMS))
}

func (v verdict) decision() string {
	switch {
	case v.Allowed && v.DelayMS > 0:
		return fmt.Sprintf("allowed, wait %v", millis(v.DelayMS))
	case v.Allowed:
		return "allowed"
	case v.RetryAfterMS == nil:
		return "denied, " + v.Reason
	case v.Reason != "":
		return fmt.Sprintf("denied, %s, retry in %v", v.Reason, millis(*v.RetryAfterMS))
	}
	return fmt.Sprintf("denied, retry in %v", millis(*v.RetryAfterMS))
}

// remaining names a time only for what was charged: nobody knows when holds end.
func (v verdict) remaining() string {
	text, back := fmt.Sprintf("%d of %d left", v.Remaining, *v.Limit), "all"
	if v.InUse > 0 {
		text, back = text+fmt.Sprintf(", %d in use", v.InUse), "the rest"
	}
	if v.Held > 0 {
		text += fmt.Sprintf(" (%d by this request)", v.Held)
	}
	if v.ResetAt.IsZero() || v.InUse > 0 && v.Remaining+v.InUse >= *v.Limit {
		return text
	}
	return fmt.Sprintf("%s, %s back at %s", text, back, v.ResetAt.Format(time.RFC3339Nano))
}

func (l limitResult) text() string {
	name, figures := l.Rule, ""
	if l.Shadow {
		name += " (shadow)"
	}
	if l.Limit != nil {
		figures = "; " + l.remaining()
	}
	return name + ": " + l.decision() + figures
}

func millis(n int64) time.Duration { return time.Duration(n) * time.Millisecond }
