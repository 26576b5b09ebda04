package main

import (
	"cmp"
	"errors"
	"fmt"
	"io"
	"strings"

	"github.com/spf13/cobra"

	adminapi "github.com/ringlimit/ringlimit/internal/admin"
	"github.com/ringlimit/ringlimit/internal/admin/apiclient"
	"github.com/ringlimit/ringlimit/internal/rules"
)

func (c *command) unban() *cobra.Command {
	var literal, liftFile bool
	var from blockFileFlags
	var reason string
	cmd := c.withAdminFlags(&cobra.Command{
		Use:   "unban {IP-OR-KEY | --account NAME}",
		Short: "End the ban of an IP address, a network or a client",
		Long: `End the ban of an address, network or key. An IPv6 address stands for its whole /64.
If an application counts the address by a wider network, this also ends that visitor's ban.
Unbanning an address does not lift a ban on a wider network. The output names any ban that
remains.

If both "ringlimit ban" and the rule file have banned the entry, the rule file's ban
remains, even if you repeat this command. Add --rule-file to lift it too. If only the rule
file has banned the entry, you do not need that flag. A lifted ban returns if you edit
its entry in the file, so also remove it there.

A ban from a published list also remains. To end it until the list is loaded again, name
the list with --reason.

To delete an entry with several fields, use "ringlimit rules delete --blocked". To lift a
block that a rule's block_for has started, use "ringlimit reset".`,
		Example: "  ringlimit unban 192.0.2.0/24",
		Args: func(cmd *cobra.Command, args []string) error {
			if cmd.Flags().Changed("reason") && len(args) == 0 {
				return nil
			}
			return orAccount(oneArgumentUnless("from"))(cmd, args)
		},
		RunE: func(cmd *cobra.Command, args []string) error {
			if cmd.Flags().Changed("from") || cmd.Flags().Changed("reason") {
				return c.unblockMany(cmd, args, from, reason)
			}
			entry, err := selectedBlock(cmd, args, literal)
			if err != nil { // such a key may be blocked all the same
				entry, err = selectedBlock(cmd, args, true)
			}
			if err != nil {
				return err
			}
			node, err := c.admin.client()
			if err != nil {
				return err
			}
			return c.deleteBlock(cmd, node, entry, liftFile)
		},
	})
	cmd.Flags().String("account", "", "unban this account")
	cmd.Flags().BoolVar(&liftFile, "rule-file", false, "also lift the rule file's ban")
	cmd.Flags().BoolVar(&literal, "literal", false, literalUsage)
	from.bind(cmd, "unban the clients in this `file`; the rule file's bans remain")
	cmd.Flags().StringVar(&reason, "reason", "", "the published list whose bans to end; by itself, it unbans all addresses, networks and keys with this reason")
	for _, flag := range []string{"from", "reason"} {
		cmd.MarkFlagsMutuallyExclusive(flag, "rule-file")
		cmd.MarkFlagsMutuallyExclusive(flag, "account")
	}
	return cmd
}

func (c *command) deleteBlock(cmd *cobra.Command, node *apiclient.Client, entry rules.ListEntry, liftFile bool) error {
	unbanned, err := node.Unban(cmd.Context(), adminapi.UnbanRequest{Entry: entry.Name(), RuleFile: liftFile, Visitor: true})
	c.warnUnlessStored(node.Confirmation())
	if err != nil {
		return err
	}
	entry.IP = cmp.Or(unbanned.IP, entry.IP)
	ruleFileUntil, lists := adminapi.OtherSources(unbanned.Bans)
	switch {
	case unbanned.Ended:
	case len(lists) > 0:
		return fmt.Errorf("%s: is blocked by the published list %q; to end that ban until the list is loaded again, add --reason %[2]q", entry.IP, lists[0])
	case ruleFileUntil != "":
		return fmt.Errorf("%s: only the rule file's ban remains; to lift it, remove it from the file or add --rule-file", subjectOf(entry))
	default:
		return errNotListed(entry)
	}
	causes := otherSources(unbanned.Bans)
	for _, ip := range unbanned.StillBlockedBy {
		if ip != entry.IP {
			causes = append(causes, ip)
		}
	}
	result := deletion{blockName(entry).String(), true, ruleFileUntil, lists, node.Confirmation(), nil, unbanned.StillBlockedBy}
	return c.out.print(result, func(w io.Writer) {
		if len(causes) == 0 {
			fmt.Fprintln(w, "unbanned", subjectOf(entry))
			return
		}
		fmt.Fprintf(w, "ended the ban of %s, but it is still banned by %s\n", subjectOf(entry), strings.Join(causes, " and "))
	})
}

// errNotListed explains that unban found no entry, and names the other blocks that may deny the client.
func errNotListed(entry rules.ListEntry) error {
	text := subjectOf(entry) + ` has no ban of its own; "ringlimit bans" lists the bans`
	if strings.Contains(entry.IP, "/") { // a reset takes no network
		return errors.New(text)
	}
	if strings.Contains(entry.IP, ":") {
		text += fmt.Sprintf(`; to end a ban of this single address, run "ringlimit unban %s/128"`, entry.IP)
	}
	subject := cmp.Or(entry.IP, "KEY")
	if entry.Account != "" {
		subject = "--account NAME"
	}
	return fmt.Errorf(`%s; to lift a block that a rule's block_for has started, run "ringlimit reset %s"`, text, subject)
}
