package main

import (
	"context"
	"fmt"
	"slices"
	"strings"

	"github.com/ringlimit/ringlimit/bench/internal/cli"
	"github.com/ringlimit/ringlimit/internal/collections/each"
)

// programVersions returns the versions of the other programs that took part.
func programVersions(ctx context.Context, tables []table) []string {
	var programs []string
	for _, t := range tables {
		for _, s := range t.sides {
			if s.needs.Name != "" && !slices.Contains(programs, s.needs.Name) {
				programs = append(programs, s.needs.Name)
			}
		}
	}
	return each.Map(programs, func(program string) string { return cli.Version(ctx, program) })
}

// describe says how the figures were measured.
func (o *options) describe() string {
	settings := "default settings"
	if len(o.subject.env) > 0 {
		settings = "`" + strings.Join(o.subject.env, " ") + "`"
	}
	transport := "without TLS except for the production rules"
	if o.tls {
		transport = "with TLS between them"
	}
	return fmt.Sprintf("Three nodes with %s, %s. Figures are medians (--rounds %d --slice %v); ratios also show the lowest and highest round.",
		settings, transport, o.rounds, o.slice)
}
