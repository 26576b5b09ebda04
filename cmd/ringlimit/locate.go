package main

import (
	"cmp"
	"fmt"
	"io"
	"net/url"

	"github.com/spf13/cobra"

	adminapi "github.com/ringlimit/ringlimit/internal/admin"
	"github.com/ringlimit/ringlimit/internal/rules"
	"github.com/ringlimit/ringlimit/limit"
)

// location is the response to GET /v1/keys/{key}.
type location struct {
	Key       string            `json:"key"`
	Partition int               `json:"partition"`
	Owner     string            `json:"owner"`
	Tier      string            `json:"tier"`
	Exempt    bool              `json:"exempt"`
	Holders   []adminapi.Holder `json:"holders"`
	verdict
}

func (c *command) locate() *cobra.Command {
	var envoy descriptorFlags
	var req clientRequest
	cmd := c.withAdminFlags(&cobra.Command{
		Use:   "locate {KEY | --account NAME | --domain NAME --descriptor PAIRS}",
		Short: "Show which node owns a client's counter and how much is left",
		Long: `Show which node owns a client's counter, how much of the limit is left, and which nodes have
reserved quota (holds) on the counter. This command uses no quota.

KEY is the client's IP address or API key. Pass the original key, even if key hashing is on.

To see a rule that counts by an attribute, pass --attribute. If neither --tier nor the rules
give the client a tier, the command also looks at every tier in which the client has usage.`,
		Example: `  ringlimit locate cust_42 --route 'POST /v1/charges'
  ringlimit locate bob --attribute org=acme
  ringlimit locate --domain edge --descriptor plan=free,user=ann`,
		Args: orAccount(envoy.orKey),
		RunE: func(cmd *cobra.Command, args []string) error {
			if len(args) == 0 && !cmd.Flags().Changed("account") {
				return c.locateDescriptors(cmd, &envoy)
			}
			key := ""
			if len(args) > 0 {
				key = args[0]
			}
			if err := validText(map[string]string{"KEY": key, "--route": req.Route, "--tier": req.Tier, "--ip": req.IP}); err != nil {
				return err
			}
			if _, err := parseAttributes(req.pairs); err != nil {
				return err
			}
			parameters := []string{"route", req.Route, "tier", req.Tier, "ip", req.IP, "limit", string(req.Limit)}
			if req.Literal {
				parameters = append(parameters, "literal", "true")
			}
			for _, pair := range req.pairs {
				parameters = append(parameters, "attribute", pair)
			}
			return c.showLocation(cmd, "/v1/keys/"+url.PathEscape(key)+query(parameters...), key, req.Tier)
		},
	})
	req.bind(cmd.Flags(), oneTierUsage, wholeAccountUsage)
	cmd.Flags().StringVar(&req.Route, "route", "", routeUsage)
	envoy.bindInPlaceOf(cmd, "route", "tier", "ip", "attribute", "account", "limit", "literal")
	return cmd
}

func (c *command) locateDescriptors(cmd *cobra.Command, envoy *descriptorFlags) error {
	for _, text := range envoy.descriptors {
		if err := c.showLocation(cmd, "/v1/descriptors"+query("domain", envoy.domain, "descriptor", text), "", ""); err != nil {
			return err
		}
	}
	return nil
}

// showLocation prints the location at a path of the admin API, and its key and tier unless they are the given ones.
func (c *command) showLocation(cmd *cobra.Command, path, key, tier string) error {
	var at location
	return c.fetch(cmd.Context(), path, &at, func(w io.Writer) {
		fmt.Fprintln(w, at.textFor(key))
		isOtherTier := at.Tier != "" && at.Tier != rules.DefaultTier && at.Tier != limit.CallerTier
		if key != "" && tier == "" && isOtherTier {
			fmt.Fprintln(c.stderr, "note: this limit belongs to the tier", printable(at.Tier))
		}
		printHolders(w, at.Holders)
	})
}

// query returns a query string with the pairs whose value is not empty.
func query(pairs ...string) string {
	values := url.Values{}
	for i := 0; i < len(pairs); i += 2 {
		if pairs[i+1] != "" {
			values.Add(pairs[i], pairs[i+1])
		}
	}
	if len(values) == 0 {
		return ""
	}
	return "?" + values.Encode()
}

// textFor also returns the key if it is not the requested one.
func (l location) textFor(asked string) string {
	if l.Key == asked {
		return l.text()
	}
	return l.Key + ": " + l.text()
}

func (l location) text() string {
	switch {
	case l.Exempt:
		return "the request is exempt, so no counter applies; a check now: allowed"
	case l.inBlockedList():
		return "the request is banned, so no counter applies; a check now: " + l.verdict.text()
	case l.Limit == nil:
		return l.verdict.text()
	case l.Tier == limit.CallerTier && l.Owner == "":
		return "a limit in code applies; a check now: " + l.verdict.text()
	}
	owner := cmp.Or(l.Owner, "no node")
	return fmt.Sprintf("%s owns the counter (partition %d); a check now: %s", owner, l.Partition, l.verdict.text())
}

func printHolders(w io.Writer, holders []adminapi.Holder) {
	if len(holders) == 0 {
		return
	}
	rows := [][]string{{"HOLDER", "HOLDS", "UNITS", "OLDEST"}}
	for _, h := range holders {
		node := printable(string(h.Node))
		if h.Node == "" {
			node = "(not reported yet)"
		}
		rows = append(rows, []string{node, fmt.Sprint(h.Holds), fmt.Sprint(h.Units), millis(h.OldestMS).String()})
	}
	fmt.Fprintln(w)
	table(w, rows)
}
