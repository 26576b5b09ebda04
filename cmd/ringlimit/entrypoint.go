package main

import (
	"os/exec"
	"path/filepath"
	"slices"

	"github.com/ringlimit/ringlimit/internal/envoy"
	"github.com/ringlimit/ringlimit/internal/server/settings"
)

// entryPoint is the name under which the image runs this program.
const entryPoint = "ringlimit-entrypoint"

// containerCommand is the entry point of the image. The image runs `ringlimit serve` by default, but a manifest
// for Envoy's service has no command either, so the environment has to tell the two apart.
func containerCommand(args []string, env settings.Env) []string {
	switch {
	case len(args) > 0 && isOwnProgram(args[0]):
		return commandLine(args, env)
	case configuresEnvoyService(env):
		return append([]string{"ratelimit"}, args...)
	case len(args) == 0:
		return []string{"serve"}
	}
	return args
}

func isOwnProgram(path string) bool {
	return slices.Contains([]string{"ringlimit", "ratelimit"}, filepath.Base(path))
}

// configuresEnvoyService reports whether the environment says where Envoy's service finds its limits, and names
// no rules or settings file for ringlimit.
func configuresEnvoyService(env settings.Env) bool {
	hasOwnFile := env.Get(settings.Variable("rules")) != "" || env.Get(settings.Variable("config")) != ""
	return !hasOwnFile && envoy.HasLimitSource(env)
}

// otherProgram returns the path of the program that the entry point's first argument names, or "" if that
// argument names no program or this one. A derived image or a volume may add programs, such as a wrapper that
// fetches secrets, and they run as they would without an entry point.
func otherProgram(argv []string) string {
	if len(argv) < 2 || filepath.Base(argv[0]) != entryPoint {
		return ""
	}
	path, err := exec.LookPath(argv[1])
	if err != nil || isOwnProgram(path) {
		return ""
	}
	return path
}
