package credentials

import (
	"bytes"
	"fmt"
	"log/slog"
	"os"
	"unicode/utf8"

	"github.com/ringlimit/ringlimit/internal/files/textfile"
	"github.com/ringlimit/ringlimit/internal/transport/trust"
)

// Limits on the secret: a shorter one can be guessed, and a longer file is probably the wrong one.
const (
	minSecret = 16
	maxSecret = 4096
)

// parseSecret returns the cluster's secret: the content of the file, without the one line end that
// editors add. All nodes must get the same bytes, even nodes of other versions. So anything
// else that an editor may have added stays, with a warning.
func parseSecret(file string, data []byte, log *slog.Logger) ([]byte, error) {
	warnIfReadable(file, "secret", log)
	secret := trust.SecretOfFile(data)
	if unseen := hiddenPart(secret); unseen != "" {
		log.Warn("the secret file contains characters that are easy to miss; every node must have the same file, byte for byte", "file", file, "holds", unseen)
	}
	return secret, checkLength(file, secret)
}

// hiddenPart describes what an editor may have added to the text of a secret, or returns "".
func hiddenPart(secret []byte) string {
	text, err := textfile.Decode(secret)
	inner := bytes.TrimSpace(text)
	switch {
	case err != nil && bytes.Count(secret, []byte{0}) >= len(secret)/3, err == nil && len(text) < len(secret):
		return "a byte-order mark or UTF-16"
	case err != nil || !utf8.Valid(text):
		return "" // random bytes
	case len(inner) < len(text):
		return "leading or trailing white space"
	case bytes.ContainsAny(inner, "\r\n"):
		return "several lines"
	}
	return ""
}

func checkLength(file string, secret []byte) error {
	if len(secret) < minSecret {
		return fmt.Errorf("%s: the secret is %d bytes long; at least %d are needed (openssl rand -hex 32 makes one)", file, len(secret), minSecret)
	}
	return nil
}

func warnIfReadable(file, what string, log *slog.Logger) {
	const groupReadable = 0o440 // Kubernetes and our packages give a file of root to the group of the process
	if info, err := os.Stat(file); err == nil && info.Mode().Perm()&0o077 != 0 && info.Mode().Perm() != groupReadable {
		log.Warn("the "+what+" is readable by other users; run chmod 600 on the file", "file", file, "mode", info.Mode().Perm().String())
	}
}
