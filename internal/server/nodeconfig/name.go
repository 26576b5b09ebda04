package nodeconfig

import (
	"crypto/rand"
	"crypto/sha256"
	"encoding/hex"
	"errors"
	"fmt"
	"io"
	"io/fs"
	"log/slog"
	"net"
	"os"
	"path/filepath"
	"regexp"
	"strings"

	"github.com/ringlimit/ringlimit/internal/files/textfile"
	"github.com/ringlimit/ringlimit/internal/files/wholefile"
	"github.com/ringlimit/ringlimit/internal/server/settings"
	"github.com/ringlimit/ringlimit/owner/disk"
)

// nodeName returns the node's name in the ring: the given name, or the ID in its data
// directory, or else its host and gossip port. All of them survive a restart. With a random
// name, the node's counters would move each time.
func nodeName(s *settings.Settings, hostname func() (string, error), log *slog.Logger) (string, error) {
	if s.Name != "" {
		return s.Name, nil
	}
	if s.DataDir != "" {
		id, err := ownID(s.DataDir)
		if err == nil {
			return id, nil
		}
		err = s.Locate("data-dir", err)
		if !errors.Is(err, errNoID) {
			return "", err
		}
		sharesVolume := len(s.Join) == 1 && errors.Is(err, errInUse) // as the instances of a service may
		if !sharesVolume {
			log.Warn("the node is named after its host and gossip port", "error", err)
		}
	}
	host, err := hostname()
	if err != nil {
		return "", s.Errorf("name", "is not set, and the host name is not available: %w", err)
	}
	_, port, err := net.SplitHostPort(s.Gossip)
	if err != nil || port == "0" {
		return "", s.Errorf("name", "is required when --gossip has no fixed port, unless --data-dir is set")
	}
	return NameFromHost(host, "-"+port), nil
}

// maxName is the length of the longest name; see ringlimit.Config.
const maxName = 64

// NameFromHost returns host and suffix as a valid name. If the host is too long or has invalid
// characters, the name also has a hash of it, so that hosts with similar names stay different.
func NameFromHost(host, suffix string) string {
	readable := strings.Map(func(c rune) rune {
		if c <= ' ' || c > '~' || c == '/' {
			return '-'
		}
		return c
	}, host)
	if name := host + suffix; readable == host && len(name) <= maxName {
		return name
	}
	sum := sha256.Sum256([]byte(host))
	suffix = "-" + hex.EncodeToString(sum[:6]) + suffix
	return readable[:min(len(readable), maxName-len(suffix))] + suffix
}

// idFile is the file with the node's ID in its data directory.
const idFile = "node-id"

// errNoID is in the error if a data directory has no ID for this process, and cannot get one now.
// That is no reason not to start.
var errNoID = errors.New("this node has no ID")

var errInUse = fmt.Errorf("%w: another process is using the directory", errNoID)

// ownID returns the ID in a data directory, unless another process runs under it.
func ownID(dir string) (string, error) {
	id, err := storedID(dir)
	if err == nil && disk.InUse(dir) {
		return "", errInUse
	}
	return id, err
}

// storedID reads the ID in a data directory, or creates one. A damaged file is an error,
// because with another ID this would be another node.
func storedID(dir string) (string, error) {
	file := filepath.Join(dir, idFile)
	data, err := textfile.ReadFile(file, 64)
	if errors.Is(err, fs.ErrNotExist) {
		return newID(dir, file)
	}
	if err != nil {
		return "", err
	}
	id := strings.TrimSpace(string(data)) // an editor may have added some
	if ok, _ := regexp.MatchString(`^node-[0-9a-f]{16}$`, id); !ok {
		return "", fmt.Errorf("%s: is damaged: it contains %q instead of node- and 16 hexadecimal digits; restore it, set --name, or delete it to start as a new node", file, data)
	}
	return id, nil
}

func newID(dir, file string) (string, error) {
	var random [8]byte
	rand.Read(random[:]) // never fails: see crypto/rand
	id := "node-" + hex.EncodeToString(random[:])
	if err := os.MkdirAll(dir, 0o700); err != nil {
		return "", err
	}
	_, err := wholefile.Write(file, func(w io.Writer) error {
		_, err := fmt.Fprintln(w, id)
		return err
	})
	if err != nil {
		return "", fmt.Errorf("%w: %w", errNoID, err)
	}
	return id, nil
}
