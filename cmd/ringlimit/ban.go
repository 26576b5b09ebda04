package main

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"io"
	"net/http"
	"slices"
	"strings"
	"time"

	"github.com/spf13/cobra"

	adminapi "github.com/ringlimit/ringlimit/internal/admin"
	"github.com/ringlimit/ringlimit/internal/admin/apiclient"
	"github.com/ringlimit/ringlimit/internal/bans/lists"
	"github.com/ringlimit/ringlimit/internal/rules"
	"github.com/ringlimit/ringlimit/internal/rules/schema"
)

func (c *command) ban() *cobra.Command {
	var end endFlags
	var secret, literal, replace, dryRun, force bool
	var from blockFileFlags
	var reason string
	cmd := c.withAdminFlags(&cobra.Command{
		Use:   "ban {IP-OR-KEY | --account NAME}",
		Short: "Ban an IP address, a network or a client in the whole cluster",
		Long: `Deny all requests from an IP address, a network or a client's key. Requests from a banned
address are denied whatever key they carry. An IPv6 address stands for its whole /64, unless
you add /128. The argument may be a line of a published list, with a comment after # or ;.

Without --for or --until, the ban lasts until you end it with "ringlimit unban". Banning the
same address, network or key again replaces the end time and the reason. Bans from the rule
file and from published lists are independent: requests are denied as long as any ban lasts.

--from loads a published list, and --reason names that list. The file has one address or
network on each line, or is in Spamhaus's JSON form. It may also be a CSV file. --column names
the column with the clients. Without it, the first column has them, and keys need a header
such as "client". Networks that are huge, or that include loopback, private, reserved or
exempt addresses, are skipped with a warning.

The ban survives restarts and changes to the rule file. It also denies Envoy's calls whose
descriptors have the address or the key.`,
		Example: `  ringlimit ban 192.0.2.0/24
  ringlimit ban cust_13 --for 1h --reason "card testing"
  ringlimit ban --from drop.txt --reason drop --replace
  ringlimit ban --from orders.csv --column email --reason fraud`,
		Args: orAccount(oneArgumentUnless("from")),
		RunE: func(cmd *cobra.Command, args []string) error {
			until, err := end.time(cmd)
			if err = cmp.Or(err, validText(map[string]string{"--reason": reason})); err != nil {
				return err
			}
			if cmd.Flags().Changed("from") {
				change := rules.BlockChange{Until: until, Reason: reason, Replace: replace, DryRun: dryRun}
				return c.blockFile(cmd, from, change, force)
			}
			for _, flag := range []string{"replace", "dry-run", "force"} {
				if isSet, _ := cmd.Flags().GetBool(flag); isSet {
					return fmt.Errorf("--%s: needs --from", flag)
				}
			}
			entry, err := selectedBlock(cmd, args, literal)
			if err != nil {
				return err
			}
			entry.Secret = secret
			entry.Until = until
			entry.Reason = reason
			node, err := c.admin.client()
			if err != nil {
				return err
			}
			return c.putBlock(cmd, node, entry)
		},
	})
	end.bind(cmd, "ban")
	cmd.Flags().String("account", "", "ban all keys of this account")
	cmd.Flags().BoolVar(&secret, "secret", false, "store only a hash of the key, whatever the node's settings; --secret=false keeps the key readable")
	cmd.Flags().BoolVar(&literal, "literal", false, literalUsage)
	cmd.Flags().StringVar(&reason, "reason", "", "a note for operators, which the client never sees")
	from.bind(cmd, "ban the addresses and networks in this `file`; - is stdin")
	cmd.Flags().BoolVar(&replace, "replace", false, "with --from, end the bans of this list that are no longer in the file")
	cmd.Flags().BoolVar(&dryRun, "dry-run", false, "with --from, print what would change, and change nothing")
	cmd.Flags().BoolVar(&force, "force", false, "with --from, also ban huge, private and exempt networks")
	cmd.MarkFlagsMutuallyExclusive("from", "secret")
	cmd.MarkFlagsMutuallyExclusive("from", "literal")
	cmd.MarkFlagsMutuallyExclusive("from", "account")
	return cmd
}

// blockOf returns the entry for the argument of ban or unban.
func blockOf(argument string, literal bool) (rules.ListEntry, error) {
	if argument == "" {
		return rules.ListEntry{}, errors.New("IP-OR-KEY: is empty; give an IP address, a network or a client's key")
	}
	if err := validText(map[string]string{"IP-OR-KEY": argument}); err != nil {
		return rules.ListEntry{}, err
	}
	if literal {
		return rules.ListEntry{Client: argument}, nil
	}
	entry, err := schema.ListEntryFor(argument)
	if err != nil {
		return entry, fmt.Errorf("%w; if it is a client's key, add --literal", err)
	}
	return entry, nil
}

func blockName(e rules.ListEntry) rules.EntityName {
	return rules.EntityName{Kind: rules.BlockedEntity, Name: e.Name()}
}

