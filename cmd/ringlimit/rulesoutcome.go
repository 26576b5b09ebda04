package main

import (
	"context"
	"errors"
	"fmt"
	"io"
	"net/http"
	"strings"

	"github.com/spf13/cobra"

	adminapi "github.com/ringlimit/ringlimit/internal/admin"
	"github.com/ringlimit/ringlimit/internal/admin/apiclient"
	"github.com/ringlimit/ringlimit/internal/rules"
)

// changeFlags are the flags of all commands that change one entity.
type changeFlags struct {
	ifMatch string
	dryRun  bool
}

func (f *changeFlags) bind(cmd *cobra.Command) {
	cmd.Flags().StringVar(&f.ifMatch, "if-match", "", `make the change only if the rules still have this ETag, as printed by "ringlimit rules get"`)
	cmd.Flags().BoolVar(&f.dryRun, "dry-run", false, "check the change and print its consequences, but change nothing")
}

// request returns a request with the flags' settings, but without a body.
func (f *changeFlags) request(cmd *cobra.Command, method string, of *target) (apiclient.Request, error) {
	if cmd.Flags().Changed("if-match") && strings.TrimSpace(f.ifMatch) == "" {
		return apiclient.Request{}, errors.New("--if-match: is empty; give the ETag that rules get printed")
	}
	return apiclient.Request{Method: method, Path: adminapi.EntityPath(of.name()), IfMatch: tagOf(f.ifMatch), DryRun: f.dryRun}, nil
}

// tagOf adds the quotes of an entity tag, which are easily lost in a shell.
func tagOf(text string) string {
	if text == "" || text == "*" || strings.Contains(text, `"`) {
		return text
	}
	return `"` + text + `"`
}

// change sends the change of one entity, and prints the node's warnings. It prints the outcome of a PATCH or a dry run
// itself, and passes any other result to show.
func (c *command) change(ctx context.Context, node *apiclient.Client, name rules.EntityName, ask apiclient.Request, show func(state) error) error {
	c.answerAsTyped(name)
	a, err := node.Send(ctx, ask)
	if err != nil {
		return err
	}
	if ask.DryRun || ask.Method == http.MethodPatch {
		return c.showOutcome(node, a.Body)
	}
	c.printWarnings(a.Warnings)
	c.warnUnlessStored(node.Confirmation())
	created := a.Status == http.StatusCreated
	return show(state{Entity: name.String(), ETag: a.ETag, Created: &created, Body: a.Body, Warnings: a.Warnings, Confirmation: node.Confirmation()})
}

const dryRunNotice = "this was a dry run; nothing has changed"

// showOutcome prints the response to a PATCH or a dry run.
func (c *command) showOutcome(node *apiclient.Client, body []byte) error {
	var o adminapi.Outcome
	if err := node.Decode(body, &o); err != nil {
		return err
	}
	c.printWarnings(o.Warnings)
	c.warnUnlessStored(node.Confirmation())
	o.ETag = strings.Trim(o.ETag, `"`) // as in the output of other commands
	return c.out.print(o, func(w io.Writer) {
		printLines(w, o.Changes)
		printLines(w, o.Effects)
		fmt.Fprintln(w, summaryOf(o))
	})
}

func summaryOf(o adminapi.Outcome) string {
	entity := printable(o.Entity)
	switch {
	case o.DryRun && len(o.Changes) == 0:
		return entity + " would stay as it is; " + dryRunNotice
	case o.DryRun:
		return dryRunNotice
	case len(o.Changes) == 0:
		return entity + " is unchanged"
	case o.Body == nil:
		return "deleted " + entity + ", because no field is left"
	case o.Created:
		return "created " + entity + ", etag " + o.ETag
	}
	return "changed " + entity + ", etag " + o.ETag
}

func (c *command) printWarnings(warnings []string) {
	for _, warning := range warnings {
		fmt.Fprintln(c.stderr, "warning:", printable(warning))
	}
}

func printLines(w io.Writer, lines []string) {
	for _, line := range lines {
		fmt.Fprintln(w, printable(line))
	}
}

// warnUnlessStored warns if some nodes have not stored a change.
func (c *command) warnUnlessStored(result adminapi.Confirmation) {
	if result.Unconfirmed {
		fmt.Fprintln(c.stderr, "warning: no other node has stored the change; it may be lost if this node fails")
	}
	if len(result.UnreachedNodes) > 0 {
		names := printable(strings.Join(result.UnreachedNodes, ", "))
		fmt.Fprintf(c.stderr, "warning: %s did not confirm the change, and may still use the old rules\n", names)
	}
}
