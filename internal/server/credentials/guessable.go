package credentials

import (
	"bytes"
	"os"
	"regexp"
)

const guessableWarning = "the cluster secret is easy to guess; make a secret with openssl rand -hex 32"

// unexpanded matches what a shell or a template should have replaced, such as $(openssl rand -hex 32) or ${SECRET}. A random
// password may contain such characters too, so the whole secret has to match.
var unexpanded = regexp.MustCompile("^[\"']?(" + `\$\(.*\)|\$\{.*\}|\$[A-Z_][A-Z0-9_]*|\{\{.*\}\}|` + "`.*`)[\"']?$")

// pathLike matches a path whose first directory has a name in lowercase. Random base64 hardly ever has one.
var pathLike = regexp.MustCompile(`^(\.{1,2}|~)?/[a-z._-]{2,}/[\w./-]+$`)

// whyGuessable says why anybody could guess a secret, or returns "". The result does not contain the secret.
func whyGuessable(secret []byte) string {
	switch {
	case unexpanded.Match(secret):
		return "it looks like a command or a variable that nothing has expanded"
	case pathLike.Match(secret) || exists(string(secret)):
		return "it looks like a path; the path of a secret file belongs in RINGLIMIT_SECRET_FILE"
	case len(secret) > 0 && bytes.Count(secret, secret[:1]) == len(secret):
		return "it repeats one character"
	}
	return ""
}

func exists(path string) bool {
	_, err := os.Stat(path)
	return err == nil
}
