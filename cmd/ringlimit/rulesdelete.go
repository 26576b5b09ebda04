package main

import (
	"errors"
	"fmt"
	"io"
	"net/http"

	"github.com/spf13/cobra"

	adminapi "github.com/ringlimit/ringlimit/internal/admin"
)

// deletion is the result of `rules delete` and `unban` with --output json.
type deletion struct {
	Entity  string `json:"entity"`
	Deleted bool   `json:"deleted"`

	RuleFileUntil string `json:"rule_file_until,omitempty"` // see adminapi.RuleFileUntilHeader

	PublishedLists []string `json:"published_lists,omitempty"` // those that still ban the address

	adminapi.Confirmation

	Warnings       []string `json:"warnings,omitempty"`         // only of `rules delete`
	StillBlockedBy []string `json:"still_blocked_by,omitempty"` // networks; only of `unban`
}

func (c *command) deleteRules() *cobra.Command {
	var of target
	var change changeFlags
	cmd := c.withAdminFlags(&cobra.Command{
		Use:   "delete {TIER | --client ID | --account NAME | --domain NAME | --blocked NAME | --exempt NAME}",
		Short: "Delete a tier, client, domain or list entry in the whole cluster",
		Long: `Delete a tier, a client's entry, an Envoy domain, or an entry in the "blocked" or
"exempt" list. You cannot delete a tier while clients are assigned to it. Also remove the
deleted item from the rule file, because editing it there restores it.`,
		Example: `  ringlimit rules delete trial
  ringlimit rules delete --client cust_42
  ringlimit rules delete --exempt 'route=GET /healthz'`,
		Args: cobra.MaximumNArgs(1),
		RunE: func(cmd *cobra.Command, args []string) error {
			if rest, err := of.take(cmd, args); err != nil || len(rest) > 0 {
				return errors.Join(err, of.tooMany(rest))
			}
			ask, err := change.request(cmd, http.MethodDelete, &of)
			if err != nil {
				return err
			}
			node, err := c.admin.client()
			if err != nil {
				return err
			}
			name := of.name()
			c.answerAsTyped(name)
			a, err := node.Send(cmd.Context(), ask)
			c.warnUnlessStored(node.Confirmation())
			if err != nil {
				return err
			}
			if ask.DryRun {
				return c.showOutcome(node, a.Body)
			}
			c.printWarnings(a.Warnings)
			result := deletion{name.String(), true, a.RuleFileUntil, a.PublishedLists, node.Confirmation(), a.Warnings, nil}
			return c.out.print(result, func(w io.Writer) {
				fmt.Fprintln(w, "deleted", name)
				if a.RuleFileUntil != "" {
					fmt.Fprintln(w, "the same entry remains active from", ruleFileUntil(a.RuleFileUntil))
				}
				for _, list := range a.PublishedLists {
					fmt.Fprintf(w, "the same entry remains active from the published list %q\n", list)
				}
			})
		},
	})
	of.bind(cmd)
	change.bind(cmd)
	return cmd
}
