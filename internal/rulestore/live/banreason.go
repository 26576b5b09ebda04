package live

import (
	"bytes"
	"encoding/json"
	"regexp"
	"slices"
	"time"

	"github.com/ringlimit/ringlimit/internal/rules"
)

// plainWord matches text that JSON never escapes.
var plainWord = regexp.MustCompile(`[A-Za-z0-9 ._-]+`)

// BlockedFor returns the bodies of the entries of blocked that a command has banned for a reason, sorted by name. A
// body shows only the reason of the entry's longest ban.
func (s *Store) BlockedFor(reason string) []json.RawMessage {
	s.mu.Lock()
	defer s.mu.Unlock()
	return s.blockedFor(reason)
}

// addressesBlockedFor returns the addresses and networks that commands have banned for a reason. s.mu is held.
func (s *Store) addressesBlockedFor(reason string) (ips []string) {
	for _, body := range s.blockedFor(reason) {
		if ip := bannedAddress(rules.BlockedEntity, body); ip != "" {
			ips = append(ips, ip)
		}
	}
	return ips
}

// blockedFor decodes only the entries and command records that have a part of the reason. s.mu is held.
func (s *Store) blockedFor(reason string) []json.RawMessage {
	word := plainWord.Find([]byte(reason))
	var names []string
	for name, stored := range s.entries.All {
		isBan := name.Kind == rules.BlockedEntity || name.Kind == commandPrefix+rules.BlockedEntity
		if isBan && bytes.Contains(stored.Body, word) {
			names = append(names, name.Name)
		}
	}
	slices.Sort(names)
	bodies := []json.RawMessage{}
	hasReason := func(b commandBan) bool { return b.Reason == reason }
	for _, name := range slices.Compact(names) {
		entry := rules.EntityName{Kind: rules.BlockedEntity, Name: name}
		body := s.entries.Get(entry).Body
		if body != nil && slices.ContainsFunc(s.sourcesOf(entry).activeBans(time.Time{}), hasReason) {
			bodies = append(bodies, body)
		}
	}
	return bodies
}
