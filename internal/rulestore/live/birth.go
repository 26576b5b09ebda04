package live

import (
	"encoding/binary"
	"encoding/hex"
	"encoding/json"
	"errors"
	"fmt"

	"github.com/ringlimit/ringlimit/internal/files/keptfile"
)

// Birth is what a cluster has from its beginning on, and keeps while its secrets change. It is in the
// record of the cluster, and in a file of its own: the store may have the records of several clusters
// that have become one. The zero Birth is that of a cluster without a secret.
type Birth struct {
	Seed      uint64   // of the hash that says where counters lie
	NamingKey [16]byte // of the hash that makes names of keys
}

// birthJSON is a Birth in a file or, with an id, in the record of a cluster. A seed is a string, as
// many programs that read JSON would round it.
type birthJSON struct {
	ID        string `json:"id,omitempty"`
	Seed      string `json:"seed,omitempty"`
	NamingKey string `json:"naming_key,omitempty"`
	Converted bool   `json:"converted,omitempty"` // see counterNamesRecord
}

func (b Birth) json(id string, converted bool) []byte {
	if b == (Birth{}) {
		return asJSON(birthJSON{ID: id, Converted: converted})
	}
	seed := hex.EncodeToString(binary.BigEndian.AppendUint64(nil, b.Seed))
	return asJSON(birthJSON{id, seed, hex.EncodeToString(b.NamingKey[:]), converted})
}

func parseBirth(text []byte) (b Birth, err error) {
	var j birthJSON
	if err := json.Unmarshal(text, &j); err != nil || j.Seed == "" {
		return Birth{}, err
	}
	seed, err := hex.DecodeString(j.Seed)
	key, wrong := hex.DecodeString(j.NamingKey)
	if err := errors.Join(err, wrong); err != nil {
		return Birth{}, err
	}
	if len(seed) != 8 || len(key) != len(b.NamingKey) {
		return Birth{}, fmt.Errorf("a seed of %d and a naming key of %d bytes; want 8 and %d", len(seed), len(key), len(b.NamingKey))
	}
	return Birth{binary.BigEndian.Uint64(seed), [16]byte(key)}, nil
}

func birthIn(dir string) keptfile.File {
	return keptfile.In(dir, "cluster", "ringlimit-cluster/1", 4096)
}

// LoadBirth reads the file in a data directory. It is the zero Birth before the first Save. The error
// is one to warn about; the Birth is then what could be saved.
func LoadBirth(dir string) (b Birth, err error) {
	warnings, err := birthIn(dir).Load(func(content []byte) (err error) {
		b, err = parseBirth(content)
		return err
	})
	for _, w := range warnings {
		err = errors.Join(err, errors.New(w))
	}
	return b, err
}

// Save writes it into a data directory.
func (b Birth) Save(dir string) error { return birthIn(dir).Save(append(b.json("", false), '\n')) }

// Birth returns that of the cluster with this seed, if its record has come.
func (s *Store) Birth(seed uint64) (Birth, bool) {
	s.mu.Lock()
	defer s.mu.Unlock()
	for _, b := range s.births() {
		if b.Seed == seed {
			return b, true
		}
	}
	return Birth{}, false
}

// births is those of all records of clusters, sorted by their ids. A naming key from a backup
// takes the place of the original one. s.mu is held.
func (s *Store) births() (all []Birth) {
	for _, id := range s.clusters() {
		if b, err := parseBirth(s.entries.Get(clusterOf(id)).Body); err == nil {
			if adopted, ok := s.adopted(b.Seed); ok {
				b.NamingKey = adopted.Key
			}
			all = append(all, b)
		}
	}
	return all
}
