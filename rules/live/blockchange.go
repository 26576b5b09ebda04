package live

import (
	"bytes"
	"slices"
	"time"

	"github.com/ringlimit/ringlimit/rules"
)

// ChangeBlocks is the store's, or ErrNoRules.
func (r *Rules) ChangeBlocks(c rules.BlockChange, now time.Time) (rules.BlockCounts, error) {
	if r.provisional.Load() != nil {
		return rules.BlockCounts{}, ErrNoRules
	}
	return r.store.ChangeBlocks(c, now)
}

// ChangeBlocks makes a change from [rules.ParseBlockChange] as one write. It changes only what commands have
// written, and never lifts an entry of the rule file. After an error, nothing has changed.
func (s *Store) ChangeBlocks(c rules.BlockChange, now time.Time) (rules.BlockCounts, error) {
	s.mu.Lock()
	defer s.mu.Unlock()
	b := blockBatch{store: s, now: now, changes: map[rules.EntityName][]byte{}}
	b.isLarge = s.entries.count+len(c.Add) >= maxRecordedEntries
	for _, ip := range c.Add {
		b.add(rules.ListEntry{IP: ip, Until: c.Until, Reason: c.Reason})
	}
	removed := c.Remove
	if c.Replace {
		removed = slices.Concat(removed, s.blockedFor(c.Reason))
	}
	for _, ip := range removed {
		if _, isAdded := slices.BinarySearch(c.Add, ip); !isAdded {
			b.remove(ip)
		}
	}
	if len(b.changes) == 0 {
		return b.counts, nil
	}
	if err := s.write(b.changes); err != nil {
		return rules.BlockCounts{}, err
	}
	return b.counts, nil
}

// blockedFor returns the addresses and networks that commands have blocked for a reason. s.mu is held.
func (s *Store) blockedFor(reason string) (ips []string) {
	for name, stored := range s.entries.all {
		if name.Kind != rules.BlockedEntity || stored.Body == nil {
			continue
		}
		e := listEntryOf(s.sourcesOf(name).command)
		if e == (rules.ListEntry{IP: e.IP, Until: e.Until, Reason: reason}) {
			ips = append(ips, e.IP)
		}
	}
	return ips
}

// blockBatch collects the changes of one [Store.ChangeBlocks].
type blockBatch struct {
	store   *Store
	now     time.Time
	isLarge bool // the store will be too large for a record of each command; see maxRecordedEntries
	changes map[rules.EntityName][]byte
	counts  rules.BlockCounts
}

// add blocks an address. A block for another reason stays unless the new one lasts longer, so that lifting a
// published list does not lift the blocks that were made by hand.
func (b *blockBatch) add(e rules.ListEntry) {
	name, body := e.Entity(rules.BlockedEntity)
	src := b.store.sourcesOf(name)
	old := listEntryOf(src.command)
	switch {
	case src.command == nil || old.Expired(b.now):
		b.counts.Added++
	case bytes.Equal(src.command, body), old.Reason != e.Reason && !e.Outlasts(old):
		b.counts.Unchanged++
		return
	default:
		b.counts.Updated++
	}
	src.command = body
	b.set(name, src)
}

func (b *blockBatch) remove(ip string) {
	name := rules.EntityName{Kind: rules.BlockedEntity, Name: rules.ListEntry{IP: ip}.Name()}
	src := b.store.sourcesOf(name)
	if _, done := b.changes[name]; done || src.command == nil {
		return
	}
	b.counts.Removed++
	src.command = nil
	b.set(name, src)
}

func (b *blockBatch) set(name rules.EntityName, src listSources) {
	if b.isLarge && !src.inFile && b.store.entries.get(commandRecord(name)).Body == nil {
		b.changes[name] = src.body()
		return
	}
	b.store.addCommand(b.changes, name, src)
}
