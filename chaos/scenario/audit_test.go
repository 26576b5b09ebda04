package scenario

import (
	"fmt"
	"slices"
	"strings"
	"testing"
	"time"
)

const audited = `about: an audit
nodes: 2
counters:
  - {name: user, limit: 5, window: 1h, keys: 1, costs: [1, 3], with: [org]}
  - {name: org, limit: 10, window: 1h, keys: 1}
steps:
  - audit: 5s
`

func TestReadAudit(t *testing.T) {
	s, err := Read("x.yaml", []byte(audited))
	if err != nil {
		t.Fatal(err)
	}
	if !s.Audits || s.Steps[0].Audit != 5*time.Second {
		t.Errorf("the scenario is %+v", s)
	}
	user, org := s.Counts[0], s.Counts[1]
	if !slices.Equal(user.Costs, []int{1, 3}) || user.ByAttribute || !org.ByAttribute {
		t.Errorf("the classes are %+v", s.Counts)
	}
}

func TestReadAuditErrors(t *testing.T) {
	for _, tt := range []struct{ old, new, want string }{
		{"[1, 3]", "[1, 6]", "counters[0].costs[1]: must be from 1 to 5"},
		{"[org]", "[team]", `counters[0].with[0]: is "team"`},
		{"[org]", "[user]", `counters[0].with[0]: is "user"`},
		{"[org]", "[org, org]", "counters[0].with[1]: org is there twice"},
		{"audit: 5s", "wait: 5s", "counters[0].costs: needs the step audit"},
		{"limit: 10", "reserve: 2, limit: 10", "counters[1]: cannot be audited"},
	} {
		_, err := Read("x.yaml", []byte(strings.Replace(audited, tt.old, tt.new, 1)))
		if !strings.Contains(fmt.Sprint(err), tt.want) {
			t.Errorf("with %q the error is %v, want %q", tt.new, err, tt.want)
		}
	}
}
