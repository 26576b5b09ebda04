package bootstrap

import (
	"errors"
	"io"
	"os"
	"path/filepath"
	"slices"
	"strings"

	"github.com/ringlimit/ringlimit/membership"
)

const (
	// namesFile has a line for each name under which a node ran on the data directory, the latest last.
	namesFile = "node-names"
	// maxNames is how many names the file has before the older half is dropped.
	maxNames = 1000
)

// RecordedNames returns the names under which nodes ran on a data directory. A file that cannot be read has
// none: a node then waits for those names as for any other member.
func RecordedNames(dir string) []membership.NodeID {
	f, err := os.Open(filepath.Join(dir, namesFile))
	if err != nil {
		return nil
	}
	defer f.Close()
	content, _ := io.ReadAll(io.LimitReader(f, 2*maxNames*maxID))
	var names []membership.NodeID
	for name := range strings.FieldsSeq(string(content)) {
		names = append(names, membership.NodeID(name))
	}
	return names
}

// RecordName adds a name to RecordedNames. It appends, because several processes may share the directory.
func RecordName(dir string, name membership.NodeID) error {
	names := RecordedNames(dir)
	recent := names[max(0, len(names)-maxNames/2):]
	if slices.Contains(recent, name) {
		return nil
	}
	mode, lines := os.O_APPEND, []membership.NodeID{name}
	if len(names) >= maxNames {
		mode, lines = os.O_TRUNC, append(recent, name)
	}
	var content []byte
	for _, line := range lines {
		content = append(append(content, line...), '\n')
	}
	f, err := os.OpenFile(filepath.Join(dir, namesFile), os.O_WRONLY|os.O_CREATE|mode, 0o600)
	if err != nil {
		return err
	}
	_, err = f.Write(content)
	return errors.Join(err, f.Sync(), f.Close())
}
