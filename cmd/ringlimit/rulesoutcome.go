package main

import (
	"errors"
	"fmt"
	"io"
	"strings"

	"github.com/spf13/cobra"

	adminapi "github.com/ringlimit/ringlimit/internal/admin"
	"github.com/ringlimit/ringlimit/internal/admin/apiclient"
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
