package main

import (
	"errors"
	"fmt"
	"io"
	"os"
	"time"

	"github.com/spf13/cobra"

	adminapi "github.com/ringlimit/ringlimit/internal/admin"
	"github.com/ringlimit/ringlimit/internal/backup"
)

// mostListedItems is how many names a restore prints of a list that a dry run can show again in full.
const mostListedItems = 20

func (c *command) restore() *cobra.Command {
	var options adminapi.RestoreOptions
	var replaceRules, keepRules bool
	cmd := c.withAdminFlags(&cobra.Command{
		Use:   "restore FILE",
		Short: "Merge a backup into the cluster",
		Long: `Merge a backup into the cluster. This deletes nothing and lowers no counter.

The first restore of a backup replaces the rules that have the same names, and
lists them. Restoring the same backup again leaves the rules alone.`,
		Example: "  ringlimit restore prod.backup --admin-token-file admin.token",
		Args:    exactArgs(1),
		RunE: func(cmd *cobra.Command, args []string) error {
			switch {
			case replaceRules && keepRules:
				return errors.New("--keep-rules: cannot be used with --replace-rules")
			case replaceRules:
				options.Rules = adminapi.ReplaceRules
			case keepRules:
				options.Rules = adminapi.KeepRules
			}
			return c.restoreFile(cmd, args[0], options)
		},
	})
	f := cmd.Flags()
	f.BoolVar(&options.DryRun, "dry-run", false, "show what the restore would do, and change nothing")
	f.BoolVar(&replaceRules, "replace-rules", false, "write the backup's rules and bans even if it was restored before")
	f.BoolVar(&keepRules, "keep-rules", false, "restore only the counters")
	return cmd
}

func (c *command) restoreFile(cmd *cobra.Command, path string, options adminapi.RestoreOptions) error {
	node, err := c.admin.client()
	if err != nil {
		return err
	}
	file, err := os.Open(path)
	if err != nil {
		return err
	}
	defer file.Close()
	if err := checkBackup(file); err != nil {
		return fmt.Errorf("%s: %w", path, err)
	}
	report, body, err := node.UploadBackup(cmd.Context(), file, options)
	if err != nil {
		return err
	}
	if err := c.out.show(body, func(w io.Writer) { printRestoreReport(w, &report, options) }); err != nil {
		return err
	}
	if report.Partial != "" {
		fmt.Fprintln(c.stderr, "warning: the backup is partial, and may lack counters. When it was taken:", printableLine(report.Partial))
	}
	for _, warning := range report.Warnings {
		fmt.Fprintln(c.stderr, "warning:", printableLine(warning))
	}
	return nil
}

// checkBackup avoids uploading a damaged file. A pipe can be read only once, so it is checked by the node alone.
func checkBackup(file *os.File) error {
	info, err := file.Stat()
	if err != nil {
		return err
	}
	if info.Mode()&os.ModeNamedPipe != 0 {
		return nil
	}
	if _, err := backup.CheckSum(file); err != nil {
		return err
	}
	_, err = file.Seek(0, io.SeekStart)
	return err
}

func printRestoreReport(w io.Writer, r *adminapi.RestoreReport, options adminapi.RestoreOptions) {
	created, counters := r.Created.Format(time.RFC3339), plural(r.Counters, "counter")
	if r.DryRun {
		printItems(w, "would replace", r.Replaced, mostListedItems)
		printItems(w, "would leave alone", r.Skipped, mostListedItems)
		printBanned(w, "would ban", r)
		for _, effect := range r.Effects {
			fmt.Fprintln(w, printableLine(effect))
		}
		fmt.Fprintf(w, "would restore the backup of %s: %s added, %d replaced, %s, %d expired\n",
			created, plural(r.Added, "item"), len(r.Replaced), counters, r.Expired)
	} else {
		printItems(w, "replaced", r.Replaced, len(r.Replaced))
		printItems(w, "left alone", r.Skipped, mostListedItems)
		printBanned(w, "banned", r)
		fmt.Fprintf(w, "restored the backup of %s: %s, %s, %d expired\n", created, plural(r.RuleChanges, "rule change"), counters, r.Expired)
	}
	if len(r.Skipped) > 0 && options.Rules == "" {
		fmt.Fprintln(w, "this backup was restored before, so later changes are kept; to undo them, add --replace-rules")
	}
}

// printBanned prints one line for each of the first bans, and counts the rest.
func printBanned(w io.Writer, verb string, r *adminapi.RestoreReport) {
	listed := r.Banned[:min(len(r.Banned), mostListedItems)]
	for _, entry := range listed {
		fmt.Fprintln(w, verb, printable(entry))
	}
	if more := len(r.Banned) - len(listed) + r.MoreBanned; more > 0 {
		fmt.Fprintf(w, "%s %d more\n", verb, more)
	}
}

// printItems prints one line for each of the first names.
func printItems(w io.Writer, verb string, names []string, most int) {
	for _, name := range names[:min(len(names), most)] {
		fmt.Fprintln(w, verb, printable(name))
	}
	if len(names) > most {
		fmt.Fprintf(w, "%s %d more; --dry-run --output json lists them all\n", verb, len(names)-most)
	}
}
