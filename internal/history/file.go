package history

import (
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"io/fs"
	"os"
	"slices"

	"github.com/ringlimit/ringlimit/internal/files/hungdisk"
	"github.com/ringlimit/ringlimit/internal/files/wholefile"
)

const (
	fileName = "history.json"
	// maxFileBytes keeps a damaged file from filling the memory. A usual file has a few hundredths of this size.
	maxFileBytes = 32 << 20
)

// file is the history in the data directory. It keeps no previous version, which could have plain keys.
type file struct {
	path   string
	hashed bool
	guard  hungdisk.Guard
}

type fileContent struct {
	Items []Item `json:"items"`
}

func (f *file) load() ([]Item, error) {
	source, err := os.Open(f.path)
	if errors.Is(err, fs.ErrNotExist) {
		return nil, nil
	}
	if err != nil {
		return nil, err
	}
	defer source.Close()
	var content fileContent
	if err := json.NewDecoder(io.LimitReader(source, maxFileBytes)).Decode(&content); err != nil {
		return nil, fmt.Errorf("%s is damaged: %w", f.path, err)
	}
	return content.Items, nil
}

// save replaces the file. With hashed names, it leaves out the items that may contain a plain key: those from before
// the names were hashed, and those that version 0.5.0 has described.
func (f *file) save(items []Item) error {
	if f.hashed {
		items = slices.DeleteFunc(slices.Clone(items), func(item Item) bool { return !item.Hashed })
	}
	return f.guard.Write(0, func() error {
		return wholefile.Rewrite(f.path, func(w io.Writer) error {
			return json.NewEncoder(w).Encode(fileContent{items})
		})
	})
}
