package replicated

import "testing"

func TestJournalIsBounded(t *testing.T) {
	var j journal
	for i := range uint64(10) {
		j.note(i, make([]name, maxChanged/3))
	}
	if j.names > maxChanged || len(j.moments) != 3 || j.find(9) != 2 || j.find(6) != -1 {
		t.Errorf("%d names in %d moments", j.names, len(j.moments))
	}
	j.note(11, make([]name, maxChanged+1)) // the newest stays, however large
	if j.names != maxChanged+1 || len(j.moments) != 1 {
		t.Errorf("%d names in %d moments", j.names, len(j.moments))
	}
}

func TestOldDigestsAreForgotten(t *testing.T) {
	m := newMap()
	write := func(count uint64) { m.Put([]entry{{nameOf("k", "x"), Version{count, "a"}, nil}}, nil) }
	write(1)
	first := m.Summary().Digest
	for i := range uint64(maxMoments) {
		write(i + 2)
	}
	if !m.Had(first) {
		t.Errorf("a digest is forgotten after only %d changes", maxMoments)
	}
	write(maxMoments + 2)
	if _, ok := m.Since(first); ok || len(m.journal.moments) != maxMoments {
		t.Errorf("the first digest is known: %v; the journal has %d moments", ok, len(m.journal.moments))
	}
}
