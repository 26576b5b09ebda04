package main

import (
	"context"
	"fmt"
	"os/exec"
	"regexp"
	"slices"
	"strings"

	"github.com/ringlimit/ringlimit/bench/report"
)

func describeMachine() string {
	m := report.ThisMachine(0)
	return fmt.Sprintf("%s, %d cores, load average %s before the run, %s, %s", m.CPU, m.Cores, m.Load, m.OS, m.Go)
}

// programVersions returns the versions of the other programs that took part.
func programVersions(ctx context.Context, tables []table) (versions []string) {
	var programs []string
	for _, t := range tables {
		for _, s := range t.sides {
			if s.needs.Name != "" && !slices.Contains(programs, s.needs.Name) {
				programs = append(programs, s.needs.Name)
			}
		}
	}
	number := regexp.MustCompile(`\d+\.\d+\.\d+`)
	for _, program := range programs {
		flag := "--version"
		if program == "nginx" {
			flag = "-v"
		}
		output, _ := exec.CommandContext(ctx, program, flag).CombinedOutput() // on failure, only the name is shown
		versions = append(versions, strings.TrimSpace(program+" "+number.FindString(string(output))))
	}
	return versions
}

// describe says how the figures were measured.
func (o *options) describe() string {
	settings := "default settings"
	if changes := slices.Concat(o.subject.env, o.subject.flags); len(changes) > 0 {
		settings = "`" + strings.Join(changes, " ") + "`"
	}
	transport := "without TLS except for the production rules"
	if o.tls {
		transport = "with TLS between them"
	}
	return fmt.Sprintf("Three nodes with %s, %s. Figures are medians (--rounds %d --slice %v); ratios also show the lowest and highest round.",
		settings, transport, o.rounds, o.slice)
}
