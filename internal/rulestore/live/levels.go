package live

import (
	"bytes"

	"github.com/ringlimit/ringlimit/internal/rules"
	"github.com/ringlimit/ringlimit/internal/rules/schema"
	"github.com/ringlimit/ringlimit/membership"
	"github.com/ringlimit/ringlimit/membership/level"
)

// otherMembers returns the other members of the cluster, if there is one.
func (s *Store) otherMembers() []membership.Member {
	if s.peers == nil {
		return nil
	}
	return s.peers.Others()
}

// lowestMember returns the other member with the lowest level. Without other members, it has the current level.
func (s *Store) lowestMember() membership.Member {
	lowest := membership.Member{Level: level.Current}
	for _, m := range s.otherMembers() {
		if m.Level < lowest.Level {
			lowest = m
		}
	}
	return lowest
}

// checkSupported refuses changes that a member would drop, because they have a field that it does not know.
func (s *Store) checkSupported(changes map[rules.EntityName][]byte) error {
	for field, capability := range s.newFields {
		lowest := s.lowestMember()
		if level.Has(lowest.Level, capability) {
			continue
		}
		for name, body := range changes {
			if bytes.Contains(body, []byte(`"`+field+`":`)) {
				return schema.Refusal(name.String(), field, "is not supported by node %s, which runs an older version; upgrade that node first", lowest.Name())
			}
		}
	}
	return nil
}
