// Package statedir chooses the default data directory of a node that runs alone. It only computes paths.
package statedir

import (
	"errors"
	"net"
	"net/url"
	"os"
	"path/filepath"
	"runtime"
	"strings"
	"testing"
)

// ErrNoHome means that the user has no private place for files.
var ErrNoHome = errors.New("the user has no home directory of its own, and neither STATE_DIRECTORY nor XDG_STATE_HOME is set")

// Env returns an environment variable, like os.LookupEnv.
type Env = func(name string) (string, bool)

// Path returns the directory of the deployment with these names. It returns "" if there is to be none: for a
// deployment without names, in a test binary, and with STATE_DIRECTORY=/dev/null.
func Path(env Env, names []string) (string, error) {
	if testing.Testing() {
		return "", nil
	}
	return pathOn(runtime.GOOS, env, names)
}

func pathOn(system string, env Env, names []string) (string, error) {
	if given, _ := env("STATE_DIRECTORY"); given == os.DevNull || len(names) == 0 {
		return "", nil
	}
	base := baseOn(system, env)
	if base == "" {
		return "", ErrNoHome
	}
	elements := []string{base, "ringlimit"}
	for _, name := range names {
		elements = append(elements, fileName(name))
	}
	return filepath.Join(elements...), nil
}

// baseOn returns the directory for the state of the user's programs, or "".
func baseOn(system string, env Env) string {
	listed, _ := env("STATE_DIRECTORY")
	first, _, _ := strings.Cut(listed, string(filepath.ListSeparator)) // systemd lists all directories of the unit
	if filepath.IsAbs(first) {
		return first
	}
	if dir := absolute(env, "XDG_STATE_HOME"); dir != "" {
		return dir
	}
	if system == "windows" {
		return absolute(env, "LOCALAPPDATA")
	}
	home := absolute(env, "HOME")
	switch {
	case home == "" || isShared(home):
		return ""
	case system == "darwin":
		return filepath.Join(home, "Library", "Application Support")
	}
	return filepath.Join(home, ".local", "state")
}

// absolute ignores a relative path, which would lead elsewhere from each release's folder.
func absolute(env Env, variable string) string {
	path, _ := env(variable)
	if !filepath.IsAbs(path) {
		return ""
	}
	return path
}

// isShared reports whether all users can write to the directory, as with HOME=/tmp.
func isShared(dir string) bool {
	info, err := os.Stat(dir)
	return err == nil && info.Mode().Perm()&0o002 != 0
}

// fileName returns a different element of a path for each name.
func fileName(name string) string {
	escaped := url.QueryEscape(name)
	if strings.HasPrefix(escaped, ".") {
		return "%2E" + escaped[1:]
	}
	return escaped
}

// Listener returns the names of a server that listens on the address. Port 0 has none, because nothing identifies
// such a server after a restart. A server keeps its names when it is opened to other machines.
func Listener(command, address string) []string {
	host, port, err := net.SplitHostPort(address)
	if err != nil || strings.Trim(port, "0") == "" {
		return nil
	}
	switch host {
	case "", "0.0.0.0", "::", "127.0.0.1", "localhost":
		return []string{command, port}
	}
	return []string{command, host + "-" + port}
}
