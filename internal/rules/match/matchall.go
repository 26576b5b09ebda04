package match

import (
	"bytes"

	"github.com/ringlimit/ringlimit/internal/rules/route"
	"github.com/ringlimit/ringlimit/limit"
)

// MatchAll is like [Table.Match], but for all routes. It finds every limit that applies to the client on
// some route and whose counter the request can name, under all names of the client. So it leaves out
// rules that other rules always hide, and rules that count by something that the request lacks. A rule
// with by: [route] and no pattern has a counter for each route, and is included only for the request's
// route.
//
// Every Winner has a Counter, and the limits of the request's own route come first. There may be more
// than [limit.MaxLimits] Winners. MatchAll allocates, and takes one Match for each route pattern.
func (s *Table) MatchAll(req *limit.Request, m *Matches) error {
	if err := s.Match(req, m); err != nil || req.Limit != nil { // its own limit is the same on all routes
		return err
	}
	own := m.Winners
	m.Winners = m.Winners[:0]
	seen := map[[2]string]bool{}
	m.addDistinct(own, seen)

	routes, err := s.sampleRoutes(req)
	if err != nil {
		return err
	}
	sample := *req
	found := &Matches{sampling: true, renamed: &Matches{sampling: true}, former: &Matches{sampling: true}}
	for _, sample.Route = range routes {
		if s.Match(&sample, found) != nil {
			continue // a request for this route would be refused, so it has no counters
		}
		m.addDistinct(found.Winners, seen)
	}
	return nil
}

// sampledRoute takes the place of a sample route in the name of a counter. No key or attribute
// contains it, because it is not UTF-8, and it is longer than an IP address.
const sampledRoute = "\xff a route that is only a sample"

// addDistinct adds the winners that have a real counter and have not been seen yet.
func (m *Matches) addDistinct(winners []Winner, seen map[[2]string]bool) {
	for _, w := range winners {
		if w.Counter == nil || bytes.Contains(w.Counter, []byte(sampledRoute)) {
			continue
		}
		id := [2]string{w.Rule.Name, string(w.Counter)}
		if !seen[id] {
			seen[id] = true
			w.Counter = bytes.Clone(w.Counter) // the next Match reuses its buffer
			m.Winners = append(m.Winners, w)
		}
	}
}

// sampleRoutes returns routes such that each of the client's rules that applies on any route also
// applies on one of them.
func (s *Table) sampleRoutes(req *limit.Request) ([]string, error) {
	var m Matches
	s.Identify(req, &m.Customer)
	client, tier, defaultTier, err := s.lookup(req, s.dir.resolve(&m.Customer), &m)
	if err != nil {
		return nil, err
	}
	var patterns []string
	canApply := false
	for _, e := range s.stepsFor(req, m.Customer.Account, client, tier, defaultTier, &m) {
		if e.entity == nil {
			continue
		}
		for _, r := range e.rules {
			patterns = append(patterns, r.pattern)
			canApply = canApply || e.hidden&(1<<r.dim) == 0
		}
	}
	if !canApply { // for example, an account as a whole if no rule counts by account
		patterns = nil
	}
	return route.Samples(patterns), nil
}
