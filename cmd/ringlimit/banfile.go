package main

import (
	"context"
	"errors"
	"fmt"
	"io"
	"slices"
	"strings"
	"time"

	"github.com/spf13/cobra"

	adminapi "github.com/ringlimit/ringlimit/internal/admin"
	"github.com/ringlimit/ringlimit/internal/admin/apiclient"
	"github.com/ringlimit/ringlimit/internal/bans/blocklist"
	"github.com/ringlimit/ringlimit/internal/bans/lists"
	"github.com/ringlimit/ringlimit/internal/rules"
	"github.com/ringlimit/ringlimit/internal/rules/schema"
)

// blockFileFlags are --from and --column, which name a published list or a CSV file. The file "-" is stdin.
type blockFileFlags struct{ file, column string }

func (f *blockFileFlags) bind(cmd *cobra.Command, fromUsage string) {
	cmd.Flags().StringVar(&f.file, "from", "", fromUsage)
	cmd.Flags().StringVar(&f.column, "column", "", "with --from, the `name` of the CSV column that has the clients (default: the first column)")
	cmd.PreRunE = func(cmd *cobra.Command, _ []string) error {
		switch {
		case !cmd.Flags().Changed("column"):
			return nil
		case !cmd.Flags().Changed("from"):
			return errors.New("--column: needs --from")
		case strings.TrimSpace(f.column) == "":
			return errors.New("--column: is empty; give a name from the file's header")
		}
		return nil
	}
}

// readBlockFile returns the clients in a file.
func (c *command) readBlockFile(from blockFileFlags) (blocklist.List, error) {
	if from.file == "" {
		return blocklist.List{}, errors.New("--from: is empty; name a file, or - for stdin")
	}
	name, text, err := readText(from.file)
	if err != nil {
		return blocklist.List{}, err
	}
	list, err := blocklist.Parse(name, string(text), from.column)
	c.printWarnings(list.Warnings)
	if list.Header != "" && from.column == "" { // it might be a client with an unlucky name
		fmt.Fprintf(c.stderr, "note: %s: %q is taken as the header\n", name, list.Header)
	}
	return list, err
}

// oneArgumentUnless requires one argument, or none if one of the flags takes its place.
func oneArgumentUnless(flags ...string) cobra.PositionalArgs {
	return func(cmd *cobra.Command, args []string) error {
		for _, flag := range flags {
			if !cmd.Flags().Changed(flag) {
				continue
			}
			if len(args) > 0 {
				return fmt.Errorf("--%s: takes the place of IP-OR-KEY; remove one of them", flag)
			}
			return nil
		}
		return exactArgs(1)(cmd, args)
	}
}

// blockFile adds the clients in a file to a change, and makes the change. Without force, it skips the networks that
// could lock out the operator's own traffic.
func (c *command) blockFile(cmd *cobra.Command, from blockFileFlags, change rules.BlockChange, force bool) error {
	list, err := c.readBlockFile(from)
	if err != nil {
		return err
	}
	if change.Replace && len(list.Keys) > 0 {
		return errors.New(`--replace: works only with IP addresses and networks, but the file has keys; remove the flag, and end old bans with "ringlimit unban --from"`)
	}
	node, err := c.admin.client()
	if err != nil {
		return err
	}
	exempt, err := node.List(cmd.Context(), rules.ExemptEntity)
	if err != nil {
		return err
	}
	lockouts := lists.Lockouts(list.Networks, slices.Values(exempt), time.Now())
	c.warnOfLockouts(lockouts, force)
	if force {
		lockouts = nil
	}
	change.Add = withoutLockouts(list.Networks, lockouts)
	if len(change.Add)+len(list.Keys) == 0 { // with --replace, the change would lift the whole list
		return errors.New("--from: every network in the list was skipped, so nothing was changed")
	}
	result, err := c.changeNetworks(cmd.Context(), node, change)
	singles := keyEntries(list.Keys)
	if isForbidden(err) && isExport(list) && !change.Replace {
		singles, err = withAddresses(singles, change.Add, err)
	}
	if err != nil {
		return err
	}
	result.Skipped = lockouts
	if err := c.banEach(cmd.Context(), node, singles, change, &result); err != nil {
		return err
	}
	return c.printChanged(node, result)
}

// isExport reports whether a file is a CSV export, and not a published list.
func isExport(list blocklist.List) bool { return list.Header != "" || len(list.Keys) > 0 }

func withoutLockouts(networks []string, lockouts []lists.Lockout) []string {
	skipped := map[string]bool{}
	for _, l := range lockouts {
		skipped[l.Network] = true
	}
	return slices.DeleteFunc(networks, func(network string) bool { return skipped[network] })
}

