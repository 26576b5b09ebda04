package live

import (
	"crypto/sha256"
	"fmt"
	"os"
	"runtime"
	"strings"
	"testing"

	"github.com/ringlimit/ringlimit/internal/rulestore/replicated"
	"github.com/ringlimit/ringlimit/internal/testkit/longtest"
)

// readAsReleased returns the digest that versions 0.1.0 and 0.2.0 find in a data directory. They check
// the first line, decode one JSON array, and take the latest entry of each name.
func readAsReleased(t *testing.T, dir string) (digest uint64, entries int) {
	t.Helper()
	data, err := os.ReadFile(dir + "/replicated-rules")
	if err != nil {
		t.Fatal(err)
	}
	header, content, _ := strings.Cut(string(data), "\n")
	if header != fmt.Sprintf("ringlimit-rules/1 %x", sha256.Sum256([]byte(content))) {
		t.Fatalf("the first line is %q", header)
	}
	list, err := replicated.Decode[entryFormat]([]byte(content))
	if err != nil {
		t.Fatal(err)
	}
	latest := map[string]Stamp{}
	for _, e := range list {
		if e.Stamp().Compare(latest[e.Name.String()]) > 0 {
			latest[e.Name.String()] = e.Stamp()
		}
	}
	for _, stamp := range latest {
		digest += replicated.Hash(stamp)
	}
	return digest, len(list)
}

// Each testdata/clients-VERSION has the file that a node of this version wrote, after it began with 130
// clients and took six changes, and the node's answer to GET /v1/limits.
func TestUpgradeAndDowngrade(t *testing.T) {
	for version, digest := range map[string]uint64{"0.1.0": 0xd06aafe6fe69f912, "0.2.0": 0xf4f96fd96cf2901f} {
		t.Run(version, func(t *testing.T) {
			dir := t.TempDir()
			if err := os.CopyFS(dir, os.DirFS("testdata/clients-"+version)); err != nil {
				t.Fatal(err)
			}
			s, warnings := keptIn(t, dir)
			want, _ := os.ReadFile(dir + "/limits.json")
			if s.Summary().Digest != digest || string(s.Rules().LimitsJSON()) != strings.TrimSpace(string(want)) || warnings != nil {
				t.Fatalf("digest %x, warnings %q, rules %s", s.Summary().Digest, warnings, s.Rules().LimitsJSON())
			}
			remove(t, s, client("cust_1"))
			put(t, s, client("cust_2"), limits(2))
			found, entries := readAsReleased(t, dir)
			if found != s.Summary().Digest || entries != s.entries.Len()+3 { // two clients and the writer record are there twice
				t.Fatalf("the released version finds digest %x in %d entries", found, entries)
			}

			// The released version changes a client, and writes the file whole.
			older := NewStore("a")
			copyAll(t, older, s)
			remove(t, older, client("cust_2"))
			if err := FileIn(dir).Save(encode(allEntries(older))); err != nil {
				t.Fatal(err)
			}
			s, _ = keptIn(t, dir)
			if s.Summary() != older.Summary() {
				t.Fatalf("after the second upgrade %+v, want %+v", s.Summary(), older.Summary())
			}
			put(t, s, client("cust_3"), limits(3))
			found, _ = readAsReleased(t, dir)
			if found != s.Summary().Digest {
				t.Errorf("the file has digest %x, want %x", found, s.Summary().Digest)
			}
		})
	}
}

// After every change the file has all entries, and it stays small, also across restarts.
func TestTheFileIsCompacted(t *testing.T) {
	dir := t.TempDir()
	s, _ := keptIn(t, dir)
	// Each change appends two entries, the client and the writer record. So the file doubles after about 110 changes.
	if _, _, err := s.Merge(withClients(220)); err != nil {
		t.Fatal(err)
	}
	rewrites := 0
	for i := range longtest.Size(130, 240) {
		if i%30 == 0 {
			s, _ = keptIn(t, dir)
		}
		put(t, s, client(fmt.Sprint("c", i%7)), limits(i+1))
		digest, entries := readAsReleased(t, dir)
		if digest != s.Summary().Digest || entries > 2*s.entries.Len() {
			t.Fatalf("after change %d the file has %d entries with digest %x", i, entries, digest)
		}
		if entries == s.entries.Len() {
			rewrites++
		}
	}
	if rewrites == 0 || rewrites > 3 {
		t.Errorf("the file was written whole %d times", rewrites)
	}
}

