package replicated

import (
	"bytes"
	"errors"
	"fmt"
	"io"
	"slices"
	"testing"

	"pgregory.net/rapid"
)

// memoryStorage is a file in memory.
type memoryStorage struct {
	content []byte
	err     error // of all writes
}

func (s *memoryStorage) Load(parse func([]byte) error) ([]string, error) {
	return nil, parse(s.content)
}

func (s *memoryStorage) Append(more []byte) error {
	if s.err == nil {
		s.content = slices.Concat(bytes.TrimSuffix(s.content, []byte(ArrayEnd)), more, []byte(ArrayEnd))
	}
	return s.err
}

func (s *memoryStorage) SaveAlone(write func(io.Writer) error) error { return s.Save(write) }

func (s *memoryStorage) Save(write func(io.Writer) error) error {
	if s.err != nil {
		return s.err
	}
	var content bytes.Buffer
	err := write(&content)
	s.content = content.Bytes()
	return err
}

func TestLawTheFileHasTheMap(t *testing.T) {
	var padding []entry // only a larger map appends to its file
	for i := range 16 {
		padding = append(padding, entry{nameOf("pad", fmt.Sprint(i)), Version{1, "n"}, nil})
	}
	rapid.Check(t, func(t *rapid.T) {
		m, storage := newMap(), new(memoryStorage)
		merge(m, padding)
		file := NewFile(m, storage)
		for range 4 {
			storage.err = rapid.SampledFrom([]error{nil, nil, errors.New("no space left")}).Draw(t, "error")
			later := m.Later(drawEntries(t))
			_ = file.Save(later)
			m.Put(later, nil)
		}
		storage.err = nil
		if err := file.EnsureSaved(); err != nil {
			t.Fatal(err)
		}
		restarted := newMap()
		entries, _, err := NewFile(restarted, storage).Load()
		if err != nil || len(entries) > 2*m.Len() {
			t.Fatalf("the file has %d entries for %d names: %v", len(entries), m.Len(), err)
		}
		merge(restarted, entries)
		checkEqual(t, restarted, modelOf(m))
	})
}

func TestADamagedFileIsOverwrittenOnlyOnceItIsCopied(t *testing.T) {
	storage := &memoryStorage{content: []byte("damaged")}
	file := NewFile(newMap(), storage)
	copyErr := errors.New("no space left")
	if err := file.ReplaceDamaged(func() error { return copyErr }); err != copyErr || string(storage.content) != "damaged" {
		t.Fatalf("the file has %q: %v", storage.content, err)
	}
	copyErr = nil
	if err := file.EnsureSaved(); err != nil || string(storage.content) != "[\n]\n" {
		t.Errorf("the file has %q: %v", storage.content, err)
	}
}
