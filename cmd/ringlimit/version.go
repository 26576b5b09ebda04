package main

import (
	"fmt"
	"io"

	"github.com/spf13/cobra"

	"github.com/ringlimit/ringlimit/internal/node/buildinfo"
)

func (c *command) version() *cobra.Command {
	return &cobra.Command{
		Use:     "version",
		Short:   "Print the version",
		Example: "  ringlimit version --output json",
		Args:    exactArgs(0),
		RunE:    func(*cobra.Command, []string) error { return c.printVersion() },
	}
}

func (c *command) printVersion() error {
	b := buildinfo.Read()
	return c.out.print(b, func(w io.Writer) { printBuild(w, b) })
}

func printBuild(w io.Writer, b buildinfo.Build) {
	fmt.Fprintf(w, "ringlimit %s %s %s", b.Version, b.Go, b.Platform)
	if b.Revision != "" {
		fmt.Fprintf(w, " (%s) %s", b.Revision, b.Date)
	}
	fmt.Fprintln(w)
}
