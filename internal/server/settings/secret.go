package settings

import "strings"

// These variables hold the cluster secret itself, for platforms that cannot mount a file. They have no flags, because
// every user of a machine can read a command line.
const (
	SecretVariable    = "RINGLIMIT_SECRET"
	OldSecretVariable = "RINGLIMIT_OLD_SECRET" // accepted as well while the secret is rotated
)

// ReadSecretVariables sets Secret and OldSecret from the environment.
func (s *Settings) ReadSecretVariables(env Env) {
	read := func(name string) string {
		value, _ := env(name)
		if strings.TrimSpace(value) == "" {
			return ""
		}
		return value
	}
	s.Secret = read(SecretVariable)
	s.OldSecret = read(OldSecretVariable)
}

// HasSecret reports whether a file or a variable gives the node a cluster secret.
func (s *Settings) HasSecret() bool { return len(s.SecretFiles) > 0 || s.Secret != "" }
