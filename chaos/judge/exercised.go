package judge

import (
	"slices"
	"strings"

	"github.com/ringlimit/ringlimit/chaos/history"
	"github.com/ringlimit/ringlimit/chaos/scenario"
)

// exercised shows how often the cases occurred that an audit is meant to test. If a case never occurred, exact usage
// proves nothing about it, so the line is broken.
func (c *Case) exercised(a *Audit, ledgers []*ledger) []Line {
	var allowed, denied, overruled, withRoom int64
	for i := range a.Requests {
		r := &a.Requests[i]
		switch {
		case r.Source == history.Fallback && r.Allowed:
			allowed++
		case r.Source == history.Fallback:
			denied++
		}
		if rulesDisagree(r) {
			overruled++
		}
	}
	for _, l := range ledgers {
		for _, e := range l.entries {
			if l.deniedWithRoom(e) {
				withRoom++
			}
		}
	}

	idle := c.classesWithoutFallback(a)
	lines := []Line{
		bound("rules that on_failure never decided", 0, len(idle), "%s", strings.Join(idle, ", ")),
		occurred("requests that on_failure allowed", allowed),
		occurred("requests that on_failure denied", denied),
		occurred("denials of keys with room", withRoom),
	}
	if slices.ContainsFunc(c.Keys.Classes(), func(class *scenario.Class) bool { return len(class.With) > 0 }) {
		lines = append(lines, occurred("requests that one rule allowed and another denied", overruled))
	}
	return lines
}

func rulesDisagree(r *history.Request) bool {
	someAllowed := slices.ContainsFunc(r.Decisions, func(d history.Decision) bool { return !d.Denied })
	someDenied := slices.ContainsFunc(r.Decisions, func(d history.Decision) bool { return d.Denied })
	return someAllowed && someDenied
}

// classesWithoutFallback names the classes that had no request with a decision by on_failure.
func (c *Case) classesWithoutFallback(a *Audit) (names []string) {
	seen := map[string]bool{}
	for i := range a.Requests {
		if a.Requests[i].Source != history.Fallback {
			continue
		}
		for _, decision := range a.Requests[i].Decisions {
			seen[c.Keys.Class(decision.Key).Name] = true
		}
	}
	for _, class := range c.Keys.Classes() {
		if !seen[class.Name] {
			names = append(names, class.Name)
		}
	}
	return names
}

// occurred returns a figure, or a broken bound if the figure is 0.
func occurred(name string, count int64) Line {
	if count == 0 {
		return bound("there were no "+name, 0, 1, "the run proves nothing")
	}
	return figure(name, count, "")
}
