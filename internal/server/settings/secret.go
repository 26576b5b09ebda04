package settings

import (
	"errors"
	"regexp"
	"strings"
)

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

// generatedSecret matches a secret as openssl prints it, in hex or in padded base64.
var generatedSecret = regexp.MustCompile(`^([[:xdigit:]]{32,}|[[:alnum:]+/]{22,}==?)$`)

// noteIfSecretLike keeps a value out of later errors if it may be a secret that was put into the wrong setting.
func (s *Settings) noteIfSecretLike(value string) {
	if generatedSecret.MatchString(value) {
		s.secretLike = append(s.secretLike, value)
	}
}

// hideSecrets removes the noted values from an error.
func (s *Settings) hideSecrets(err error) error {
	for _, value := range s.secretLike {
		if text := err.Error(); strings.Contains(text, value) {
			err = errors.New(strings.ReplaceAll(text, value, "…") + " (the value is not shown, because it may be a secret)")
		}
	}
	return err
}
