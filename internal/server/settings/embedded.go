package settings

import (
	"errors"
	"slices"
	"strings"
)

// NamespaceVariable keeps a program's limits in code apart from those of other programs.
const NamespaceVariable = "RINGLIMIT_NAMESPACE"

// LoadEmbedded is [Settings.Load] for a node inside another program, which has no flags. It reads no settings file
// either, so that the program need not link a YAML decoder for it. environ lists all variables, as os.Environ does.
// Errors and warnings name settings by their variables.
func (s *Settings) LoadEmbedded(environ []string) (warnings []error, err error) {
	s.Spell = Variable
	s.embedded = true
	env := LookupIn(environ)
	if env.Get(Variable("config")) != "" {
		return nil, errors.New("RINGLIMIT_CONFIG: an embedded node reads no settings file; set a RINGLIMIT_ variable for each setting")
	}
	err = newLoader(s).fromEnvironment(env)
	var serversErr error
	s.Servers, serversErr = readServers(env)
	if s.UsesServers() && len(s.Join) > 0 {
		return nil, errServersAndJoin
	}
	s.Namespace = env.Get(NamespaceVariable)
	s.applyDefaultZone(env)
	s.ReadSecretVariables(env)
	if err := errors.Join(err, serversErr, s.Validate()); err != nil {
		return nil, err
	}
	warnings = append(UnknownVariables(environ), s.Warnings()...)
	if s.UsesServers() {
		return append(warnings, s.unusedWithServers()...), nil
	}
	warnings = slices.Concat(warnings, unusedWithoutServers(env), s.aloneOnServerless(env))
	for _, setting := range serverSettings() {
		if s.Origins[setting] != "" {
			warnings = append(warnings, s.Errorf(setting, "has no effect, because an embedded node leaves its ports for clients and operators to the program"))
		}
	}
	return warnings, nil
}

// serverSettings returns the settings for ports that only the server opens.
func serverSettings() []string {
	return []string{
		"http", "grpc", "spoe", "admin", "admin-names", "tls-cert", "tls-key", "client-ca", "client-certs", "token-file",
		"envoy-deadline", "shutdown-delay",
	}
}

// LookupIn returns the variables in a list like that of os.Environ.
func LookupIn(environ []string) Env {
	return func(name string) (string, bool) {
		for _, variable := range environ {
			if value, found := strings.CutPrefix(variable, name+"="); found {
				return value, true
			}
		}
		return "", false
	}
}

// AsksForCluster reports whether any setting implies that there are other nodes, or that other nodes may join.
func (s *Settings) AsksForCluster() bool {
	hasAddress := s.Origins["peer"] != "" || s.Origins["gossip"] != "" || s.Advertise != ""
	return hasAddress || len(s.Join) > 0 || s.Expect > 1 || !s.Owner || s.Region != ""
}
