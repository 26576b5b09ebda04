package textfile

import (
	"errors"
	"fmt"
	"io/fs"
	"os"
	"path/filepath"
	"strings"
)

// shortestSecret is the length of the shortest secret or token.
const shortestSecret = 16

// ReadSecretFile is like [ReadFile], for a file with a secret or a token; see [HideSecret].
func ReadSecretFile(name string, limit int) ([]byte, error) {
	data, err := ReadFile(name, limit)
	return data, HideSecret(err)
}

// HideSecret removes the name from an error about opening a file, if the name may be a secret. People sometimes give a secret,
// a token or a private key in place of its file's name.
func HideSecret(err error) error {
	failure, isPathError := errors.AsType[*fs.PathError](err)
	if isPathError && mayBeSecret(failure.Path) {
		return fmt.Errorf("%w; this setting takes the path of a file, and its value is not shown because it may be the secret itself", failure.Err)
	}
	return err
}

// mayBeSecret reports whether a name is long enough for a secret, and not even its first element exists. A secret in base64 may
// contain slashes.
func mayBeSecret(name string) bool {
	name = filepath.ToSlash(name)
	if len(name) < shortestSecret || strings.HasPrefix(name, "./") {
		return false
	}
	if end := strings.Index(name[2:], "/"); end >= 0 {
		name = name[:2+end]
	}
	_, err := os.Lstat(name)
	return err != nil
}
