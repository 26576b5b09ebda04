package main

import (
	"fmt"
	"io"

	"github.com/spf13/cobra"

	adminapi "github.com/ringlimit/ringlimit/internal/admin"
)

func (c *command) diffRules() *cobra.Command {
	return c.withAdminFlags(&cobra.Command{
		Use:   "diff FILE",
		Short: "Compare a rule file with the active rules",
		Long: `Show how a rule file differs from the active rules of a node.

Tiers and client entries that you added through the admin API are listed as removed if the
file lacks them. However, they stay active when you reload the file.

Exits with 0 if there is no difference, 1 if there is a difference, and 2 on an error.`,
		Example: "  ringlimit rules diff rules.yaml",
		Args:    exactArgs(1),
		RunE: func(cmd *cobra.Command, args []string) error {
			file, err := readRules(args[0])
			if err != nil {
				return err
			}
			node, err := c.admin.client()
			if err != nil {
				return err
			}
			changes, err := node.Diff(cmd.Context(), file)
			if err != nil {
				return err
			}
			err = c.out.print(adminapi.Diff{Changes: changes}, func(w io.Writer) {
				for _, change := range changes {
					fmt.Fprintln(w, change)
				}
			})
			if err == nil && len(changes) > 0 {
				return errDiffers
			}
			return err
		},
	})
}
