package live

import (
	"bytes"
	"fmt"

	"github.com/ringlimit/ringlimit/internal/base/keyname"
	"github.com/ringlimit/ringlimit/internal/rules"
	"github.com/ringlimit/ringlimit/internal/rules/hiding"
	"github.com/ringlimit/ringlimit/internal/rules/schema"
	"github.com/ringlimit/ringlimit/membership"
	"github.com/ringlimit/ringlimit/membership/level"
)

// A member of the previous release drops an entity that has a part which it does not know. So the store accepts
// such a part only when all members have the level that package schema records for it.

// otherMembers returns the other members of the cluster, if there is one.
func (s *Store) otherMembers() []membership.Member {
	if s.peers == nil {
		return nil
	}
	return s.peers.Others()
}

// lowestMember returns the other member with the lowest level. It returns false if there is no other member.
func (s *Store) lowestMember() (lowest membership.Member, found bool) {
	for _, m := range s.otherMembers() {
		if !found || m.Level < lowest.Level {
			lowest, found = m, true
		}
	}
	return lowest, found
}

// unsupportedPart returns the first part of a changed entity that a member does not know. s.mu is held.
func (s *Store) unsupportedPart(m membership.Member, name rules.EntityName, body []byte) (schema.Need, bool) {
	if bytes.Equal(body, s.entries.Get(name).Body) {
		return schema.Need{}, false
	}
	if body != nil && !level.Has(m.Level, level.HiddenKeys) && keyname.IsHidden(hiding.KeyOf(name, body)) {
		return schema.Need{Field: "secret", Capability: level.HiddenKeys}, true
	}
	_, missing := schema.Downgrade(name.Kind, body, m.Level)
	if len(missing) == 0 {
		return schema.Need{}, false
	}
	return missing[0], true
}

// checkSupported refuses changes that a member would drop or ignore. s.mu is held.
func (s *Store) checkSupported(changes map[rules.EntityName][]byte) error {
	lowest, found := s.lowestMember()
	if !found {
		return nil
	}
	for name, body := range changes {
		if need, lacks := s.unsupportedPart(lowest, name, body); lacks {
			text := fmt.Sprintf("is not supported by node %s, which runs a version before %s; upgrade that node first",
				lowest.Name(), level.Release(need.Capability))
			return &rules.Error{Problems: []rules.Problem{{File: name.String(), Line: 1, Column: 1, Field: need.Field, Text: text}}}
		}
	}
	return nil
}

// levelObjections returns an objection for each member that does not support what c would change.
func (s *Store) levelObjections(c *configured) (all []objection) {
	members := s.otherMembers()
	s.mu.Lock()
	defer s.mu.Unlock()
	unapplied := s.unappliedOf(c)
	reasons := map[uint8]string{} // by level
	for _, m := range members {
		reason, known := reasons[m.Level]
		if !known {
			reason = s.levelObjection(m, c, unapplied)
			reasons[m.Level] = reason
		}
		if reason != "" {
			all = append(all, objection{m.ID, reason})
		}
	}
	return all
}

// levelObjection says why a member keeps the named entities of c from being applied, or returns "". s.mu is held.
func (s *Store) levelObjection(m membership.Member, c *configured, names []rules.EntityName) string {
	for _, name := range names {
		body, _ := c.set.Entity(name)
		if need, lacks := s.unsupportedPart(m, name, body); lacks {
			return fmt.Sprintf("must be upgraded first, because it does not support %s in %s", need.Field, name)
		}
	}
	return ""
}

// supportedByAll returns the rules with which a cluster begins: set without the parts that a member does not
// know. Once all members are upgraded, the whole set is applied like any other change.
func (s *Store) supportedByAll(set *rules.Set) *rules.Set {
	lowest, found := s.lowestMember()
	if !found {
		return set
	}
	changes := map[rules.EntityName][]byte{}
	for name, body := range set.Entities() {
		if known, missing := schema.Downgrade(name.Kind, body, lowest.Level); len(missing) > 0 {
			changes[name] = known
		}
	}
	if len(changes) == 0 {
		return set
	}
	supported, _ := set.WithLenient(changes)
	return supported
}
