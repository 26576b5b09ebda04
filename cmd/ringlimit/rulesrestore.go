package main

import (
	"bytes"
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"io/fs"
	"net/http"

	"github.com/spf13/cobra"

	adminapi "github.com/ringlimit/ringlimit/internal/admin"
	"github.com/ringlimit/ringlimit/internal/admin/apiclient"
	"github.com/ringlimit/ringlimit/internal/advice/diff"
	"github.com/ringlimit/ringlimit/internal/collections/each"
	"github.com/ringlimit/ringlimit/internal/rules"
	"github.com/ringlimit/ringlimit/internal/rulestore/rulebook"
	"github.com/ringlimit/ringlimit/internal/server/rulefile"
	"github.com/ringlimit/ringlimit/internal/upgrade"
)

const putOneHint = "to change one tier, run: ringlimit rules put TIER FILE"

// appliedFile is the result of `rules put --all` with --output json.
type appliedFile struct {
	rulebook.Applied
	adminapi.Confirmation
}

// restoreRules is `rules put --all FILE`, which uploads a whole rule file.
func (c *command) restoreRules(cmd *cobra.Command, file string, dryRun bool) error {
	if cmd.Flags().Changed("if-match") {
		return errors.New("--if-match: does not apply to a whole rule file; " + putOneHint)
	}
	set, err := readBackup(file)
	if err != nil {
		return err
	}
	node, err := c.admin.client()
	if err != nil {
		return err
	}
	if err := checkChanged(cmd.Context(), node, set); err != nil {
		return err
	}
	applied, err := node.Apply(cmd.Context(), set, dryRun)
	problem, isProblem := errors.AsType[*apiclient.Error](err)
	if isProblem && problem.Status < http.StatusInternalServerError && !dryRun { // a proxy may fail after the write
		return fmt.Errorf("nothing was changed: %w", err)
	}
	if err != nil {
		return err
	}
	result := appliedFile{applied, node.Confirmation()}
	c.warnUnlessStored(result.Confirmation)
	warnings := rulefile.Warnings(set)
	if result.Kept > 0 { // the cluster may have a default tier that the file lacks
		warnings = set.Warnings()
	}
	for _, warning := range warnings {
		fmt.Fprintln(c.stderr, "warning:", warning)
	}
	c.printWarnings(result.Warnings)
	return c.out.print(result, func(w io.Writer) { printApplied(w, applied) })
}

// checkChanged refuses the syntax that only old files may have, with its positions in the file. The cluster may have
// kept such rules, so they matter only where the file differs.
func checkChanged(ctx context.Context, node *apiclient.Client, file *rules.Set) error {
	if file.Check() == nil {
		return nil
	}
	changes, err := node.Diff(ctx, file)
	if err != nil || len(changes) == 0 {
		return err
	}
	return file.Check(each.Map(changes, func(c diff.Change) rules.EntityName { return c.Entity })...)
}

// readBackup reads a rule file, or the output of `rules get --output json`.
func readBackup(file string) (*rules.Set, error) {
	name, data, err := readText(file)
	if errors.Is(err, fs.ErrNotExist) {
		return nil, fmt.Errorf("%w; %s", err, putOneHint)
	}
	if err != nil {
		return nil, err
	}
	if rewritten, ok := unwrapLimits(data); ok {
		data = rewritten
	}
	set, err := rules.ParseToStore(name, data, upgrade.Measure)
	if err == nil {
		return set, nil
	}
	if _, isBody := bodyIn(data); isBody {
		return nil, fmt.Errorf("%w\n%s", err, putOneHint)
	}
	return nil, err
}

// unwrapLimits turns the output of `rules get --output json` into a rule file. It returns false for other data.
func unwrapLimits(data []byte) ([]byte, bool) {
	var wrapped struct {
		Entity, ETag string
		Body         limits
	}
	if json.Unmarshal(data, &wrapped) != nil || wrapped.ETag == "" || wrapped.Entity != "" {
		return nil, false
	}
	var file bytes.Buffer
	wrapped.Body.text(&file)
	return file.Bytes(), true
}

func printApplied(w io.Writer, r rulebook.Applied) {
	wrote, written := "wrote", "written"
	if r.DryRun {
		wrote, written = "would write", "to write"
	}
	for _, name := range r.Written {
		fmt.Fprintln(w, wrote, printable(name))
	}
	fmt.Fprintf(w, "%s %s, %d unchanged\n", plural(len(r.Written), "item"), written, r.Unchanged)
	if r.Skipped > 0 {
		fmt.Fprintf(w, "%d skipped: expired, or shorter than an active block\n", r.Skipped)
	}
	if r.Kept > 0 {
		fmt.Fprintf(w, "%d not in the file and still active; see ringlimit rules diff\n", r.Kept)
	}
	if r.DryRun {
		printLines(w, r.Effects)
		fmt.Fprintln(w, dryRunNotice)
	}
}
