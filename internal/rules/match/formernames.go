package match

import (
	"bytes"

	"github.com/ringlimit/ringlimit/limit"
)

// matchFormer adds the limits of a request under the client's former names, up to the most limits
// that one request may have. Global limits are left out, because other regions know only one name.
func (s *Table) matchFormer(req *limit.Request, entry *customerEntry, m *Matches) error {
	for _, key := range s.dir.keys.Namer.FormerKeys() {
		if m.former == nil {
			m.former = new(Matches)
		}
		m.formerName = key.AppendHash(m.formerName[:0], req.Key)
		if err := s.match(req, &m.Customer, entry, m.formerName, m.former); err != nil {
			return err
		}
		for _, w := range m.former.Winners {
			if len(m.Winners) >= limit.MaxLimits || w.Rule.Scope == limit.ScopeGlobal || !bytes.Contains(w.Counter, m.formerName) {
				continue
			}
			w.Counter = m.keep(append(m.counterNames, w.Counter...)) // m.former is used for the next key
			w.Hashed, w.Former = true, true
			m.Winners = append(m.Winners, w)
		}
	}
	return nil
}

// addRenamed adds the limits of m.renamed whose counters have another name, up to the most limits
// that one request may have.
func (m *Matches) addRenamed() {
	for i, w := range m.renamed.Winners {
		if len(m.Winners) < limit.MaxLimits && !bytes.Equal(w.Counter, m.Winners[i].Counter) {
			w.Hashed = true
			m.Winners = append(m.Winners, w)
		}
	}
}