// maxShownLockouts is how many networks of a list get a warning of their own.
const maxShownLockouts = 20

func (c *command) warnOfLockouts(lockouts []lists.Lockout, force bool) {
	action := "skipping"
	if force {
		action = "banning"
	}
	for _, l := range lockouts[:min(len(lockouts), maxShownLockouts)] {
		fmt.Fprintf(c.stderr, "warning: %s %s, which %s\n", action, l.Network, l.Why)
	}
	if more := len(lockouts) - maxShownLockouts; more > 0 {
		fmt.Fprintf(c.stderr, "warning: %s %d more such networks\n", action, more)
	}
	if len(lockouts) > 0 && !force {
		fmt.Fprintln(c.stderr, "note: to ban the skipped networks too, add --force")
	}
}

// unblockMany ends the bans that the flags of unban select: those of the clients in a file, those with a reason,
// or a published list's ban of one address.
func (c *command) unblockMany(cmd *cobra.Command, args []string, from blockFileFlags, reason string) (err error) {
	change := rules.BlockChange{Reason: reason}
	var list blocklist.List
	switch {
	case cmd.Flags().Changed("reason") && strings.TrimSpace(reason) == "":
		err = errors.New("--reason: is empty; give the reason of the bans that you want to end")
	case cmd.Flags().Changed("from"):
		list, err = c.readBlockFile(from)
		change.Remove = list.Networks
	case len(args) > 0:
		change.Remove = args
		if entry, _ := schema.ListEntryFor(args[0]); entry.IP == "" {
			err = errors.New("--reason: works only with an IP address or network; remove the flag to unban a key")
		}
	default:
		change.Replace = true
	}
	if err != nil {
		return err
	}
	node, err := c.admin.client()
	if err != nil {
		return err
	}
	result, err := c.changeNetworks(cmd.Context(), node, change)
	singles := keyEntries(list.Keys)
	switch {
	case change.Replace && (err == nil || isForbidden(err)):
		singles, err = entriesWithReason(cmd.Context(), node, reason, err)
	case isForbidden(err) && isExport(list):
		singles, err = withAddresses(singles, list.Networks, err)
	}
	if err != nil {
		return err
	}
	if err := unbanEach(cmd.Context(), node, singles, reason, &result); err != nil {
		return err
	}
	return c.printChanged(node, result)
}

// changedBlocks is the result of a change of many blocks with --output json.
type changedBlocks struct {
	lists.BlockCounts
	DryRun   bool                `json:"dry_run,omitempty"`
	Examples lists.BlockExamples `json:"examples,omitzero"`
	Skipped  []lists.Lockout     `json:"skipped,omitempty"`
	adminapi.Confirmation
}

func (c *command) changeNetworks(ctx context.Context, node *apiclient.Client, change rules.BlockChange) (changedBlocks, error) {
	if len(change.Add)+len(change.Remove) == 0 && !change.Replace { // the file has only keys
		return changedBlocks{DryRun: change.DryRun}, nil
	}
	changed, err := node.ChangeBlocks(ctx, change)
	return changedBlocks{BlockCounts: changed.BlockCounts, DryRun: change.DryRun, Examples: changed.Examples}, err
}

func (c *command) printChanged(node *apiclient.Client, result changedBlocks) error {
	result.Confirmation = node.Confirmation()
	c.warnUnlessStored(result.Confirmation)
	return c.out.print(result, result.text)
}

func (r changedBlocks) text(w io.Writer) {
	fmt.Fprintf(w, "%d added, %d updated, %d unchanged, %d removed\n", r.Added, r.Updated, r.Unchanged, r.Removed)
	if !r.DryRun {
		if r.StillBlocked > 0 {
			fmt.Fprintf(w, "%d still banned by another list, by hand or by the rule file\n", r.StillBlocked)
		}
		return
	}
	examplesText(w, "would add", r.Examples.Added, r.Added)
	examplesText(w, "would remove", r.Examples.Removed, r.Removed)
	examplesText(w, "other bans would still cover", r.Examples.StillBlocked, r.StillBlocked)
	fmt.Fprintln(w, "dry run: nothing was changed")
}

func examplesText(w io.Writer, what string, examples []string, total int) {
	if total == 0 {
		return
	}
	text := strings.Join(examples, ", ")
	if more := total - len(examples); more > 0 {
		text += fmt.Sprintf(" and %d more", more)
	}
	fmt.Fprintln(w, what, text)
}
