package main

import (
	"cmp"
	"context"
	"fmt"
	"io"
	"maps"
	"strconv"
	"strings"
	"time"

	"github.com/spf13/cobra"

	adminapi "github.com/ringlimit/ringlimit/internal/admin"
	"github.com/ringlimit/ringlimit/internal/advice/explain"
	"github.com/ringlimit/ringlimit/internal/customer"
	"github.com/ringlimit/ringlimit/limit"
)

func (c *command) explainRules() *cobra.Command {
	var req adminapi.ExplainRequest
	var file, account string
	var bits int
	var envoy descriptorFlags
	cmd := c.withAdminFlags(&cobra.Command{
		Use:   "explain {--key KEY | --account NAME | --domain NAME --descriptor PAIRS}",
		Short: "Show which rules apply to a request and why",
		Long: `Show which rules match a request, and why each rule does or does not apply. This command
uses no quota.`,
		Example: `  ringlimit rules explain --key cust_42 --route 'POST /v1/charges'
  ringlimit rules explain --rules edge.yaml --domain edge --descriptor plan=free,user=ann`,
		Args: exactArgs(0),
		RunE: func(cmd *cobra.Command, _ []string) (err error) {
			if envoy.domain != "" {
				return c.explainDescriptors(cmd.Context(), &envoy, file)
			}
			if err := validText(map[string]string{"--key": req.Key, "--route": req.Route, "--tier": req.Tier, "--ip": req.IP}); err != nil {
				return err
			}
			if err := brokenAddress(req.Key, req.Literal); err != nil {
				fmt.Fprintln(c.stderr, "warning:", err)
			}
			req.IP = cmp.Or(req.IP, addressInKey(req.Key, req.Literal))
			if account != "" {
				given := req.Attributes
				req.Attributes = map[string]string{}
				maps.Copy(req.Attributes, given)
				req.Attributes[limit.AccountAttribute] = account
			}
			if _, err := req.Check(); err != nil {
				return err
			}
			if bits < 1 || bits > 128 {
				return fmt.Errorf("--ipv6-prefix: is %d; it must be from 1 to 128", bits)
			}
			var x explain.Explanation
			if file != "" {
				x, err = explainByFile(file, bits, req)
			} else {
				x, err = c.explainByNode(cmd.Context(), req)
			}
			if err != nil {
				return err
			}
			return c.out.print(x, func(w io.Writer) { explanationText(w, &x) })
		},
	})
	f := cmd.Flags()
	f.StringVar(&req.Key, "key", "", "key of the client, or its IP address")
	f.StringVar(&account, "account", "", wholeAccountUsage)
	f.BoolVar(&req.Literal, "literal", false, literalUsage)
	f.StringVar(&req.Route, "route", "", routeUsage)
	f.StringVar(&req.Tier, "tier", "", oneTierUsage)
	f.StringVar(&req.IP, "ip", "", "IP address of the client")
	f.StringToStringVar((*map[string]string)(&req.Attributes), "attribute", nil, "attribute of the request, as name=value (repeatable)")
	f.IntVar(&bits, "ipv6-prefix", customer.DefaultIPv6Prefix, "length of the IPv6 prefix that identifies a client, like the identity.ipv6_prefix setting; used only with --rules")
	f.StringVar(&file, "rules", "", "use this rule file instead of a node's active rules")
	f.BoolVar(&req.IgnorePathCase, "ignore-path-case", false, "match paths case-insensitively; automatic if you query a node that has ignore_path_case turned on")
	envoy.bindInPlaceOf(cmd, "key", "account")
	cmd.MarkFlagsMutuallyExclusive("rules", "admin")
	cmd.MarkFlagsMutuallyExclusive("ipv6-prefix", "admin")
	return cmd
}

func explainByFile(file string, ipv6Prefix int, req adminapi.ExplainRequest) (explain.Explanation, error) {
	set, err := readRules(file)
	if err != nil {
		return explain.Explanation{}, err
	}
	return adminapi.ExplainCheck(set.WithIPv6Prefix(ipv6Prefix), req, time.Now())
}

func (c *command) explainByNode(ctx context.Context, req adminapi.ExplainRequest) (x explain.Explanation, err error) {
	node, err := c.admin.client()
	if err != nil {
		return x, err
	}
	err = node.Explain(ctx, req, &x)
	if wrongField(err) == "tier" {
		err = fmt.Errorf("tier: %q is unknown at %s; ringlimit rules get lists the tiers", req.Tier, node.Base)
	}
	return x, err
}

func explanationText(w io.Writer, x *explain.Explanation) {
	fmt.Fprintf(w, "tier %s", x.Tier)
	if x.Client != "" {
		fmt.Fprintf(w, ", client %q", x.Client)
	}
	if x.Account != "" {
		fmt.Fprintf(w, ", account %q in tier %s", x.Account, x.AccountTier)
	}
	fmt.Fprintln(w)
	rows := [][]string{{"", "LEVEL", "RULE", "ROUTE", "BY", "PRIORITY", "OUTCOME"}}
	for _, r := range x.Rules {
		mark := ""
		if r.Applies {
			mark = "*"
		}
		rows = append(rows, []string{mark, r.Level, r.Name, r.RoutePattern, strings.Join(r.By, "+"), strconv.Itoa(int(r.Priority)), r.Outcome})
	}
	table(w, rows)
}
