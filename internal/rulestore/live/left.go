package live

import (
	"crypto/rand"
	"errors"
	"io"
	"os"
	"path/filepath"
	"slices"
	"strings"

	"github.com/ringlimit/ringlimit/internal/files/wholefile"
	"github.com/ringlimit/ringlimit/internal/rulestore/replicated"
)

// leftSuffix ends the name of a file that [Rules.Leave] has written. It has a JSON array of entries.
const leftSuffix = ".left-rules"

// Leave saves the bans, exemptions and raises of a process that stops while another process has the data directory. It
// leaves out what a rule file has brought, because that must end with a deploy that is rolled back.
func (r *Rules) Leave(dir string) error {
	entries := r.store.entriesToLeave()
	if len(entries) == 0 {
		return nil
	}
	_, err := wholefile.Write(filepath.Join(dir, rand.Text()+leftSuffix), func(file io.Writer) error {
		return replicated.Encode(file, slices.Values(entries))
	})
	return err
}

func (s *Store) entriesToLeave() (entries []Entry) {
	s.mu.Lock()
	defer s.mu.Unlock()
	for e := range s.entries.Snapshot() {
		_, isConfigured := s.entries.Find(fileRecord(e.Name))
		if isRaise(e.Name) || e.Name.Kind.IsList() && !isConfigured {
			entries = append(entries, e)
		}
	}
	return entries
}

// AdoptLeft merges what [Rules.Leave] has saved in this node's data directory, and deletes those files.
func (r *Rules) AdoptLeft(dir string) error {
	files, err := os.ReadDir(dir)
	for _, file := range files {
		if strings.HasSuffix(file.Name(), leftSuffix) {
			err = errors.Join(err, r.adoptFile(filepath.Join(dir, file.Name())))
		}
	}
	return err
}

func (r *Rules) adoptFile(path string) error {
	content, err := os.ReadFile(path)
	if err != nil {
		return err
	}
	entries, err := replicated.Decode[entryFormat](content)
	if err == nil {
		err = r.mergeAndWarn(entries)
	}
	if err != nil {
		return errors.Join(err, os.Rename(path, path+".damaged"))
	}
	s := r.store
	s.mu.Lock()
	defer s.mu.Unlock()
	if s.file == nil {
		return nil
	}
	if err := s.file.EnsureSaved(); err != nil {
		return err
	}
	return os.Remove(path)
}
