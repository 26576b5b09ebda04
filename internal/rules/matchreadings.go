package rules

import (
	"fmt"
	"slices"

	"github.com/ringlimit/ringlimit/limit"
)

func errAmbiguousPath() error {
	return &limit.InputError{Field: "route", Problem: `has a path that servers can interpret in too many ways; use fewer of \, ;, %2F and dots`}
}

// addOtherReadings adds the limits that other readings of the path have.
func (q *search) addOtherReadings(entities *steps) error {
	m := q.m
	if m.route.Ambiguous {
		return errAmbiguousPath()
	}
	for range m.route.OtherReadings {
		q.addReading(entities)
	}
	if n := len(m.Winners); n > limit.MaxLimits {
		return &limit.InputError{Field: "route", Problem: fmt.Sprintf(`has a path that servers can interpret in several ways, which together match %d limits; at most %d are allowed: write it without \, ;, %%2F, // and dots`, n, limit.MaxLimits)}
	}
	return nil
}

// addReading searches the entities for the current reading of the path, and adds its new limits.
func (q *search) addReading(entities *steps) {
	m, before := q.m, len(q.m.Winners)
	m.candidates = m.candidates[:0]
	next := search{req: q.req, name: q.name, account: q.account, routeParsed: true, m: m}
	next.searchSteps(entities)
	all := m.Winners[:before]
	for _, w := range m.Winners[before:] {
		if i := slices.IndexFunc(all, func(had Winner) bool { return had.Rule == w.Rule }); i >= 0 {
			all[i].Weight = max(all[i].Weight, w.Weight)
		} else {
			all = append(all, w)
		}
	}
	m.Winners = all
}
