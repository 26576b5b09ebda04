package main

import (
	"os"

	"github.com/spf13/cobra"

	"github.com/ringlimit/ringlimit/internal/envoy"
)

func (c *command) ratelimit() *cobra.Command {
	return &cobra.Command{
		Use:   "ratelimit",
		Short: "Run a node as a drop-in replacement for Envoy's rate limit service",
		Long: `Run a node as a drop-in replacement for Envoy's rate limit service, without Redis. The node
uses that service's environment variables, ports (8080, 8081 and 6070), paths and metrics,
and reads the same configuration from files or an xDS server. If you rename the ringlimit
executable to "ratelimit", it runs this command automatically.

In Kubernetes, nodes find each other through the Service that has the name of their
Deployment. To use another Service, set RINGLIMIT_SERVICE. Outside Kubernetes, set
RINGLIMIT_JOIN. The other settings of "ringlimit serve" also work as environment variables.
See docs/envoy.md.`,
		Example:            "  RUNTIME_ROOT=/data RUNTIME_SUBDIRECTORY=ratelimit ringlimit ratelimit",
		DisableFlagParsing: true,
		RunE: func(cmd *cobra.Command, args []string) error {
			help, ignored := c.serviceArguments(args)
			if help {
				return cmd.Help()
			}
			c.queueOutput()
			replica, err := envoy.Configure(c.env, os.Environ(), c.stderr)
			if err != nil {
				return err
			}
			if ignored > 0 {
				replica.Log.Warn("ignoring the arguments, as Envoy's service does; settings come from environment variables", "count", ignored)
			}
			return c.runServer(cmd.Context(), replica.Settings, replica.Tracing, replica.NewServer)
		},
	}
}
