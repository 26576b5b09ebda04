package settings

import (
	"fmt"
	"strings"

	"github.com/ringlimit/ringlimit/internal/transport/trust"
)

// These variables hold the cluster secret itself, for platforms that cannot mount a file. They have no flags, because
// every user of a machine can read a command line.
const (
	secretVariable    = "RINGLIMIT_SECRET"
	oldSecretVariable = "RINGLIMIT_OLD_SECRET" // accepted as well while the secret is rotated
)

// minSecret is the length of the shortest secret, in bytes.
const minSecret = 16

// ReadSecretVariables sets Secrets from the environment.
func (s *Settings) ReadSecretVariables(env Env) {
	s.Secrets = nil
	for _, name := range []string{secretVariable, oldSecretVariable} {
		value, _ := env(name)
		if strings.TrimSpace(value) == "" {
			return
		}
		s.Secrets = append(s.Secrets, value)
	}
}

// HasSecret reports whether a file or a variable gives the node a cluster secret.
func (s *Settings) HasSecret() bool { return len(s.SecretFiles) > 0 || len(s.Secrets) > 0 }

// secrets checks the secrets in variables, unless files take their place.
func (v *validation) secrets() {
	if len(v.SecretFiles) > 0 {
		return
	}
	names := []string{secretVariable, oldSecretVariable}
	for i, value := range v.Secrets {
		length := len(trust.SecretOfFile([]byte(value)))
		if length < minSecret {
			v.problems = append(v.problems, fmt.Errorf("%s: the secret is %d bytes long; at least %d are needed (openssl rand -hex 32 makes one)", names[i], length, minSecret))
		}
	}
}
