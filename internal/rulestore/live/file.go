package live

import (
	"fmt"
	"os"

	"github.com/ringlimit/ringlimit/internal/files/keptfile"
	"github.com/ringlimit/ringlimit/internal/rulestore/replicated"
)

// FileIn is the file in a data directory in which a store outlives its node. After its first
// line it has a JSON array of entries. A name may occur more than once; its latest entry counts.
func FileIn(dir string) keptfile.File {
	return replicated.KeptFile(dir, "replicated-rules", "ringlimit-rules/1")
}

func storageIn(dir string) replicated.Storage { return FileIn(dir).Growing(replicated.ArrayEnd) }

// keepIn has every change written to a file in dir before it is in force; dir is
// made if it is not there. What the file holds already is in force at once. The
// strings are warnings to log; the error means that the file cannot be used, and
// that nothing was read.
func (s *Store) keepIn(dir string) (warnings []string, err error) {
	if err := os.MkdirAll(dir, 0o700); err != nil {
		return nil, err
	}
	file := replicated.NewFile(s.entries, storageIn(dir))
	entries, warnings, err := file.Load()
	if err != nil {
		return warnings, err
	}
	merged, more, err := s.merge(entries)
	freeLists(merged)
	if err != nil {
		return warnings, fmt.Errorf("%s: %w", FileIn(dir).Path(), err)
	}
	s.mu.Lock()
	defer s.mu.Unlock()
	if merged >= s.entries.Len() {
		file.MarkComplete()
	}
	s.file = file
	if err := s.replaceReadableFile(); err != nil {
		more = append(more, readableFileWarning(err))
	}
	return append(warnings, more...), nil
}

// save writes changes that the store does not have yet. s.mu is held.
func (s *Store) save(changed []Entry) error {
	if s.file == nil {
		return nil
	}
	return s.file.Save(changed)
}

// replaceReadableFile rewrites the file if it has keys that the store has renamed. s.mu is held.
func (s *Store) replaceReadableFile() error {
	if !s.hasReadableFile || s.file == nil {
		return nil
	}
	err := s.file.Replace()
	s.hasReadableFile = err != nil
	return err
}

func readableFileWarning(err error) string {
	return fmt.Sprintf("the data directory may still have readable keys, because the rules cannot be saved: %v", err)
}

// retryReplacingFile repeats a replaceReadableFile that has failed, which was reported then.
func (s *Store) retryReplacingFile() {
	s.mu.Lock()
	defer s.mu.Unlock()
	_ = s.replaceReadableFile()
}

// saveAfterHang rewrites the file, if there is one, once a hung disk responds again.
func (s *Store) saveAfterHang() {
	s.mu.Lock()
	defer s.mu.Unlock()
	if s.file != nil {
		s.file.SaveAfterHang()
	}
}

// ensureSaved returns an error unless the file, if there is one, has all entries.
func (s *Store) ensureSaved() error {
	s.mu.Lock()
	defer s.mu.Unlock()
	if s.file == nil {
		return nil
	}
	return s.file.EnsureSaved()
}
