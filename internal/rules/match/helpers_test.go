package match_test

import (
	"errors"
	"fmt"
	"strings"
	"time"

	"github.com/ringlimit/ringlimit/internal/collections/cowmap"
	"github.com/ringlimit/ringlimit/internal/counter"
	"github.com/ringlimit/ringlimit/internal/rules/renames"
	"github.com/ringlimit/ringlimit/limit"
)

// failer is implemented by *testing.T and *rapid.T.
type failer interface {
	Helper()
	Fatalf(format string, args ...any)
}

// parse is Parse for files that must be valid.
func parse(t failer, file string) *Set {
	t.Helper()
	s, err := Parse("rules.yaml", []byte(file))
	if err != nil {
		t.Fatalf("%v\nin\n%.2000s", err, file)
	}
	return s
}

// hourly returns a token bucket rule as a rule file has it, with any further fields.
func hourly(name string, units int, fields ...string) string {
	return fmt.Sprintf("{name: %s, algorithm: token_bucket, limit: %d, window: 1h, %s}", name, units, strings.Join(fields, ", "))
}

// parsef is parse for a file that is formatted as by fmt.Sprintf.
func parsef(t failer, format string, args ...any) *Set {
	t.Helper()
	return parse(t, fmt.Sprintf(format, args...))
}

// tierOf returns a rule file with the tier "default" and rules named r0, r1 and so on. Each rule is
// given by the fields that matter to the test.
func tierOf(rules ...string) string {
	var b strings.Builder
	b.WriteString("tiers:\n  default:\n")
	for i, fields := range rules {
		fmt.Fprintf(&b, "    - {name: r%d, algorithm: token_bucket, limit: 10, window: 60s, %s}\n", i, fields)
	}
	return b.String()
}

// matchAll is Match for requests that must be valid.
func matchAll(t failer, s *Set, req limit.Request) []Winner {
	t.Helper()
	if req.Key == "" {
		req.Key = "client"
	}
	var m Matches
	if err := s.Match(&req, &m); err != nil {
		t.Fatalf("Match(%+v): %v", req, err)
	}
	return m.Winners
}

// match is matchAll for requests with at most one limit. It returns the zero Winner if there is
// none.
func match(t failer, s *Set, req limit.Request) Winner {
	t.Helper()
	switch w := matchAll(t, s, req); len(w) {
	case 0:
		return Winner{}
	case 1:
		return w[0]
	default:
		t.Fatalf("%+v has the limits %s", req, ruleNames(w))
		return Winner{}
	}
}

// ruleName returns "tier/name", or "" without a rule.
func ruleName(w Winner) string {
	if w.Rule == nil {
		return ""
	}
	return w.Rule.Tier + "/" + w.Rule.Name
}

// ruleNames returns the names of all winners in one line.
func ruleNames(winners []Winner) string {
	var names []string
	for _, w := range winners {
		names = append(names, ruleName(w))
	}
	return strings.Join(names, " ")
}

// described is the name of a counter, in the terms of the rules.
type described struct {
	Of                EntityName // zero if the counter is shared
	Rule, Account     string
	Values            []string
	ByAddress, Shared bool
}

func describeCounter(name counter.Name) (described, error) {
	p, ok := name.Parse()
	if !ok {
		return described{}, errors.New("not the name of a counter")
	}
	d := described{Rule: string(p.Rule), Account: p.Value(counter.ByAccount), Values: p.List(), ByAddress: p.Has(counter.ByBackstop), Shared: p.IsShared()}
	if p.IsOwn {
		d.Of = clientName(string(p.Owner))
	} else if !d.Shared {
		d.Of = tierName(string(p.Tier))
	}
	return d, nil
}

// The sizes at which packages lists and renames change their ways.
const (
	maxShortList = 1_000
	spreadTime   = time.Minute
)

// withFormerCounters is like WithCounterHistory, but keeps no history.
func withFormerCounters(s *Set, changes map[EntityName][]renames.Former) *Set {
	return edited(s, func(ed Editor) { ed.SetRenames(s.Renames().With(changes)) })
}

// edited returns a Set without lists whose table is a changed copy of that of s.
func edited(s *Set, edit func(Editor)) *Set {
	next := new(Set)
	ed := Editor{Table: &next.Table, Edit: new(cowmap.Edit)}
	ed.Copy(&s.Table)
	edit(ed)
	ed.Link()
	return next
}
