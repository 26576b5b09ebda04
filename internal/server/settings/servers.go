package settings

import (
	"errors"
	"fmt"
	"maps"
	"net"
	"net/netip"
	"slices"
	"strconv"
	"strings"
	"unicode"
)

// These variables make a Go program use a separate cluster instead of an embedded node.
const (
	ServersVariable          = "RINGLIMIT_SERVERS"
	ServersTokenVariable     = "RINGLIMIT_SERVERS_TOKEN"
	ServersTokenFileVariable = "RINGLIMIT_SERVERS_TOKEN_FILE"
	ServersTLSVariable       = "RINGLIMIT_SERVERS_TLS"
	ServersCAVariable        = "RINGLIMIT_SERVERS_CA"
	ServersCertVariable      = "RINGLIMIT_SERVERS_CERT"
	ServersKeyVariable       = "RINGLIMIT_SERVERS_KEY"
)

var serversVariables = []string{
	ServersVariable, ServersTokenVariable, ServersTokenFileVariable, ServersTLSVariable, ServersCAVariable, ServersCertVariable, ServersKeyVariable,
}

// Servers says how a program reaches a separate cluster.
type Servers struct {
	Addresses        []string // of the gRPC ports; empty if the program has an embedded node
	Token, TokenFile string
	TLS              bool
	CA, Cert, Key    string // the names of PEM files
}

// readServers reads the variables of Servers.
func readServers(env Env) (Servers, error) {
	s := Servers{
		Token: env.Get(ServersTokenVariable), TokenFile: env.Get(ServersTokenFileVariable),
		CA: env.Get(ServersCAVariable), Cert: env.Get(ServersCertVariable), Key: env.Get(ServersKeyVariable),
	}
	isSeparator := func(c rune) bool { return c == ',' || unicode.IsSpace(c) }
	for _, server := range strings.FieldsFunc(env.Get(ServersVariable), isSeparator) {
		address, err := serverAddress(server)
		if err != nil {
			return s, fmt.Errorf("%s: %w", ServersVariable, err)
		}
		if !slices.Contains(s.Addresses, address) {
			s.Addresses = append(s.Addresses, address)
		}
	}
	if (s.Cert == "") != (s.Key == "") {
		return s, fmt.Errorf("%s and %s must be set together", ServersCertVariable, ServersKeyVariable)
	}
	hasFiles := s.CA != "" || s.Cert != ""
	s.TLS = hasFiles
	if value := env.Get(ServersTLSVariable); value != "" {
		var err error
		s.TLS, err = strconv.ParseBool(value)
		if err != nil {
			return s, fmt.Errorf("%s: is not true or false", ServersTLSVariable)
		}
	}
	if hasFiles && !s.TLS {
		return s, fmt.Errorf("%s: is false, but other variables name certificates; remove it", ServersTLSVariable)
	}
	return s, nil
}

// defaultServerPort is the default port of the gRPC API.
const defaultServerPort = "7701"

// serverAddress adds the default port to a server that has none.
func serverAddress(server string) (string, error) {
	if strings.Contains(server, "@") { // the error must not show a password
		return "", fmt.Errorf("has a user name or a password; write only host:port, and put the token into %s", ServersTokenVariable)
	}
	if generatedSecret.MatchString(server) {
		return "", fmt.Errorf("is not a host name; the value is not shown because it may be the token, which goes into %s", ServersTokenVariable)
	}
	if strings.HasPrefix(server, "unix:") {
		return server, nil
	}
	if strings.Contains(server, "/") {
		return "", fmt.Errorf("%q is a URL; write only the host, or the host and its gRPC port, such as ringlimit:%s", server, defaultServerPort)
	}
	if ip, err := netip.ParseAddr(strings.Trim(server, "[]")); err == nil {
		return net.JoinHostPort(ip.String(), defaultServerPort), nil
	}
	if !strings.Contains(server, ":") {
		return net.JoinHostPort(server, defaultServerPort), nil
	}
	_, port, _ := net.SplitHostPort(server)
	if number, err := strconv.ParseUint(port, 10, 16); err != nil || number == 0 {
		return "", fmt.Errorf("%q is not a host and a port, such as ringlimit:%s", server, defaultServerPort)
	}
	return server, nil
}

// UsesServers reports whether the program uses a separate cluster.
func (s *Settings) UsesServers() bool { return len(s.Servers.Addresses) > 0 }

// settingsWithServers are the settings that still have an effect in a program that uses a separate cluster.
var settingsWithServers = []string{
	"trusted-proxies", "client-ip-header", "proxy-count", "identity-attributes", "max-retry-wait",
	"deadline", "memory", "fallback-capacity", "rules", "ignore-path-case", "admin-token-file",
}

var errServersAndJoin = errors.New("RINGLIMIT_SERVERS and RINGLIMIT_JOIN are both set; keep RINGLIMIT_SERVERS to use a separate cluster, " +
	"or RINGLIMIT_JOIN to make this service's instances a cluster")

// unusedWithServers returns a warning for each variable that only a node would read.
func (s *Settings) unusedWithServers() (warnings []error) {
	const problem = "has no effect, because " + ServersVariable + " is set and this program has no node"
	for _, setting := range slices.Sorted(maps.Keys(s.Origins)) {
		if !slices.Contains(settingsWithServers, setting) {
			warnings = append(warnings, s.Errorf(setting, problem))
		}
	}
	if s.Secret != "" {
		warnings = append(warnings, fmt.Errorf("%s: %s; a token for the servers goes into %s", SecretVariable, problem, ServersTokenVariable))
	}
	return warnings
}

// unusedWithoutServers returns a warning for each variable that needs RINGLIMIT_SERVERS.
func unusedWithoutServers(env Env) (warnings []error) {
	for _, name := range serversVariables {
		if env.Get(name) != "" {
			warnings = append(warnings, fmt.Errorf("%s: has no effect, because %s names no server", name, ServersVariable))
		}
	}
	return warnings
}

// serverlessVariables are set by the platforms that freeze instances, and give them no way to reach each other.
var serverlessVariables = []string{
	"K_SERVICE", "FUNCTION_TARGET", "GAE_SERVICE", "AWS_LAMBDA_FUNCTION_NAME", "FUNCTIONS_WORKER_RUNTIME", "VERCEL",
}

// aloneOnServerless returns a warning if the program counts alone on a serverless platform.
func (s *Settings) aloneOnServerless(env Env) []error {
	if s.AsksForCluster() {
		return nil
	}
	for _, name := range serverlessVariables {
		if value, _ := env(name); value != "" {
			return []error{fmt.Errorf("this instance counts alone on a serverless platform (%s is set), so every instance allows "+
				"the whole limit, and forgets its counters when it stops; set %s to use a separate cluster", name, ServersVariable)}
		}
	}
	return nil
}
