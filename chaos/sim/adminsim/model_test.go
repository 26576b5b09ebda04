package adminsim

import (
	"fmt"
	"slices"
	"time"

	"github.com/ringlimit/ringlimit/internal/rules"
	"github.com/ringlimit/ringlimit/internal/rulestore/live"
)

// leadPerWrite is how much of the clock's time one write uses up.
const leadPerWrite = 50 * time.Millisecond

// write is an admin write that has taken effect on its node.
type write struct {
	machine    *machine
	name       rules.EntityName
	body       string // empty for a deletion
	version    live.Version
	start, end time.Time
	confirmed  bool
	abandoned  bool // it took effect after its caller had given up, and end is when the caller did

	healthy  bool            // at its start, all nodes were connected and had the same rules
	visible  map[*write]bool // the earlier writes that its node could fetch
	burstEnd time.Time       // when the clock has caught up with the writes so far
}

func (w *write) String() string {
	return fmt.Sprintf("at %s (%s, confirmed: %t, version %v)", w.machine.name, w.start.Format("04:05.000"), w.confirmed, w.version)
}

// model knows all writes, and which of them may win.
type model struct {
	writes   []*write
	skew     time.Duration // between the fastest and the slowest clock
	burstEnd time.Time
}

// add takes a write that has ended. An unconfirmed write that has returned must not leave the count ahead of the clock.
func (m *model) add(w *write, crashed bool) {
	if m.burstEnd.Before(w.end) {
		m.burstEnd = w.end
	}
	if w.confirmed || crashed {
		m.burstEnd = m.burstEnd.Add(leadPerWrite)
	}
	w.burstEnd = m.burstEnd
	m.writes = append(m.writes, w)
}

// mustWin reports whether the promises order two writes.
func (m *model) mustWin(later, earlier *write) bool {
	switch {
	case later.name != earlier.name || later.start.Before(earlier.end):
		return false
	case earlier.abandoned:
		return later.confirmed
	case !later.confirmed && (!earlier.confirmed || later.machine.destroyed):
		return false
	case earlier.healthy || later.visible[earlier]:
		return true
	}
	return later.start.After(earlier.burstEnd.Add(m.skew + leadPerWrite)) // only the clocks can tell
}

// checkVersions returns an error if a write has a lower version than one that it must win over. Unlike check, it also
// notices that when a third write has replaced both.
func (m *model) checkVersions() error {
	for _, later := range m.writes {
		for _, earlier := range m.writes {
			if m.mustWin(later, earlier) && later.version.Compare(earlier.version) <= 0 {
				return fmt.Errorf("%s: the write %v does not win over the earlier write %v", later.name, later, earlier)
			}
		}
	}
	return nil
}

// check returns an error unless the entity may have this body once all nodes agree.
func (m *model) check(name rules.EntityName, body string) error {
	var problem error
	for _, w := range m.writes {
		if w.name != name {
			continue
		}
		if problem == nil && w.confirmed {
			problem = fmt.Errorf("%s is %q, and the write %v is lost", name, body, w)
		}
		if w.body != body {
			continue
		}
		i := slices.IndexFunc(m.writes, func(later *write) bool { return m.mustWin(later, w) })
		if i < 0 {
			return nil
		}
		problem = fmt.Errorf("%s: the write %v has undone the later write %v", name, w, m.writes[i])
	}
	return problem
}
