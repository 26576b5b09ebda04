package main

import (
	"cmp"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"net/http"
	"strconv"
	"time"

	"github.com/spf13/cobra"

	adminapi "github.com/ringlimit/ringlimit/internal/admin"
	"github.com/ringlimit/ringlimit/internal/admin/apiclient"
	"github.com/ringlimit/ringlimit/internal/rules"
	"github.com/ringlimit/ringlimit/internal/status"
)

// raiseFlags are the flags of the command raise.
type raiseFlags struct {
	ends                 endFlags
	rule, reason         string
	limit, burst         int64
	everyone             bool
	end, literal, dryRun bool
}

func (c *command) raise() *cobra.Command {
	var f raiseFlags
	cmd := c.withAdminFlags(&cobra.Command{
		Use:   "raise {IP-OR-KEY | --account NAME | --everyone}",
		Short: "Give a customer, or everyone, a higher limit for a while",
		Long: `Raise one limit of a key, an account or an IP address until a given time, or end such a raise.
Each request gets the higher of the raise and the limit that would otherwise apply, so a raise
never lowers a limit. The customer's usage stays when the raise begins and when it ends.

--rule names a rule or a limit in code. A name as "ringlimit top" prints it, such as
default/monthly, means the same as monthly. The command fails if the raise cannot take effect,
as with the limit of a store. It prints a warning if no limit in code has the name yet.

--everyone raises a limit in code for all clients, without a deploy. If your service has a
namespace, it is part of the limit's name, as in shop:ip.

Raising the same limit again replaces the earlier raise. A raise survives restarts and
changes to the rule file.`,
		Example: `  ringlimit raise cust_13 --rule monthly --limit 2000 --for 7d --reason "ticket 81"
  ringlimit raise --account acme --rule monthly --end
  ringlimit raise --everyone --rule shop:ip --limit 500 --for 2h`,
		Args: f.checkArgs,
		RunE: func(cmd *cobra.Command, args []string) error {
			raise, err := f.raiseOf(cmd, args)
			if err != nil {
				return err
			}
			return c.sendRaise(cmd, &f, raise)
		},
	})
	cmd.Flags().String("account", "", "raise a limit of this account")
	cmd.Flags().BoolVar(&f.everyone, "everyone", false, "raise a limit in code for all clients")
	cmd.Flags().StringVar(&f.rule, "rule", "", "name of the rule, or of the limit in code")
	cmd.Flags().Int64Var(&f.limit, "limit", 0, "the raised limit, per window of the rule")
	cmd.Flags().Int64Var(&f.burst, "burst", 0, "the raised burst of a bucket (default: it grows in proportion to the limit)")
	f.ends.bind(cmd, "raise")
	cmd.Flags().StringVar(&f.reason, "reason", "", "a note for operators, which the client never sees")
	cmd.Flags().BoolVar(&f.end, "end", false, "end the raise now")
	cmd.Flags().BoolVar(&f.literal, "literal", false, literalUsage)
	cmd.Flags().BoolVar(&f.dryRun, "dry-run", false, "check the change and print its consequences, but change nothing")
	for _, flag := range []string{"limit", "burst", "for", "until", "reason"} {
		cmd.MarkFlagsMutuallyExclusive("end", flag)
	}
	return cmd
}

// checkArgs makes sure that the command line says in exactly one way whom the raise is for.
func (f *raiseFlags) checkArgs(cmd *cobra.Command, args []string) error {
	if !f.everyone {
		return orAccount(exactArgs(1))(cmd, args)
	}
	if len(args) > 0 || cmd.Flags().Changed("account") {
		return errors.New("--everyone cannot be combined with IP-OR-KEY or --account; pass only one of them")
	}
	return nil
}

// customer returns the customer that the command line names. It is the zero value with --everyone.
func (f *raiseFlags) customer(cmd *cobra.Command, args []string) (rules.ListEntry, error) {
	if f.everyone {
		return rules.ListEntry{}, nil
	}
	return selectedBlock(cmd, args, f.literal)
}

// raiseOf returns the raise that the command line describes.
func (f *raiseFlags) raiseOf(cmd *cobra.Command, args []string) (rules.Raise, error) {
	customer, badCustomer := f.customer(cmd, args)
	until, badEnd := f.ends.time(cmd)
	badText := validText(map[string]string{"--rule": f.rule, "--reason": f.reason})
	switch err := cmp.Or(badCustomer, badEnd, badText); {
	case err != nil:
		return rules.Raise{}, err
	case f.rule == "":
		return rules.Raise{}, errors.New(`--rule: is missing; give the name of the limit, as "ringlimit usage" shows it`)
	case !f.end && (!cmd.Flags().Changed("limit") || until.IsZero()):
		return rules.Raise{}, errors.New("give --limit and either --for or --until, or --end to end a raise")
	}
	return rules.Raise{
		Client: customer.Client, Account: customer.Account, IP: customer.IP, Everyone: f.everyone, Rule: f.rule,
		Limit: f.limit, Burst: f.burst, Until: until, Reason: f.reason,
	}, nil
}

