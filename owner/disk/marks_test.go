package disk

import (
	"bytes"
	"encoding/binary"
	"hash/crc32"
	"os"
	"path/filepath"
	"testing"
	"time"

	"github.com/ringlimit/ringlimit/internal/algorithm"
	"github.com/ringlimit/ringlimit/limit"
	"github.com/ringlimit/ringlimit/owner"
)

// reread starts a node on the directory that merges its files as a real one does, before it holds anything.
func reread(t *testing.T, dir string, now int64) *node {
	n := newNode(t, dir, now)
	for p := range partitions {
		n.table.SetPhase(p, owner.Replica)
	}
	n.disk.Load(t.Context())
	for p := range partitions {
		n.table.SetPhase(p, owner.Holding)
	}
	t.Cleanup(n.kill)
	return n
}

func TestRefundsOutliveACrash(t *testing.T) {
	for a := limit.TokenBucket; a <= limit.SlidingWindowCounter; a++ {
		r := rule(t, a, 1000, time.Hour)
		n := started(t, t.TempDir(), start)
		for _, name := range []string{"plain", "refunded", "reset"} {
			n.charge(name, r, r.Capacity())
		}
		n.step()
		n.ask("refunded", r, 1, algorithm.Refund)
		n.ask("reset", r, limit.MaxCost, algorithm.Refund)
		n.step()
		n.kill()
		n = reread(t, n.dir, start)
		for name, want := range map[string]int64{"plain": 0, "refunded": 1, "reset": r.Capacity()} {
			if got := n.left(name, r); got != want {
				t.Errorf("%v: %s has %d left, want %d", a, name, got, want)
			}
		}
	}
}

// writeAsOlderVersion adds a file with one block as version 0.2.0 writes it.
func writeAsOlderVersion(t *testing.T, dir string, wall int64, e *owner.Entry) {
	var b block
	b.add(e)
	sealed := b.seal(wall)
	sealed = sealed[:len(sealed)-1-len(marksTag)]
	binary.LittleEndian.PutUint32(sealed, uint32(len(sealed)-blockHead))
	binary.LittleEndian.PutUint32(sealed[4:], crc32.Checksum(sealed[blockHead:], castagnoli))
	if err := os.WriteFile(pathOf(filepath.Join(dir, folder), 1000), append(head{}.encode(), sealed...), 0o600); err != nil {
		t.Fatal(err)
	}
}

// Version 0.2.0 has run alone on the directory, and has left the files with marks beside its own.
func TestRollbackLosesNoCharge(t *testing.T) {
	r := rule(t, limit.FixedWindow, 1000, time.Hour)
	n := started(t, t.TempDir(), start)
	n.charge("k", r, 1000)
	n.ask("k", r, 1000, algorithm.Refund)
	n.step()
	n.kill()
	rollback := start + int64(time.Second)
	state, _ := r.Take(algorithm.State{}, rollback, 900)
	writeAsOlderVersion(t, n.dir, rollback, &owner.Entry{Name: []byte("k"), Rule: r, State: r.Ship(state, rollback)})

	n = reread(t, n.dir, rollback+int64(time.Second))
	if got := n.left("k", r); got != 100 {
		t.Errorf("%d are left, want 100", got)
	}
	n.step()
	n.kill()
	if _, err := os.Stat(pathOf(filepath.Join(n.dir, folder), 1000)); err == nil {
		t.Fatal("the older version's file is still there")
	}
	n = reread(t, n.dir, n.now+int64(time.Second))
	if got := n.left("k", r); got != 100 {
		t.Errorf("after another restart, %d are left, want 100", got)
	}
}

func TestBadMarksAreRefused(t *testing.T) {
	good := appendMark(nil, 1, algorithm.Mark{Returned: 1})
	for _, b := range [][]byte{good[:len(good)-1], appendMark(nil, 2, algorithm.Mark{}), appendMark(nil, -1, algorithm.Mark{})} {
		if err := readMarks(b, make([]owner.Entry, 2)); err == nil {
			t.Errorf("%x was accepted", b)
		}
	}
}

func TestTheTimeOfAResetIsStored(t *testing.T) {
	refund := algorithm.Mark{Life: 7, Returned: 30, Peak: 90, Until: 1e9, Last: -5}
	reset := refund
	reset.ResetAt, reset.HasReset = -8, true
	stored := appendMark(nil, 0, reset)
	if !bytes.HasSuffix(stored, appendMark(nil, 0, refund)) {
		t.Error("the last record, which version 0.4.0 keeps, is not the mark")
	}
	entries := make([]owner.Entry, 2)
	err := readMarks(appendMark(stored, 1, refund), entries)
	if err != nil || entries[0].Mark != reset || entries[1].Mark != refund {
		t.Errorf("read %+v, %v", entries, err)
	}
}
