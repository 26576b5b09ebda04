package main

import (
	"os/exec"
	"path/filepath"
	"slices"
	"strings"
)

// entryPoint is the name under which the image runs this program.
const entryPoint = "ringlimit-entrypoint"

// containerCommand is the entry point of the image. The image runs `ringlimit serve` by default, but a manifest
// for Envoy's service has no command either, so the environment has to tell the two apart.
func containerCommand(args []string, env lookup) []string {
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
// no rules or settings file for ringlimit. Without such a variable that service limits nothing.
func configuresEnvoyService(env lookup) bool {
	v := &variables{env: env}
	anySet := func(names ...string) bool {
		return slices.ContainsFunc(names, func(name string) bool { return v.text(name, "") != "" })
	}
	if anySet(variable("rules"), variable("config")) {
		return false
	}
	return anySet("RUNTIME_ROOT", "RUNTIME_SUBDIRECTORY", "RUNTIME_APPDIRECTORY", "RUNTIME_WATCH_ROOT") ||
		strings.EqualFold(v.text("CONFIG_TYPE", ""), "GRPC_XDS_SOTW")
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
