package main

import (
	"fmt"
	"io"
	"strings"

	"github.com/spf13/cobra"

	adminapi "github.com/ringlimit/ringlimit/internal/admin"
)

func (c *command) begin() *cobra.Command {
	return c.withAdminFlags(&cobra.Command{
		Use:   "begin",
		Short: "Start serving without waiting for missing nodes",
		Long: `Tell a node that is waiting for other nodes to start the cluster without them. Any other
waiting nodes then join that cluster. A node's /readyz endpoint says why the node is waiting.

The command also ends a split wait, in which a running cluster leaves the counters of several
silent members alone for --split-wait. Use it if you know that those members are down.

Counters stored only on the missing nodes are lost, so some clients get a fresh quota.

Run this command against one node only. If you run it against two nodes that cannot reach
each other, they start two clusters that each allow the full limit.`,
		Example: "  ringlimit begin --admin http://10.0.0.1:7704 --admin-token-file admin.token",
		Args:    exactArgs(0),
		RunE: func(cmd *cobra.Command, _ []string) error {
			node, err := c.admin.client()
			if err != nil {
				return err
			}
			node.ExtendTimeout(adminapi.BeginTime)
			var begun adminapi.Begun
			body, err := node.Post(cmd.Context(), "/v1/begin", struct{}{}, &begun)
			if err != nil {
				return err
			}
			return c.out.show(body, func(w io.Writer) {
				fmt.Fprintf(w, "%s has started serving; members: %s\n", begun.Node, strings.Join(begun.Members, ", "))
			})
		},
	})
}
