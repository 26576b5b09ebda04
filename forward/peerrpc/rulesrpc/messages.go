package rulesrpc

import (
	"errors"
	"iter"

	"github.com/ringlimit/ringlimit/forward/peerrpc/peerpb"
	"github.com/ringlimit/ringlimit/internal/rules"
	"github.com/ringlimit/ringlimit/internal/rulestore/live"
)

// batchBytes is about how many bytes a message about rules has, unless one entity
// is larger, and maxResponse the most.
const (
	batchBytes  = 64 << 10
	maxResponse = live.MaxBody + 2*batchBytes
	perItem     = 32 // bytes of an item's fixed part, about
)

var errColumns = errors.New("the lists in a rules message differ in length")

// sendStamps hands all stamps to send, in messages.
func sendStamps(stamps []live.Stamp, send func(*peerpb.RulesRequest) error) error {
	for len(stamps) > 0 {
		m, size := new(peerpb.RulesRequest), 0
		for len(stamps) > 0 && size < batchBytes {
			s := stamps[0]
			m.Kinds = append(m.Kinds, []byte(s.Name.Kind))
			m.Names = append(m.Names, []byte(s.Name.Name))
			m.Counts = append(m.Counts, s.Version.Count)
			m.Nodes = append(m.Nodes, []byte(s.Version.Node))
			m.Sums = append(m.Sums, s.Sum)
			size += perItem + len(s.Name.Name) + len(s.Version.Node)
			stamps = stamps[1:]
		}
		if err := send(m); err != nil {
			return err
		}
	}
	return nil
}

// stamps is those that have come, within the bounds of what a store holds.
type stamps struct {
	list  []live.Stamp
	bytes int // of names

	kinds, nodes words
}

// add refuses a message that no store would have sent.
func (s *stamps) add(m *peerpb.RulesRequest) error {
	n := len(m.Names)
	if len(m.Kinds) != n || len(m.Counts) != n || len(m.Nodes) != n || len(m.Sums) != n {
		return errColumns
	}
	if n > live.MaxEntries-len(s.list) {
		return errTooManyRules
	}
	for i := range n {
		if s.bytes += len(m.Names[i]); s.bytes > live.MaxBytes {
			return errTooManyRules
		}
		name := rules.EntityName{Kind: rules.EntityKind(s.kinds.of(m.Kinds[i])), Name: string(m.Names[i])}
		t := live.Stamp{Name: name, Version: live.Version{Count: m.Counts[i], Node: s.nodes.of(m.Nodes[i])}, Sum: m.Sums[i]}
		if err := t.Check(); err != nil {
			return err
		}
		s.list = append(s.list, t)
	}
	return nil
}

// words has one string for all that are equal.
type words map[string]string

func (all *words) of(b []byte) string {
	if w, ok := (*all)[string(b)]; ok {
		return w
	}
	w := string(b)
	if *all == nil {
		*all = words{}
	}
	if len(*all) < maxWords {
		(*all)[w] = w
	}
	return w
}

// maxWords bounds words, because each entity of a rule file may have another hash in the place of a node.
const maxWords = 1_000

var errTooManyRules = errors.New("too many rules")

// sendEntries hands all entries to send, in messages: at least one, with the
// digest.
func sendEntries(entries iter.Seq[live.Entry], digest uint64, send func(*peerpb.RulesResponse) error) error {
	m, size := &peerpb.RulesResponse{Digest: digest}, 0
	for e := range entries {
		entrySize := perItem + len(e.Name.Name) + len(e.Version.Node) + len(e.Body)
		if size+entrySize > batchBytes && len(m.Entries) > 0 { // so a large entry goes alone
			if err := send(m); err != nil {
				return err
			}
			m, size = new(peerpb.RulesResponse), 0
		}
		m.Entries = append(m.Entries, &peerpb.RulesEntry{
			Kind: []byte(e.Name.Kind), Name: []byte(e.Name.Name), Count: e.Version.Count, Node: []byte(e.Version.Node), Body: e.Body,
		})
		size += entrySize
	}
	return send(m)
}

// received keeps the entries that come within the bounds of what a store holds.
type received struct {
	entries int
	bytes   int
	kinds   words
}

// read returns the entries of a message.
func (r *received) read(m *peerpb.RulesResponse) ([]live.Entry, error) {
	if r.entries += len(m.Entries); r.entries > live.MaxEntries {
		return nil, errTooManyRules
	}
	entries := make([]live.Entry, 0, len(m.Entries))
	for _, g := range m.Entries {
		name := rules.EntityName{Kind: rules.EntityKind(r.kinds.of(g.Kind)), Name: string(g.Name)}
		e := live.Entry{Name: name, Version: live.Version{Count: g.Count, Node: string(g.Node)}}
		if len(g.Body) > 0 {
			e.Body = g.Body
		}
		if err := e.Check(); err != nil {
			return nil, err
		}
		if r.bytes += len(g.Name) + len(g.Body); r.bytes > live.MaxBytes {
			return nil, errTooManyRules
		}
		entries = append(entries, e)
	}
	return entries, nil
}
