package main

import (
	"errors"
	"fmt"
	"io"
	"strings"

	"github.com/spf13/cobra"
)

// resetResult is the response to POST /v1/reset.
type resetResult struct {
	Rules            []string       `json:"rules"`
	UnreachedNodes   []string       `json:"unreached_nodes,omitempty"`
	UnreachedRegions []string       `json:"unreached_regions,omitempty"`
	Cleared          []clearedLimit `json:"cleared"`
	Global           bool           `json:"global,omitzero"`
	Blocked          bool           `json:"blocked,omitzero"`
}

type clearedLimit struct {
	Rule string `json:"rule"`
	Tier string `json:"tier,omitzero"`
}

func (c *command) reset() *cobra.Command {
	var envoy descriptorFlags
	var req clientRequest
	var rule string
	cmd := &cobra.Command{
		Use:   "reset {KEY | --account NAME | --rule NAME | --domain NAME --descriptor PAIRS}",
		Short: "Give a client its whole quota back",
		Long: `Set the usage of the client KEY to zero. If a rule's block_for setting has blocked the
client, the reset also lifts the block. Identify the client with the same flags as for
"ringlimit check". Without --route and --tier, the reset covers all routes and all tiers, the
limits that applications send, and the client's counters for each address or attribute. If
the client has no key, pass its IP address as KEY. Resetting a key leaves its account's quotas
alone. --account without KEY resets all of them, including those for each model or other attribute.

To reset a rule that counts only by IP address or by an attribute, pass --ip or --attribute. If
KEY is an IP address, --ip defaults to that address. To reset a counter that all clients
share, name its rule with --rule, and leave out KEY. If the rule has one shared counter per
route, --route resets that route's counter.

With --admin or --admin-token-file, the command sends the reset to the admin port. The log and
the history then name the token, which needs the role support.

A global limit is reset in every region. If a region does not confirm the reset, the command
exits with 2. You can safely repeat a reset.

The command prints the limits that had usage, or "nothing to reset". Both exit with 0.
But if there is nothing to reset and KEY looks like a broken address, the command exits
with 2, unless you add --literal.`,
		Example: `  ringlimit reset alice
  ringlimit reset alice --rule logins --ip 198.51.100.7
  ringlimit reset --rule total
  ringlimit reset --domain edge --descriptor plan=free,user=ann`,
		Args: func(cmd *cobra.Command, args []string) error {
			if len(args) == 0 && rule != "" {
				return nil
			}
			return orAccount(envoy.orKey)(cmd, args)
		},
		RunE: func(cmd *cobra.Command, args []string) error {
			if cmd.Flags().Changed("rule") {
				req.Rule = &rule
			}
			req.Domain = envoy.domain
			req.Descriptors = envoy.descriptors
			return c.askReset(cmd, args, &req)
		},
	}
	f := cmd.Flags()
	f.StringVar(&rule, "rule", "", "reset only the rule with this name (default: all of the client's rules)")
	f.StringVar(&req.Route, "route", "", `reset only the limits of this route, such as "POST /v1/charges"`)
	req.bind(f, allTiersUsage, wholeAccountUsage)
	f.BoolVar(&req.Secret, "secret", false, secretUsage)
	envoy.bindInPlaceOf(cmd, "rule", "limit", "route", "tier", "ip", "attribute", "account", "secret", "literal")
	c.server.bind(f)
	c.admin.bindAddress(f, c.env)
	return cmd
}

func (c *command) askReset(cmd *cobra.Command, args []string, req *clientRequest) error {
	var result resetResult
	if _, err := c.searchClient(cmd, args, "/v1/reset", req, &result); err != nil {
		return err
	}
	if err := c.out.print(&result, result.print); err != nil {
		return err
	}
	if len(result.UnreachedRegions) > 0 {
		return errors.New("these regions did not confirm the reset of a global limit: " + strings.Join(result.UnreachedRegions, ", ") + "; repeat the reset, or run it there")
	}
	return nil
}

// foundNoClient reports whether the node is sure that the client had no usage and is not blocked.
func (r *resetResult) foundNoClient() bool {
	return len(r.Cleared) == 0 && !r.Global && !r.Blocked
}

// clearedNames returns the names of the limits that had usage.
func (r *resetResult) clearedNames() []string {
	var names []string
	for _, l := range r.Cleared {
		names = append(names, limitName(l.Rule, l.Tier))
	}
	return names
}

// limitName returns the name of a rule for the output, with its tier if that is not empty.
func limitName(rule, tier string) string {
	if tier != "" {
		rule += " (tier " + tier + ")"
	}
	return printable(rule)
}

func (r *resetResult) print(w io.Writer) {
	switch cleared := r.clearedNames(); {
	case len(cleared) > 0:
		fmt.Fprintln(w, "reset", strings.Join(cleared, ", "))
	case r.Global:
		fmt.Fprintln(w, "nothing to reset in this region; the reset of global limits was also sent to the other regions")
	default:
		fmt.Fprintln(w, "nothing to reset: found no usage; check the spelling, and whether the limit needs --ip, --account, --attribute, --route or --rule")
	}
	if r.Blocked {
		fmt.Fprintln(w, `warning: a ban still denies the client; see "ringlimit bans" and "ringlimit unban"`)
	}
	if len(r.UnreachedNodes) > 0 {
		fmt.Fprintf(w, "warning: %s did not answer, and may deny the client for 5 more seconds\n", printable(strings.Join(r.UnreachedNodes, ", ")))
	}
}
