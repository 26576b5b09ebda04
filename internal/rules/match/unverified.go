package match

import (
	"bytes"
	"slices"

	"github.com/ringlimit/ringlimit/internal/customer"
	"github.com/ringlimit/ringlimit/limit"
)

// A client may have chosen an unverified IP address, so the address must lift no limit. Its entry under clients can be
// stricter than the default tier in one rule and more generous in another. The request therefore has to pass both the limits
// that it has without the entry and those that it has with it.

// choosesAddressEntry reports whether the client may have chosen its key to get the entry of an IP address or network.
func (d *directory) choosesAddressEntry(c *customer.Customer) bool {
	if len(d.networks.lengths) == 0 {
		return false
	}
	if c.Claimed && c.Secret {
		_, isNetwork := d.networks.parse(c.Key)
		return isNetwork
	}
	return c.HasUnverifiedKey()
}

// addUnverifiedEntry adds the limits that the entry of the request's unverified address gives it, if there is such an entry.
// Its arguments are those of match.
func (s *Table) addUnverifiedEntry(req *limit.Request, c *customer.Customer, name []byte, m *Matches) error {
	verified := c.Verified()
	entry := s.dir.resolve(&verified)
	if entry == nil {
		return nil
	}
	c.HasHiddenEntry = verified.HasHiddenEntry
	if m.withEntry == nil {
		m.withEntry = new(Matches)
	}
	if err := s.match(req, &verified, entry, name, m.withEntry); err != nil {
		return err
	}
	for _, w := range m.withEntry.Winners {
		m.addIfStricter(w)
	}
	return nil
}

// addIfStricter adds a limit. If its counter is already there, the stricter of the two limits stays.
func (m *Matches) addIfStricter(w Winner) {
	i := slices.IndexFunc(m.Winners, func(had Winner) bool {
		return had.Rule == w.Rule || w.Counter != nil && bytes.Equal(had.Counter, w.Counter)
	})
	if i < 0 {
		if len(m.Winners) < limit.MaxLimits {
			m.Winners = append(m.Winners, w)
		}
		return
	}
	had := m.Winners[i].Rule
	if isEnforced(w) && w.Rule.Limit <= had.Limit && w.Rule.Capacity() <= had.Capacity() {
		m.Winners[i] = w
	}
}
