package main

import (
	"fmt"
	"io"

	"github.com/spf13/cobra"

	"github.com/ringlimit/ringlimit/internal/rules"
	"github.com/ringlimit/ringlimit/internal/server/rulefile"
)

func (c *command) rules() *cobra.Command {
	cmd := &cobra.Command{
		Use:   "rules",
		Short: "Read, change and explain rules",
		Example: `  ringlimit rules get
  ringlimit rules diff rules.yaml`,
		Args: subcommand,
		RunE: func(cmd *cobra.Command, _ []string) error { return cmd.Help() },
	}
	cmd.AddCommand(c.getRules(), c.putRules(), c.setRules(), c.deleteRules(), c.diffRules(), c.validateRules(), c.explainRules(), c.rulesHistory())
	return cmd
}

// validation is the result of `rules validate` for a valid file.
type validation struct {
	File     string   `json:"file"`
	Valid    bool     `json:"valid"`
	Rules    int      `json:"rules"`
	Warnings []string `json:"warnings"`
}

func (c *command) validateRules() *cobra.Command {
	var merge bool
	cmd := &cobra.Command{
		Use:   "validate FILE",
		Short: "Validate a rule file offline",
		Long: `Validate a rule file without contacting a node. FILE can also be a configuration file of
Envoy's rate limit service, or a directory of such files. Errors include the file, line and
field.

Exits with 0 if the file is valid, even with warnings, and with 2 otherwise.`,
		Example: "  ringlimit rules validate rules.yaml",
		Args:    exactArgs(1),
		RunE: func(_ *cobra.Command, args []string) error {
			set, err := rulefile.Source{Name: args[0], Folder: &rulefile.Folder{Merge: merge}}.Load()
			if err == nil {
				err = set.Check()
			}
			if err != nil {
				return err
			}
			v := validation{File: args[0], Valid: true, Warnings: append([]string{}, rulefile.Warnings(set)...)}
			for range set.Rules() {
				v.Rules++
			}
			if c.out.format == textFormat {
				for _, warning := range v.Warnings {
					fmt.Fprintln(c.stderr, "warning:", warning)
				}
			}
			return c.out.print(v, v.text)
		},
	}
	cmd.Flags().BoolVar(&merge, "merge", false, "let several files in a directory define the same domain, like Envoy's MERGE_DOMAIN_CONFIG variable")
	return cmd
}

func (v validation) text(w io.Writer) {
	fmt.Fprintf(w, "%s: %s, valid\n", v.File, plural(v.Rules, "rule"))
}

func readRules(name string) (*rules.Set, error) {
	return rulefile.Source{Name: name, Folder: &rulefile.Folder{Merge: true}}.Load()
}
