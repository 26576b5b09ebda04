package live

import (
	"cmp"
	"fmt"
	"maps"
	"net/netip"
	"slices"
	"time"

	"github.com/ringlimit/ringlimit/internal/base/sorting"
	"github.com/ringlimit/ringlimit/rules"
	"github.com/ringlimit/ringlimit/status"
)

// Bounds of a history. The log of the node at which a change was made has all of it.
const (
	mostChanges = 100
	mostLines   = 20 // of one change
	longestLine = 300
)

// history is the latest changes that a store has seen, for people. It is in memory only.
type history struct {
	now     func() time.Time // nil: the node still catches up, and what comes is no news
	changes []status.Change

	author, authorNode string // of the write that is being made; see [Rules.By]
}

// keepHistory has changes noted from now on.
func (s *Store) keepHistory(now func() time.Time) {
	s.mu.Lock()
	defer s.mu.Unlock()
	s.history.now = now
}

// History lists the latest changes since this node has had the cluster's rules.
func (s *Store) History() []status.Change {
	s.mu.Lock()
	defer s.mu.Unlock()
	return slices.Clone(s.history.changes)
}

func (h *history) note(changed []Entry, from, to *rules.Set) {
	if h.now == nil {
		return
	}
	written := map[Version][]rules.EntityName{}
	for _, e := range changed {
		about, _ := recorded(e.Name)
		if (isRules(e.Name) || isTable(about)) && e.Version.Count > 0 {
			v := withoutDeletionDate(e.Version)
			written[v] = append(written[v], about)
		}
	}
	versions := sorting.Sorted(maps.Keys(written), Version.Compare)
	for _, v := range versions[max(0, len(versions)-mostChanges):] {
		change := status.Change{Time: h.now(), Version: v.Count, Node: v.Node, By: h.authorOf(v)}
		describe(&change, written[v], from, to)
		if len(change.Lines) > 0 {
			h.changes = append(h.changes, change)
		}
	}
	h.changes = slices.Delete(h.changes, 0, max(0, len(h.changes)-mostChanges))
}

// describe sets the lines and the subjects of a change. It begins with tiers, which concern most clients.
func describe(change *status.Change, names []rules.EntityName, from, to *rules.Set) {
	sorting.Sort(names, func(a, b rules.EntityName) int {
		return cmp.Or(cmp.Compare(b.Kind, a.Kind), cmp.Compare(a.Name, b.Name))
	})
	reported := map[rules.EntityKind]bool{} // a table sorts before the other entries of its list
	for _, name := range names {
		var changes []rules.Change
		switch {
		case isTable(name):
			changes = longListChanges(name.Kind, from, to)
			reported[name.Kind] = true
		case !reported[name.Kind]:
			changes = rules.DiffOf(name, from, to)
		}
		for _, c := range changes {
			if len(change.Lines) == mostLines {
				change.Lines = append(change.Lines, "… and more")
				return
			}
			line := c.String()
			if start := fmt.Sprintf("%.*s", longestLine, line); start != line {
				line = start + "…"
			}
			change.Lines = append(change.Lines, line)
			subject := subjectOf(c.Entity, from, to)
			if subject.Name != "" && !slices.Contains(change.Subjects, subject) {
				change.Subjects = append(change.Subjects, subject)
			}
		}
	}
}

// subjectOf returns the customer that an entity is about, or a Subject without a name.
func subjectOf(name rules.EntityName, from, to *rules.Set) status.Subject {
	var about rules.ListEntry
	switch {
	case name.Kind == rules.ClientEntity:
		about.Client = name.Name
	case name.Kind == rules.AccountEntity:
		about.Account = name.Name
	case name.Kind.IsList():
		added, _ := to.ListEntry(name)
		removed, _ := from.ListEntry(name)
		about = cmp.Or(added, removed)
	}
	ip, err := netip.ParseAddr(cmp.Or(about.Client, about.IP))
	switch {
	case about.Client == "" && about.Account != "":
		return status.Subject{Kind: status.AccountSubject, Name: about.Account}
	case err == nil:
		return status.Subject{Kind: status.AddressSubject, Name: ip.String()}
	}
	return status.Subject{Kind: status.KeySubject, Name: about.Client}
}
