package live

import (
	"bytes"
	"context"
	"time"

	"github.com/ringlimit/ringlimit/rules"
)

// keepLongerBlocks removes the changes that would end an active block sooner. s.mu is held.
func (s *Store) keepLongerBlocks(changes map[rules.EntityName][]byte, set *rules.Set) {
	for name := range changes {
		active, exists := s.Rules().ListEntry(name)
		configured, _ := set.ListEntry(name)
		if exists && name.Kind == rules.BlockedEntity && active.Outlasts(configured) {
			delete(changes, name)
		}
	}
}

// expiryInterval is how often a node deletes expired entries. Checks ignore such entries at once.
const expiryInterval = 10 * time.Second

// expire deletes expired entries until ctx ends.
func (r *Rules) expire(ctx context.Context) {
	again := time.NewTicker(expiryInterval)
	defer again.Stop()
	for {
		select {
		case <-again.C:
			_, warnings, err := r.store.Merge(r.store.expired(time.Now()))
			warn(r.cfg.Logger, warnings)
			if err != nil {
				r.cfg.Logger.Warn("cannot delete the expired entries of blocked and exempt", "error", err)
			}
			r.store.forgetTombstones(time.Now())
		case <-ctx.Done():
			return
		}
	}
}

// expired returns the tombstones for the entries of blocked and exempt that have ended. Entries that are as
// the rule file has them stay, because a reload would only bring them back.
//
// A tombstone's version is the lowest that follows the entry's. So all nodes make the same tombstone, and it
// loses against a new block of the same address that another node has just written.
func (s *Store) expired(now time.Time) (tombstones []Entry) {
	s.mu.Lock()
	defer s.mu.Unlock()
	for name := range s.Rules().Expired(now) {
		e := s.entries[name]
		if !bytes.Equal(s.entries[fileRecord(name)].Body, textSum(e.Body)) {
			tombstones = append(tombstones, Entry{Name: name, Version: Version{e.Version.Count + 1, expiryAuthor(now)}})
		}
	}
	return tombstones
}
