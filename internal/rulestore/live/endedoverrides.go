package live

import (
	"bytes"
	"strings"
	"time"

	"github.com/ringlimit/ringlimit/internal/rules"
	"github.com/ringlimit/ringlimit/internal/rulestore/entrypatch"
)

// Checks ignore an override as soon as it ends. Each node later removes it from the customer's entry, and deletes the
// entry if nothing else is left. All nodes derive the same write from the same entry, and that write loses against
// every change that somebody makes meanwhile.

// deleteEndedOverrides waits for the rules of all members, so that it does not work on outdated entries.
func (r *Rules) deleteEndedOverrides(now time.Time) {
	if r.begun.Load() && r.store.includesAll() {
		r.mergeOwn(r.store.endedOverrides(now))
	}
}

// endedOverrides returns the writes that remove the overrides that have ended.
func (s *Store) endedOverrides(now time.Time) (writes []Entry) {
	for name := range s.Rules().CustomersWithEndedOverrides(now) { // without the lock, because it may visit every customer
		if write, isNeeded := s.cleanUp(name, now); isNeeded {
			writes = append(writes, write)
		}
	}
	return writes
}

// cleanUp returns the write that removes the ended overrides of one customer. An entry that is as the rule file has it
// stays, because it would otherwise differ from the file.
func (s *Store) cleanUp(name rules.EntityName, now time.Time) (write Entry, isNeeded bool) {
	s.mu.Lock()
	defer s.mu.Unlock()
	e := s.entries.Get(name).Entry
	inFile := s.entries.Get(fileRecord(name)).Body
	if e.Body == nil || bytes.Equal(textSum(e.Body), inFile) {
		return Entry{}, false
	}
	body, lastEnd, err := withoutEnded(name, e.Body, now)
	if err != nil || lastEnd.IsZero() {
		return Entry{}, false
	}
	if original := s.appliedBody(name); original != nil {
		if rest, _, err := withoutEnded(name, original, now); err == nil && bytes.Equal(rest, body) {
			body = original // the file has ended overrides too, or its entry is empty
		}
	}
	return Entry{Name: name, Version: versionOfCleanUp(e.Version, lastEnd), Body: body}, true
}

// appliedBody returns an entity as the rule file had it when it was last applied. It returns nil if this node's file has
// something else. s.mu is held.
func (s *Store) appliedBody(name rules.EntityName) []byte {
	if s.ownFile == nil {
		return nil
	}
	body, exists := s.ownFile.Entity(name)
	if !exists || !bytes.Equal(textSum(body), s.entries.Get(fileRecord(name)).Body) {
		return nil
	}
	return body
}

// withoutEnded is [entrypatch.WithoutEnded] with a canonical result.
func withoutEnded(name rules.EntityName, body []byte, now time.Time) (rest []byte, lastEnd time.Time, err error) {
	rest, lastEnd = entrypatch.WithoutEnded(body, now)
	if rest != nil {
		rest, err = parse(name, rest)
	}
	return rest, lastEnd, err
}

// versionOfCleanUp returns the lowest version that follows v, like [successor]. A second cleanup keeps the count, so
// that a node which is cut off can never overtake a change on another node. Its Node has a later time instead.
func versionOfCleanUp(v Version, lastEnd time.Time) Version {
	const sortable = "2006-01-02T15:04:05.000000000Z"
	if !strings.HasPrefix(v.Node, expiryAuthor) {
		v.Count++
	}
	return Version{Count: v.Count, Node: expiryAuthor + " " + lastEnd.UTC().Format(sortable)}
}
