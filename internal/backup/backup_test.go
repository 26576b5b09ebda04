package backup

import (
	"bytes"
	"errors"
	"fmt"
	"io"
	"os"
	"path/filepath"
	"reflect"
	"runtime"
	"strings"
	"testing"
	"time"

	"github.com/ringlimit/ringlimit/internal/algorithm"
	"github.com/ringlimit/ringlimit/internal/rules"
	"github.com/ringlimit/ringlimit/internal/rulestore/live"
	"github.com/ringlimit/ringlimit/limit"
	"github.com/ringlimit/ringlimit/owner"
)

var (
	taken        = time.Date(2026, 3, 1, 12, 0, 0, 0, time.UTC)
	sampleHeader = Header{ID: "id", Created: taken, Names: "hashed", IPv6Prefix: 64, Naming: &live.Naming{Key: live.NamingKey{1, 2, 3}}}
	sampleTier   = rules.EntityName{Kind: rules.TierEntity, Name: "free"}
)

// usedUp returns counters of a bucket that refills in an hour, and is empty.
func usedUp(t testing.TB, count int) Block {
	rule, err := algorithm.NewRule(limit.Spec{Algorithm: limit.TokenBucket, Limit: 10, Window: time.Hour})
	if err != nil {
		t.Fatal(err)
	}
	b := Block{At: taken}
	for i := range count {
		b.Entries = append(b.Entries, owner.Entry{Name: fmt.Appendf(nil, "client-%d", i), Rule: rule, State: algorithm.Shipped{A: int64(time.Hour)}})
	}
	return b
}

func sample(t testing.TB, counters int) []byte {
	var file bytes.Buffer
	w, err := NewWriter(&file, sampleHeader)
	if err != nil {
		t.Fatal(err)
	}
	if err := errors.Join(w.Rule(sampleTier, []byte(`{"rules":[]}`)), w.Counters(usedUp(t, counters)), w.Finish()); err != nil {
		t.Fatal(err)
	}
	return file.Bytes()
}

func TestRoundTrip(t *testing.T) {
	const counters = 50_000 // several blocks
	u, err := Receive(t.TempDir(), bytes.NewReader(sample(t, counters)))
	if err != nil {
		t.Fatal(err)
	}
	defer u.Close()
	want := &Contents{Header: sampleHeader, Rules: map[rules.EntityName][]byte{sampleTier: []byte(`{"rules":[]}`)}, Counters: counters}
	if !reflect.DeepEqual(u.Contents, want) {
		t.Errorf("read %+v, want %+v", u.Contents, want)
	}
	rest, blocks := usedUp(t, counters).Entries, 0
	err = u.ReadCounters(func(b Block) error {
		blocks++
		for _, e := range b.Entries {
			if !b.At.Equal(taken) || !bytes.Equal(e.Name, rest[0].Name) || e.State.A != rest[0].State.A || e.Rule.ID() != rest[0].Rule.ID() {
				return fmt.Errorf("read %+v at %v, want %+v", e, b.At, rest[0])
			}
			rest = rest[1:]
		}
		return nil
	})
	if err != nil || len(rest) > 0 || blocks < 2 {
		t.Errorf("%d blocks, %d counters missing, error %v", blocks, len(rest), err)
	}
}

func refusal(t *testing.T, file []byte) string {
	t.Helper()
	_, err := Read(bytes.NewReader(file))
	_, sumErr := CheckSum(bytes.NewReader(file))
	for _, err := range []error{err, sumErr} {
		if _, ok := errors.AsType[*FileError](err); !ok {
			t.Fatalf("%q: got %v, want a FileError", file, err)
		}
	}
	return err.Error()
}

func TestAnyDamageIsRefused(t *testing.T) {
	file := sample(t, 2)
	for i := range file {
		refusal(t, file[:i])
		changed := bytes.Clone(file)
		changed[i] ^= 2
		refusal(t, changed)
	}
}

func TestRefusalsNameTheCause(t *testing.T) {
	file := sample(t, 2)
	var failed bytes.Buffer
	w, _ := NewWriter(&failed, sampleHeader)
	w.Counters(usedUp(t, 5000)) // more than the writer buffers
	w.Fail(errors.New("node b is silent"))
	for want, bad := range map[string][]byte{
		"not a backup":        []byte("tiers: {}\n"),
		"use a later version": bytes.Replace(file, []byte("backup/1"), []byte("backup/2"), 1),
		"truncated":           file[:len(file)-1],
		"checksum is wrong":   bytes.Replace(file, []byte("client-1"), []byte("client-7"), 1),
		"after its end":       append(bytes.Clone(file), '\n'),
		"node b is silent":    failed.Bytes(),
	} {
		if got := refusal(t, bad); !strings.Contains(got, want) {
			t.Errorf("got %q, want %q", got, want)
		}
	}
}

