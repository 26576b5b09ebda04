package main

import (
	"cmp"
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"strings"
	"time"
	"unicode/utf8"

	"github.com/spf13/cobra"
	"github.com/spf13/pflag"

	"github.com/ringlimit/ringlimit/internal/admin/apiclient"
	"github.com/ringlimit/ringlimit/internal/server/credentials"
	"github.com/ringlimit/ringlimit/internal/server/settings"
)

// checkRequest is the body of POST /v1/check.
type checkRequest struct {
	Readable bool `json:"readable"` // always sent, so that a node that is too old refuses the request

	Key   string `json:"key"`
	Route string `json:"route,omitempty"`
	Tier  string `json:"tier,omitempty"`
	Cost  *int64 `json:"cost,omitempty"`
	IP    string `json:"ip,omitempty"`

	Attributes map[string]string `json:"attributes,omitempty"`
	Secret     bool              `json:"secret,omitempty"`
	Peek       bool              `json:"peek,omitempty"`

	Limit json.RawMessage `json:"limit,omitempty"`

	literal bool // do not read Key as an IP address
}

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
	var server serverFlags
	var cost int64
	var req checkRequest
	var attributes []string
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
		RunE: func(cmd *cobra.Command, args []string) (err error) {
			if cmd.Flags().Changed("cost") {
				req.Cost = &cost // even an invalid one, so that the node explains it
			}
			req.Key = args[0]
			req.Attributes, err = parseAttributes(attributes)
			if err != nil {
				return err
			}
			return c.askVerdict(cmd, server, req)
		},
	}
	f := cmd.Flags()
	f.StringVar(&req.Route, "route", "", `route of the request, such as "POST /v1/charges"`)
	f.StringVar(&req.Tier, "tier", "", `tier of the client (default: the client's assigned tier, or else the tier "default")`)
	f.Int64Var(&cost, "cost", 1, "number of units that the request consumes")
	f.StringVar(&req.IP, "ip", "", "IP address of the client")
	f.BoolVar(&req.Secret, "secret", false, "mark KEY as confidential, so that nodes store and show only its hash")
	f.BoolVar(&req.Peek, "peek", false, "show the result without counting the request")
	f.StringArrayVar(&attributes, "attribute", nil, "attribute of the client, such as org=acme (repeatable)")
	bindAccount(f, "account of the client")
	bindLiteralKey(f, &req.literal)
	bindLimit(f, &req.Limit)
	server.bind(f)
	settings.AcceptSpellings(f)
	return cmd
}

// serverFlags are the flags for the HTTP address of a node, and a token for it.
type serverFlags struct {
	address, tokenFile string
	tls                tlsFlags
}

func (s *serverFlags) bind(f *pflag.FlagSet) {
	f.StringVar(&s.address, "server", defaultServer, "HTTP address of a node")
	f.StringVar(&s.tokenFile, "token-file", "", "file with an authentication token, if the node requires one")
	s.tls.bind(f)
}

func (s *serverFlags) client() (*apiclient.Client, error) {
	token, err := credentials.ReadToken(s.tokenFile)
	if err != nil {
		return nil, fmt.Errorf("--token-file: %w", err)
	}
	c, err := newClient("server", s.address, &s.tls)
	if err == nil {
		c.Token = string(token)
		c.TokenFlag = "--token-file"
	}
	return c, err
}

func (c *command) askVerdict(cmd *cobra.Command, server serverFlags, req checkRequest) error {
	if err := validText(map[string]string{"KEY": req.Key, "--route": req.Route, "--tier": req.Tier, "--ip": req.IP}); err != nil {
		return err
	}
	node, err := server.client()
	if err != nil {
		return err
	}
	c.warnAboutKey(cmd.Context(), node, req)
	body, err := node.Post(cmd.Context(), "/v1/check", req)
	if err != nil {
		return err
	}
	var v verdict
	if err := c.out.show(node, body, &v, func(w io.Writer) { fmt.Fprintln(w, v.text()) }); err != nil {
		return err
	}
	if !v.Allowed {
		return errDenied
	}
	return nil
}

// warnAboutKey says so if KEY is a broken address, or an address that is counted under another key. The check
// still uses KEY, because the counter that a script charges must not depend on other traffic.
func (c *command) warnAboutKey(ctx context.Context, node *apiclient.Client, req checkRequest) {
	if err := brokenAddress(req.Key, req.literal); err != nil {
		fmt.Fprintln(c.stderr, "warning:", err)
	}
	addr := addressInKey(req.Key, req.literal)
	if addr == "" {
		return
	}
	req.IP = cmp.Or(req.IP, addr)
	var usage usageReport
	body, err := node.Post(ctx, "/v1/usage", req)
	if err == nil && node.Decode(body, &usage) == nil && usage.Key != "" {
		fmt.Fprintf(c.stderr, "warning: this address has usage under the key %s, which is counted separately\n", printable(usage.Key))
	}
}

// parseAttributes reads the values of --attribute.
func parseAttributes(pairs []string) (map[string]string, error) {
	attributes := map[string]string{}
	for _, pair := range pairs {
		name, value, ok := strings.Cut(pair, "=")
		if !ok || name == "" {
			return nil, fmt.Errorf("--attribute: %q is not a pair; write it like org=acme", pair)
		}
		if _, twice := attributes[name]; twice {
			return nil, fmt.Errorf("--attribute: %q is set twice; pass it only once", name)
		}
		attributes[name] = value
	}
	return attributes, validText(map[string]string{"--attribute": strings.Join(pairs, " ")})
}

// validText refuses invalid UTF-8. JSON would silently replace it, so the node would count
// another key.
func validText(arguments map[string]string) error {
	var problems []error
	for name, value := range arguments {
		if !utf8.ValidString(value) {
			problems = append(problems, fmt.Errorf("%s: %q is not valid UTF-8", name, value))
		}
	}
	return errors.Join(problems...)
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