func (c *command) putBlock(cmd *cobra.Command, node *apiclient.Client, entry rules.ListEntry) error {
	visitor := visitorToBan(cmd.Context(), node, entry)
	entry.IP = cmp.Or(adminapi.OwnBan(&visitor.Lookup), entry.IP)
	_, body := entry.Entity(rules.BlockedEntity)
	if cmd.Flags().Changed("secret") && !entry.Secret { // the entry's own JSON leaves out false
		body = append([]byte(`{"secret":false,`), body[1:]...)
	}
	ask := apiclient.Request{Method: http.MethodPut, Path: adminapi.EntityPath(blockName(entry)), Body: body}
	return c.change(cmd.Context(), node, blockName(entry), ask, func(result state) error {
		return c.showBan(cmd.Context(), node, entry, visitor, result)
	})
}

// showBan prints the response to the PUT of an entry.
func (c *command) showBan(ctx context.Context, node *apiclient.Client, entry rules.ListEntry, visitor visitor, result state) error {
	var stored rules.ListEntry
	if err := node.Decode(result.Body, &stored); err != nil {
		return err
	}
	result.Entity = blockName(stored).String()
	if refusal := cmp.Or(visitor.refusal(), accountRefusal(ctx, node, entry)); refusal != "" {
		return fmt.Errorf("the ban of %s is stored, but does not keep the client out. %s", subjectOf(stored), refusal)
	}
	return c.out.print(result, func(w io.Writer) {
		fmt.Fprintf(w, "banned %s until %s\n", subjectOf(stored), endOf(entry, "it is unbanned"))
		if !stored.Outlasts(entry) {
			return
		}
		if causes := otherSources(node.OwnBans(ctx, stored)); len(causes) > 0 {
			fmt.Fprintln(w, "it is also banned by", strings.Join(causes, " and "))
		}
	})
}

// otherSources names the sources of the bans that were not made by hand.
func otherSources(bans []adminapi.Ban) (sources []string) {
	for _, ban := range bans {
		end := endOf(rules.ListEntry{Until: ban.Until}, adminapi.Forever)
		switch {
		case ban.Source == lists.RuleFileBan:
			sources = append(sources, ruleFileUntil(end))
		case ban.Source == lists.ListBan && ban.Until.IsZero():
			sources = append(sources, fmt.Sprintf("the published list %q", ban.Reason))
		case ban.Source == lists.ListBan:
			sources = append(sources, fmt.Sprintf("the published list %q until %s", ban.Reason, end))
		}
	}
	return sources
}

// subjectOf names the address or client of an entry, so that a mistyped address is seen to be taken for a key.
func subjectOf(e rules.ListEntry) string {
	if e.IP != "" {
		return e.IP
	}
	if e.Account != "" {
		return fmt.Sprintf("the account %q", e.Account)
	}
	return fmt.Sprintf("the client %q", e.Client)
}

func endOf(e rules.ListEntry, never string) string {
	if e.Until.IsZero() {
		return never
	}
	return e.Until.Format(time.RFC3339)
}

// ruleFileUntil names the rule file as the source of an entry that ends at the given time.
func ruleFileUntil(end string) string {
	if end == adminapi.Forever {
		return "the rule file"
	}
	return "the rule file until " + end
}

// blockForNote follows the output of bans.
const blockForNote = `note: blocks that a rule's block_for has started are not in this list; ` +
	`"ringlimit usage KEY" or "ringlimit usage ip:ADDRESS" shows such a block, and "ringlimit reset IP-OR-KEY" lifts it`

func (c *command) bans() *cobra.Command {
	return c.withAdminFlags(&cobra.Command{
		Use:   "bans",
		Short: "List the banned addresses, networks and clients",
		Long: `Show the active bans, whether they come from "ringlimit ban" or from the rule file's "blocked"
list. Blocks that a rule's block_for has started are not shown. To see such a
block, use "ringlimit usage". To lift it, use "ringlimit reset".`,
		Example: "  ringlimit bans",
		Args:    exactArgs(0),
		RunE: func(cmd *cobra.Command, _ []string) error {
			node, err := c.admin.client()
			if err != nil {
				return err
			}
			entries, err := node.List(cmd.Context(), rules.BlockedEntity)
			if err != nil {
				return err
			}
			now := time.Now()
			active := slices.DeleteFunc(append([]rules.ListEntry{}, entries...), func(e rules.ListEntry) bool { return e.Expired(now) })
			return c.out.print(map[string]any{"blocked": active}, func(w io.Writer) {
				blocksText(w, active)
				fmt.Fprintln(c.stderr, blockForNote)
			})
		},
	})
}

func blocksText(w io.Writer, entries []rules.ListEntry) {
	if len(entries) == 0 {
		fmt.Fprintln(w, "there are no bans")
		return
	}
	rows := [][]string{{"IP", "CLIENT", "ACCOUNT", "ROUTE", "UNTIL", "REASON"}}
	for _, e := range entries {
		client := strings.Trim(quoted(e.Client), `"`) // a key may have control characters
		rows = append(rows, []string{cmp.Or(e.IP, "-"), cmp.Or(client, "-"), tableCell(e.Account), cmp.Or(e.Route, "-"), endOf(e, "-"), tableCell(e.Reason)})
	}
	if !slices.ContainsFunc(entries, func(e rules.ListEntry) bool { return e.Account != "" }) {
		dropColumns(rows, "ACCOUNT")
	}
	if !slices.ContainsFunc(entries, func(e rules.ListEntry) bool { return e.Reason != "" }) {
		dropColumns(rows, "REASON")
	}
	table(w, rows)
}