// zeros is an endless run of zeros that counts how much of it is read.
type zeros struct{ read int }

func (z *zeros) Read(b []byte) (int, error) {
	if z.read > 1<<20 {
		return 0, errors.New("more than a MiB of zeros was read")
	}
	clear(b)
	z.read += len(b)
	return len(b), nil
}

func TestZerosAreRefusedAtOnce(t *testing.T) {
	file := sample(t, 2)
	for end := range len(file) + 1 {
		_, sumErr := CheckSum(io.MultiReader(bytes.NewReader(file[:end]), new(zeros)))
		_, readErr := Read(io.MultiReader(bytes.NewReader(file[:end]), new(zeros)))
		for _, err := range []error{sumErr, readErr} {
			if _, refused := errors.AsType[*FileError](err); !refused {
				t.Fatalf("zeros after %d of %d bytes: got %v, want a FileError", end, len(file), err)
			}
		}
	}
}

func TestPartialBackupSaysWhy(t *testing.T) {
	const reason = "two nodes are down"
	var file bytes.Buffer
	w, _ := NewWriter(&file, sampleHeader)
	if err := errors.Join(w.Counters(usedUp(t, 2)), w.MarkPartial(reason), w.Finish()); err != nil {
		t.Fatal(err)
	}
	contents, err := Read(bytes.NewReader(file.Bytes()))
	if err != nil || contents.Partial != reason || contents.Counters != 2 {
		t.Errorf("Read() = %+v, %v", contents, err)
	}
	saved, err := Save(filepath.Join(t.TempDir(), "backup"), &file)
	if err != nil || saved.Partial != reason {
		t.Errorf("Save() = %+v, %v", saved, err)
	}
}

func TestAdvance(t *testing.T) {
	for passed, want := range map[time.Duration]time.Duration{
		-time.Hour: time.Hour, 0: time.Hour, 20 * time.Minute: 40 * time.Minute, time.Hour: 0, 100 * 365 * 24 * time.Hour: 0,
	} {
		b := usedUp(t, 1)
		b.Advance(taken.Add(passed))
		var left time.Duration
		for _, e := range b.Entries {
			left = time.Duration(e.State.A)
		}
		if left != want || want == 0 && len(b.Entries) > 0 {
			t.Errorf("after %v: %d counters that refill in %v, want %v", passed, len(b.Entries), left, want)
		}
	}
}

func TestSaveReplacesOnlyWithACompleteBackup(t *testing.T) {
	dir, file := t.TempDir(), sample(t, 2)
	path := filepath.Join(dir, "backup")
	if err := os.WriteFile(path, []byte("earlier"), 0o644); err != nil {
		t.Fatal(err)
	}
	_, err := Save(path, bytes.NewReader(file[:len(file)-1]))
	if kept, _ := os.ReadFile(path); err == nil || string(kept) != "earlier" {
		t.Errorf("a truncated backup left %q, with the error %v", kept, err)
	}
	result, err := Save(path, bytes.NewReader(file))
	if saved, _ := os.ReadFile(path); err != nil || result != (Saved{Bytes: int64(len(file))}) || !bytes.Equal(saved, file) {
		t.Errorf("saved %d of %d bytes, with the error %v", result.Bytes, len(file), err)
	}
	if info, _ := os.Stat(path); info.Mode() != 0o600 && runtime.GOOS != "windows" {
		t.Errorf("the mode is %v", info.Mode())
	}
	if _, err := Save(dir, bytes.NewReader(file)); err == nil || !strings.Contains(err.Error(), "not a regular file") {
		t.Errorf("saving over a directory: %v", err)
	}
	if files, _ := os.ReadDir(dir); len(files) != 1 {
		t.Errorf("the directory has %v", files)
	}
}

func FuzzRead(f *testing.F) {
	f.Add(sample(f, 3))
	f.Fuzz(func(t *testing.T, file []byte) {
		_, err := Read(bytes.NewReader(file))
		if _, refused := errors.AsType[*FileError](err); err != nil && !refused {
			t.Fatalf("unexpected error: %v", err)
		}
		_, sumErr := CheckSum(bytes.NewReader(file))
		if err == nil && sumErr != nil {
			t.Fatal("accepted a wrong checksum")
		}
		// Blocks are decoded before the checksum is read, so this reaches them in changed files too.
		err = ReadCounters(bytes.NewReader(file), func(b Block) error {
			b.Advance(taken.Add(time.Minute))
			decoded := 0
			for encoded := range b.Encode() {
				again, err := DecodeBlock(encoded)
				if err != nil {
					t.Fatal(err)
				}
				decoded += len(again.Entries)
			}
			if decoded != len(b.Entries) {
				t.Fatalf("%d of %d counters survive", decoded, len(b.Entries))
			}
			return nil
		})
		if errors.Is(err, io.EOF) {
			t.Fatal("io.EOF has escaped")
		}
	})
}
