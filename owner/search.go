package owner

import (
	"bytes"
	"slices"

	"github.com/ringlimit/ringlimit/internal/algorithm"
	"github.com/ringlimit/ringlimit/internal/counter"
)

// A Found is a counter that a search has found.
type Found struct {
	Name counter.Name // read-only
	// Rule is the rule of the counter's latest charge, or of a later denial. Only its Spec is reliable.
	Rule *algorithm.Rule
	// Used reports whether the counter has charges or holds. Otherwise it only remembers a refund or a reset.
	Used bool
	// FreshAt is when its charges end. It is not sent to other nodes.
	FreshAt int64
}

// Search returns the counters of a partition whose names contain one of the texts after their first zero byte. It may
// also return counters that have a text earlier in their names. It returns ErrNotHolder unless the table decides for
// the partition.
//
// Search needs no index, because the names of a segment lie next to each other. It holds the partition's lock for one
// segment at a time.
func (t *Table) Search(partition int, now int64, texts [][]byte) ([]Found, error) {
	if !t.has(partition) {
		return nil, ErrNotHolder
	}
	s := tableSearch{table: t, partition: &t.partitions[partition], now: now, texts: withPackedHashes(texts)}
	for {
		more, err := s.searchSegment()
		if err != nil || !more {
			return s.found, err
		}
	}
}

// tableSearch is the state of one call of Search.
type tableSearch struct {
	table     *Table
	partition *partition
	now       int64
	texts     [][]byte

	from  uint64 // the least Lo that has not been searched yet
	found []Found
}

// searchSegment searches the next segment, and reports whether there are more.
func (s *tableSearch) searchSegment() (more bool, err error) {
	p := s.partition
	p.mu.Lock()
	defer p.mu.Unlock()
	if p.phase != Holding || s.now > s.table.until.Load() {
		return false, ErrNotHolder
	}
	seg := p.segment(s.from)
	if seg == nil {
		return false, nil
	}
	if s.hasText(seg.names.text) {
		seg.walk(s.from, s.visit)
	}
	s.from, more = seg.end()
	return more, nil
}

func (s *tableSearch) hasText(names []byte) bool {
	return slices.ContainsFunc(s.texts, func(text []byte) bool { return bytes.Contains(names, text) })
}

func (s *tableSearch) visit(seg *segment, counter *slot) bool {
	if !s.hasText(seg.names.at(counter.nameAt())) {
		return true
	}
	t, p := s.table, s.partition
	rule := t.rules.at(counter.rule.number())
	freshAt := rule.FreshAt(p.state(counter, rule))
	used := freshAt > s.now || p.inUse(counter.id) > 0 || t.lent(p, counter, s.now) > 0
	if used || !p.mark(counter.id, s.now).Gone(s.now) {
		s.found = append(s.found, Found{Name: t.prefixes.nameOf(seg, counter), Rule: t.lastRule(p, counter), Used: used, FreshAt: freshAt})
	}
	return true
}
