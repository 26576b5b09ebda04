package history

import (
	"encoding/json"
	"errors"
	"slices"

	"github.com/ringlimit/ringlimit/internal/files/hungdisk"
	"github.com/ringlimit/ringlimit/internal/files/keptfile"
)

// maxFileBytes keeps a damaged file from filling the memory. A usual file has a few hundredths of this size.
const maxFileBytes = 32 << 20

// file is the history in the data directory.
type file struct {
	kept   keptfile.File
	hashed bool
	guard  hungdisk.Guard
}

func newFile(dir string, hashed bool) *file {
	return &file{kept: keptfile.In(dir, "history", "ringlimit-history/1", maxFileBytes), hashed: hashed}
}

type fileContent struct {
	Items []Item `json:"items"`
}

// load returns the stored items. If the file is damaged, it returns an error, and the previous version's items if it can.
func (f *file) load() ([]Item, error) {
	var content fileContent
	warnings, err := f.kept.Load(func(data []byte) error {
		content = fileContent{}
		return json.Unmarshal(data, &content)
	})
	if lost, ok := errors.AsType[*keptfile.LostError](err); ok {
		return nil, lost.Unwrap() // its advice is for files without which a node cannot start
	}
	if err != nil {
		return nil, err
	}
	if len(warnings) > 0 {
		return content.Items, errors.New(warnings[0])
	}
	return content.Items, nil
}

// save replaces the file. With hashed names, it leaves out the items that may contain a plain key: those from before
// the names were hashed, and those that version 0.5.0 has described. It also removes earlier versions of the file,
// as it does if they had readable keys.
func (f *file) save(items []Item, hadKeys bool) error {
	if f.hashed {
		items = slices.DeleteFunc(slices.Clone(items), func(item Item) bool { return !item.Hashed })
	}
	data, err := json.Marshal(fileContent{items})
	if err != nil {
		return err
	}
	return f.guard.Write(len(data), func() error {
		if f.hashed || hadKeys {
			return f.kept.SaveAlone(data)
		}
		return f.kept.Save(data)
	})
}
