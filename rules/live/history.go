package live

import (
	"cmp"
	"fmt"
	"maps"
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
		if lines := linesOf(written[v], from, to); len(lines) > 0 {
			h.changes = append(h.changes, status.Change{Time: h.now(), Version: v.Count, Node: v.Node, Lines: lines})
		}
	}
	h.changes = slices.Delete(h.changes, 0, max(0, len(h.changes)-mostChanges))
}

// linesOf begins with tiers, which concern most clients.
func linesOf(names []rules.EntityName, from, to *rules.Set) (lines []string) {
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
			if len(lines) == mostLines {
				return append(lines, "… and more")
			}
			line := c.String()
			if start := fmt.Sprintf("%.*s", longestLine, line); start != line {
				line = start + "…"
			}
			lines = append(lines, line)
		}
	}
	return lines
}
