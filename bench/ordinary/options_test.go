package main

import (
	"io"
	"os"
	"path/filepath"
	"strings"
	"testing"
)

func TestSelection(t *testing.T) {
	dir := t.TempDir()
	for _, program := range []string{"redis-server", "nginx", "old"} {
		if err := os.WriteFile(filepath.Join(dir, program), nil, 0o700); err != nil {
			t.Fatal(err)
		}
	}
	t.Setenv("PATH", dir)
	for args, want := range map[string]string{
		"--only http,go":                          "http go alone pipelined wait",
		"--only go-saturated --redis wait":        "go-saturated wait",
		"--only http --redis none --baseline old": "http http-baseline",
		"--only nginx,envoy":                      "nginx nginx-alone (envoy is not in the PATH)",
	} {
		opts, err := parseOptions(strings.Fields(args), io.Discard)
		if err != nil {
			t.Fatal(err)
		}
		var got []string
		for _, w := range workloads() {
			sides, skipped := opts.sides(w)
			for _, s := range sides {
				got = append(got, s.name)
			}
			for _, message := range skipped {
				_, reason, _ := strings.Cut(message, ": ")
				reason, _, _ = strings.Cut(reason, ".")
				got = append(got, "("+reason+")")
			}
		}
		if strings.Join(got, " ") != want {
			t.Errorf("%s selects %v; want %s", args, got, want)
		}
	}
}

func TestInvalidOptions(t *testing.T) {
	for args, want := range map[string]string{
		"--only htp":         `"htp" is not one of production, `,
		"--redis cluster":    `"cluster" is not one of alone, `,
		"--rounds 0":         "--rounds must be",
		"--slice 0s":         "--slice must be",
		"--node-env GOGC":    "must be NAME=value",
		"--binary ./missing": "no such file",
		"http":               "select rows with --only",
	} {
		if _, err := parseOptions(strings.Fields(args), io.Discard); err == nil || !strings.Contains(err.Error(), want) {
			t.Errorf("%s: %v; want %q", args, err, want)
		}
	}
}
