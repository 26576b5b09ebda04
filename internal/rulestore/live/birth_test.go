package live

import (
	"os"
	"path/filepath"
	"testing"

	"github.com/ringlimit/ringlimit/internal/rules"
)

var born = Birth{Seed: 1<<63 + 1, NamingKey: [16]byte{15: 1}}

func TestBirthInADataDirectory(t *testing.T) {
	dir := t.TempDir()
	if b, err := LoadBirth(dir); b != (Birth{}) || err != nil {
		t.Errorf("before the first: %+v, %v", b, err)
	}
	for _, b := range []Birth{born, {Seed: 1}, {}, born} {
		if err := b.Save(dir); err != nil {
			t.Fatal(err)
		}
		if got, err := LoadBirth(dir); got != b || err != nil {
			t.Errorf("%+v, %v; want %+v", got, err, b)
		}
	}
	info, err := os.Stat(filepath.Join(dir, "cluster"))
	if err != nil || info.Mode().Perm() != 0o600 {
		t.Errorf("%v, %v: others may read the key", info.Mode(), err)
	}
	for _, text := range []string{`{"seed":"1"}`, `{"seed":"0102030405060708"}`, `{"seed":"0102030405060708","naming_key":"xx"}`, `[]`} {
		if b, err := parseBirth([]byte(text)); err == nil {
			t.Errorf("%s: %+v", text, b)
		}
	}
}

// All nodes learn what their cluster was born with. One that an earlier version began gets it later.
func TestBirthTravels(t *testing.T) {
	earlier, a, b := NewStore("earlier"), NewStore("a"), NewStore("b")
	initialize := func(s *Store, b Birth) {
		t.Helper()
		if _, err := s.Initialize(new(rules.Set), b); err != nil {
			t.Fatal(err)
		}
	}
	initialize(earlier, Birth{})
	copyAll(t, a, earlier)
	initialize(a, born)
	copyAll(t, b, a)
	initialize(b, Birth{}) // a node that has joined it
	initialize(b, born)    // and one that begins it once more
	if got, ok := b.Birth(born.Seed); !ok || got != born || len(b.Clusters()) != 2 {
		t.Errorf("%+v, %v; clusters %v", got, ok, b.Clusters())
	}
	again := Birth{Seed: 5}
	initialize(b, again) // whose nodes have lost their files of the cluster
	if got, ok := b.Birth(5); !ok || got != again {
		t.Errorf("born again: %+v, %v", got, ok)
	}
}
