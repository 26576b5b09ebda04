package rules

import (
	"bytes"
	"slices"

	"github.com/ringlimit/ringlimit/internal/base/each"
	"github.com/ringlimit/ringlimit/limit"
)

// SetFormerKeys sets the hash keys of clusters that have merged into this cluster and still have
// counters. A hash cannot be converted to another key, so a client is also counted under its hash with
// each of these keys. SetFormerKeys must not be called concurrently with itself.
func (n *Namer) SetFormerKeys(keys [][16]byte) {
	same := func(has *keyed, key [16]byte) bool { return has.key == key }
	if slices.EqualFunc(n.formerKeys(), keys, same) {
		return
	}
	former := each.Map(keys, newKeyed)
	n.former.Store(&former)
}

func (n *Namer) formerKeys() []*keyed {
	former := n.former.Load()
	if former == nil {
		return nil
	}
	return *former
}

// matchFormer adds the limits of a request under the client's former names, up to the most limits
// that one request may have. Global limits are left out, because other regions know only one name.
func (s *Set) matchFormer(req *limit.Request, m *Matches) error {
	for _, key := range s.namer.formerKeys() {
		if m.former == nil {
			m.former = new(Matches)
		}
		m.former.hashed = key.appendHash(m.former.hashed[:0], req.Key)
		if err := s.match(req, m.former, m.hashed, m.former.hashed); err != nil {
			return err
		}
		for _, w := range m.former.Winners {
			if len(m.Winners) >= limit.MaxLimits || w.Rule.Scope == limit.ScopeGlobal || !bytes.Contains(w.Counter, m.former.hashed) {
				continue
			}
			start := len(m.counterNames)
			m.counterNames = append(m.counterNames, w.Counter...) // m.former is used for the next key
			w.Counter = slices.Clip(m.counterNames[start:])
			w.Hashed, w.Former = true, true
			m.Winners = append(m.Winners, w)
		}
	}
	return nil
}