func TestDamageAfterAppendsLosesOnlyTheLastChange(t *testing.T) {
	dir := t.TempDir()
	s, _ := keptIn(t, dir)
	if _, _, err := s.Merge(withClients(100)); err != nil {
		t.Fatal(err)
	}
	var before Summary
	for i := range 4 {
		before = s.Summary()
		put(t, s, client("new"), limits(i+1))
	}
	if err := flip(FileIn(dir).Path()); err != nil {
		t.Fatal(err)
	}
	again, warnings := keptIn(t, dir)
	if again.Summary() != before || len(warnings) != 1 || !strings.Contains(warnings[0], "is damaged") {
		t.Errorf("%+v, want %+v; warnings %q", again.Summary(), before, warnings)
	}
}

func TestAMergeThatCannotBeKeptIsWrittenWithTheNextChange(t *testing.T) {
	dir := t.TempDir()
	s, _ := keptIn(t, dir)
	if _, _, err := s.Merge(withClients(100)); err != nil {
		t.Fatal(err)
	}
	obstacle := FileIn(dir).Path() + ".new"
	if err := os.Mkdir(obstacle, 0o700); err != nil {
		t.Fatal(err)
	}
	_, warnings, err := s.Merge([]Entry{{Name: client("merged"), Version: Version{Count: 2, Node: "z"}, Body: limits(1)}})
	if len(warnings) != 1 || err != nil || os.Remove(obstacle) != nil {
		t.Fatal(warnings, err)
	}
	put(t, s, client("next"), limits(1))
	digest, _ := readAsReleased(t, dir)
	if digest != s.Summary().Digest {
		t.Errorf("the file has digest %x, want %x", digest, s.Summary().Digest)
	}
}

func allocatedBy(f func()) uint64 {
	var before, after runtime.MemStats
	runtime.ReadMemStats(&before)
	f()
	runtime.ReadMemStats(&after)
	return after.TotalAlloc - before.TotalAlloc
}

func TestAFileOverALimitIsRefusedWithLittleMemory(t *testing.T) {
	save := func(content string) func(dir string) error {
		return func(dir string) error { return FileIn(dir).Save([]byte(content)) }
	}
	grow := func(size int64) func(dir string) error {
		return func(dir string) error {
			if err := save("[]")(dir); err != nil {
				return err
			}
			return os.Truncate(FileIn(dir).Path(), size) // takes no room on disk
		}
	}
	for reason, write := range map[string]func(dir string) error{
		"more than 2634612736 bytes": grow(10 * 2634612736),
		"SHA-256":                    grow(20 << 20),
		"more than 8000000 entries":  save("[" + strings.Repeat("{},", 2*MaxEntries) + "{}]"),
		"a string of more than":      save(`[{"body":"` + strings.Repeat("x", MaxBody+1<<20) + `"}]`),
		"nested":                     save(strings.Repeat("[", 2<<20)),
	} {
		dir := t.TempDir()
		err := write(dir)
		if err != nil {
			t.Fatal(err)
		}
		bytes := allocatedBy(func() { _, err = NewStore("a").keepIn(dir) })
		if err == nil || !strings.Contains(err.Error(), reason) || bytes > 1<<20 {
			t.Errorf("%s: %d bytes allocated; error %v", reason, bytes, err)
		}
	}
}

func TestEntriesFromBeforeTheLoadAreWrittenWithTheNextChange(t *testing.T) {
	dir := t.TempDir()
	first, _ := keptIn(t, dir)
	if _, _, err := first.Merge(withClients(100)); err != nil {
		t.Fatal(err)
	}
	s := NewStore("b")
	put(t, s, client("early"), limits(1))
	if _, err := s.keepIn(dir); err != nil {
		t.Fatal(err)
	}
	put(t, s, client("next"), limits(1))
	digest, _ := readAsReleased(t, dir)
	if digest != s.Summary().Digest {
		t.Errorf("the file has digest %x, want %x", digest, s.Summary().Digest)
	}
}
