package main

import (
	"fmt"
	"io"

	"github.com/spf13/cobra"

	"github.com/ringlimit/ringlimit/internal/admin/apiclient"
)

// readiness is the response to GET /readyz.
type readiness struct {
	Status string `json:"status"`
	Reason string `json:"reason"`
}

func (c *command) ready() *cobra.Command {
	cmd := &cobra.Command{
		Use:   "ready",
		Short: "Check whether one node is ready for requests",
		Long: `Check whether one node has joined its cluster and is ready for requests. Unlike "ringlimit status",
the command ignores the problems of other nodes, so it suits a container's health check.

Exits with 0 if the node is ready, 1 if it is not, and 2 if it cannot be reached.`,
		Example: "  ringlimit ready",
		Args:    exactArgs(0),
		RunE: func(cmd *cobra.Command, _ []string) error {
			node, err := c.server.client()
			if err != nil {
				return err
			}
			var answer readiness
			body, err := node.Get(cmd.Context(), apiclient.ReadyPath, &answer)
			if err != nil {
				return err
			}
			err = c.out.show(body, answer.print)
			if err == nil && !answer.isReady() {
				return errUnhealthy
			}
			return err
		},
	}
	c.server.bind(cmd.Flags())
	return cmd
}

func (r *readiness) isReady() bool { return r.Status == "ok" }

func (r *readiness) print(w io.Writer) {
	if r.isReady() {
		fmt.Fprintln(w, "ready")
		return
	}
	fmt.Fprintln(w, "not ready:", printable(r.Reason))
}
