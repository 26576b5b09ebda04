package main

import (
	"errors"
	"fmt"
	"net"

	"github.com/spf13/cobra"

	"github.com/ringlimit/ringlimit/internal/server/kubesecret"
)

// createSecret is hidden, because only a Job of the Helm chart runs it.
func (c *command) createSecret() *cobra.Command {
	return &cobra.Command{
		Use:     "create-secret NAME",
		Short:   "Create the Helm chart's Kubernetes Secret, unless it exists",
		Example: "  ringlimit create-secret ringlimit",
		Hidden:  true,
		Args:    exactArgs(1),
		RunE: func(cmd *cobra.Command, args []string) error {
			host, _ := c.env("KUBERNETES_SERVICE_HOST")
			port, _ := c.env("KUBERNETES_SERVICE_PORT")
			if host == "" || port == "" {
				return errors.New("this command runs only in a Kubernetes pod")
			}
			created, err := kubesecret.Create(cmd.Context(), net.JoinHostPort(host, port), kubesecret.AccountDir, args[0])
			if err != nil {
				return fmt.Errorf("cannot create the Secret %s: %w", args[0], err)
			}
			outcome := "already exists"
			if created {
				outcome = "was created"
			}
			_, err = fmt.Fprintf(c.out.w, "the Secret %s %s\n", args[0], outcome)
			return err
		},
	}
}
