package bootstrap

import (
	"encoding/json"
	"errors"
	"fmt"

	"github.com/ringlimit/ringlimit/internal/files/keptfile"
)

// fileIn is the list's file in a data directory.
func fileIn(dir string) keptfile.File {
	const most = maxMembers * 6 * (maxID + maxGossip) // JSON may escape a byte by six
	return keptfile.In(dir, "members", "ringlimit-members/1", most)
}

// Load reads the list in a data directory; there is none before the first Save. The error is one to
// warn about, no reason not to start: the list is then what could be saved, or the zero List.
func Load(dir string) (List, error) {
	var l List
	warnings, err := fileIn(dir).Load(func(content []byte) (err error) {
		l, err = decode(content)
		return err
	})
	for _, w := range warnings {
		err = errors.Join(err, errors.New(w))
	}
	return l, err
}

// Save writes the list into a data directory.
func (l List) Save(dir string) error { return fileIn(dir).Save(encode(l)) }

func encode(l List) []byte {
	if l.Members == nil {
		l.Members = []Member{} // written as [], and not as null
	}
	content, _ := json.MarshalIndent(l, "", " ") // strings and numbers only
	return append(content, '\n')
}

func decode(content []byte) (List, error) {
	var l List
	if err := json.Unmarshal(content, &l); err != nil {
		return List{}, err
	}
	if len(l.Members) == 0 {
		l.Members = nil
	}
	if err := l.Check(); err != nil {
		return List{}, fmt.Errorf("the list is invalid: %w", err)
	}
	return l, nil
}