func (c *command) sendRaise(cmd *cobra.Command, f *raiseFlags, raise rules.Raise) error {
	node, err := c.admin.client()
	if err != nil {
		return err
	}
	name := rules.EntityName{Kind: rules.RaiseEntity, Name: raise.Name()}
	ask := apiclient.Request{Method: http.MethodDelete, Path: adminapi.EntityPath(name), DryRun: f.dryRun}
	if !f.end {
		ask.Method = http.MethodPut
		ask.Body = raiseBody(raise)
		return c.change(cmd.Context(), node, name, ask, func(result state) error { return c.showRaise(node, result) })
	}
	err = c.change(cmd.Context(), node, name, ask, func(result state) error {
		return c.out.print(deletion{Entity: result.Entity, Deleted: true, Confirmation: result.Confirmation}, func(w io.Writer) {
			fmt.Fprintf(w, "ended the raise of %q for %s\n", raise.Rule, customerOfRaise(raise))
		})
	})
	if apiclient.HasStatus(err, http.StatusNotFound) {
		return missingRaise(raise)
	}
	return err
}

func missingRaise(r rules.Raise) error {
	if r.Everyone {
		return fmt.Errorf(`there is no raise of %q for everyone; "ringlimit raises" lists the raises`, r.Rule)
	}
	return fmt.Errorf(`%s has no raise of %q; "ringlimit raises" lists the raises`, customerOfRaise(r), r.Rule)
}

func raiseBody(r rules.Raise) []byte {
	fields := map[string]any{"limit": r.Limit, "until": r.Until, "reason": r.Reason}
	if r.Burst != 0 {
		fields["burst"] = r.Burst
	}
	body, _ := json.Marshal(fields) // cannot fail: it has only numbers, strings and a valid time
	return body
}

// showRaise prints the response to the PUT of a raise.
func (c *command) showRaise(node *apiclient.Client, result state) error {
	var stored rules.Raise
	if err := node.Decode(result.Body, &stored); err != nil {
		return err
	}
	result.Entity = rules.EntityName{Kind: rules.RaiseEntity, Name: stored.Name()}.String()
	return c.out.print(result, func(w io.Writer) {
		fmt.Fprintf(w, "raised %q to %d for %s until %s\n", stored.Rule, stored.Limit, customerOfRaise(stored), stored.Until.Format(time.RFC3339))
	})
}

func customerOfRaise(r rules.Raise) string {
	if r.Everyone {
		return "everyone"
	}
	return subjectOf(rules.ListEntry{Client: r.Client, Account: r.Account, IP: r.IP})
}

func (c *command) raises() *cobra.Command {
	return c.withAdminFlags(&cobra.Command{
		Use:     "raises",
		Short:   "List the raised limits",
		Long:    `Show the raises that have not ended, with their authors and reasons.`,
		Example: "  ringlimit raises",
		Args:    exactArgs(0),
		RunE: func(cmd *cobra.Command, _ []string) error {
			var list adminapi.RaiseList
			return c.fetch(cmd.Context(), adminapi.RaisesPath, &list, func(w io.Writer) { raisesText(w, list.Raises) })
		},
	})
}

func raisesText(w io.Writer, raises []status.Raise) {
	if len(raises) == 0 {
		fmt.Fprintln(w, "there are no raises")
		return
	}
	rows := [][]string{{"CUSTOMER", "RULE", "LIMIT", "UNTIL", "AUTHOR", "REASON"}}
	for _, r := range raises {
		customer := rules.ListEntry{Client: r.Client, Account: r.Account, IP: r.IP}.Name()
		if r.Everyone {
			customer = "everyone"
		}
		numbers := strconv.FormatInt(r.Limit, 10)
		if r.Burst != 0 {
			numbers += fmt.Sprintf(" (burst %d)", r.Burst)
		}
		rows = append(rows, []string{
			printable(customer), printable(r.Rule), numbers, r.Until.Format(time.RFC3339),
			printable(cmp.Or(r.Author, "-")), printable(cmp.Or(r.Reason, "-")),
		})
	}
	table(w, rows)
}
