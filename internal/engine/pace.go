package engine

import (
	"time"

	"github.com/ringlimit/ringlimit/internal/algorithm"
	"github.com/ringlimit/ringlimit/internal/wait"
	"github.com/ringlimit/ringlimit/limit"
)

// mostWidth is the most callers of one queue that ask at once.
const mostWidth = 32

// width returns the waiter's portion of the room that is left, in calls like this one.
func (g *group) width(seen *outlook) int {
	room := int64(mostWidth)
	for i := range g.members {
		m := &g.members[i]
		v := &seen.limits[i]
		if !m.canDelay() || v.Rule == nil {
			continue
		}
		units := v.Remaining
		if delaysRequests(m.Rule) && m.unit() > 0 {
			units = min(units, int64((algorithm.NearTurn-v.Delay)/m.unit()))
		}
		room = min(room, units/m.take.Cost/max(seen.standings[i].Claims, 1))
	}
	return int(max(room, 1))
}

// pace returns the pace of the member that needs the most time for calls like this one.
func (g *group) pace() (slowest wait.Pace) {
	var longest float64
	for i := range g.members {
		m := &g.members[i]
		if !m.canDelay() || !m.hasPace() {
			continue
		}
		perCall := float64(m.unit()) * float64(m.take.Cost)
		if perCall > longest {
			longest = perCall
			slowest = wait.Pace{Unit: m.unit(), Burst: m.burst(), IsPerCall: !m.countsCost || m.Rule.PerRequest}
		}
	}
	return slowest
}

// hasPace reports whether time alone bounds what the member allows. A hold may be settled at no cost, and the length of
// some windows varies.
func (m *member) hasPace() bool {
	rule := m.Rule
	isCharged := m.take.Mode == algorithm.Take && m.take.Hold.Kind == algorithm.NoHold && m.Weight == 0 && rule.Algorithm != limit.Concurrency
	return isCharged && rule.Calendar == limit.NoCalendar && rule.Starts != limit.StartsFirstRequest
}

// unit returns the time in which the member's limit allows one unit.
func (m *member) unit() time.Duration {
	if m.Rule.Limit == 0 {
		return 0
	}
	return m.Rule.Window / time.Duration(m.Rule.Limit)
}

// burst returns how many units may follow a waiter at once.
func (m *member) burst() int64 {
	switch {
	case delaysRequests(m.Rule):
		return 1
	case m.Rule.Algorithm == limit.FixedWindow || m.Rule.Algorithm == limit.SlidingWindowCounter:
		return 2 * m.Rule.Capacity() // on both sides of a window's end
	}
	return m.Rule.Capacity()
}
