package lists

import (
	"strings"

	"github.com/ringlimit/ringlimit/internal/rules/route"
	"github.com/ringlimit/ringlimit/internal/rules/schema"
)

// Entry is a compiled entry.
type Entry struct {
	schema.ListEntry
	route *pattern // nil if the entry has no Route
}

// isIPv4Host reports whether the entry has one IPv4 address, and matches nothing else.
func (e *Entry) isIPv4Host() bool {
	return e.IP != "" && e.Client == "" && e.Account == "" && e.Route == "" && !strings.ContainsAny(e.IP, ":/")
}

// Compile compiles an entry that package schema has checked.
func Compile(ed *schema.Entity) *Entry {
	e := &Entry{ListEntry: ed.Listed}
	if e.Route == "" {
		return e
	}
	e.route = &pattern{kind: ed.ListedRoute.Kind, text: e.Route}
	if e.route.kind == route.PathPattern {
		e.route.path.Insert(ed.ListedRoute, struct{}{}, route.Limits)
	}
	return e
}

// pattern is the route of an entry.
type pattern struct {
	kind route.Kind
	text string
	path route.Tree[struct{}] // empty unless the pattern is a path
}

// matches reports whether the current reading of a route matches.
func (p *pattern) matches(rt *route.Route) bool {
	if !rt.HTTP {
		return p.kind == route.RouteName && p.text == rt.Path
	}
	return p.path.Match(rt, func(found []struct{}) bool { return len(found) > 0 })
}

// EndlessBody returns the body that the named entry of blocked or exempt has without an end and a reason. It returns
// nil if the name is a digest.
func EndlessBody(name schema.EntityName) []byte {
	e, err := schema.ReadListRequest(name, []byte("{}"))
	if err != nil {
		return nil
	}
	return schema.ListEntryBody(e)
}
