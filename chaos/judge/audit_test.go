package judge

import (
	"strings"
	"testing"
	"time"

	"github.com/ringlimit/ringlimit/chaos/history"
	"github.com/ringlimit/ringlimit/chaos/keyspace"
	"github.com/ringlimit/ringlimit/chaos/scenario"
)

// The keys of auditCase.
const (
	userKey, userName = 0, "user-0-0"
	orgKey, orgName   = 1, "org-0-1"
)

func auditCase() *Case {
	return &Case{History: history.New(), Keys: keyspace.New([]scenario.Class{
		{Name: "user", Algorithm: "fixed_window", Limit: 5, Keys: 1, With: []string{"org"}},
		{Name: "org", Algorithm: "fixed_window", Limit: 5, Keys: 1, ByAttribute: true},
	})}
}

// lateRequest returns a request that on_failure decided after 50 ms.
func lateRequest(at int64, cost uint32, decisions ...history.Decision) history.Request {
	r := history.Request{Decisions: decisions}
	r.Record = history.Record{Call: at * ms, Return: (at + 50) * ms, Cost: cost, Source: history.Fallback, Allowed: true}
	for _, d := range decisions {
		r.Allowed = r.Allowed && !d.Denied
	}
	return r
}

func allows(key uint32) history.Decision { return history.Decision{Key: key} }

func denies(key uint32, reason string, retryAfter time.Duration) history.Decision {
	return history.Decision{Key: key, Denied: true, Reason: reason, RetryAfter: retryAfter}
}

// goodAudit has every case that an audit must exercise.
func goodAudit() *Audit {
	return &Audit{
		Requests: []history.Request{
			lateRequest(0, 2, allows(userKey), allows(orgKey)),
			lateRequest(100, 1, allows(userKey), denies(orgKey, unavailable, 0)),
			lateRequest(200, 4, allows(userKey)),
		},
		Usage: map[string]int64{userName: 6, orgName: 2},
	}
}

func TestAuditUsage(t *testing.T) {
	for _, tt := range []struct {
		name   string
		change func(*Audit)
		exact  bool
		want   string
	}{
		{"exact, and above the limit", func(*Audit) {}, true, "held"},
		{"another rule's denial was not refunded", func(a *Audit) { a.Usage[userName]++ }, false, "broken"},
		{"a report was lost", func(a *Audit) { a.Usage[userName]-- }, false, "broken"},
		{"two errors cancel out", func(a *Audit) { a.Usage[userName], a.Usage[orgName] = 7, 1 }, false, "broken"},
		{"a counter is missing", func(a *Audit) { delete(a.Usage, orgName) }, false, "broken"},
		{"usage without requests", func(a *Audit) { a.Usage["stranger"] = 1 }, false, "broken"},
		{"exact despite a takeover", func(a *Audit) { a.Deaths = 1 }, true, "held"},
		{"too little after a takeover", func(a *Audit) { a.Deaths, a.Usage[orgName] = 1, 1 }, false, "inconclusive"},
		{"too much after a takeover", func(a *Audit) { a.Deaths, a.Usage[orgName] = 1, 3 }, false, "inconclusive"},
		{"a takeover excuses no long wait", func(a *Audit) {
			a.Deaths, a.Usage[orgName] = 1, 1
			a.Requests[1].Decisions[1] = denies(orgKey, "", time.Hour)
		}, false, "broken"},
	} {
		c, audit := auditCase(), goodAudit()
		tt.change(audit)
		got := outcome(c.audited(audit, nil))
		if exact := audit.Exact(c.Keys); got != tt.want || exact != tt.exact {
			t.Errorf("%s: the audit is %s and exact is %v, want %s and %v", tt.name, got, exact, tt.want, tt.exact)
		}
	}
}

func TestAuditDenials(t *testing.T) {
	overLimit := denies(userKey, "", time.Hour)
	for _, tt := range []struct {
		name            string
		requests        []history.Request
		first, longWait float64
	}{
		{"denied by its own charge", []history.Request{lateRequest(0, 3, overLimit)}, 1, 0},
		{"the same with a short wait", []history.Request{lateRequest(0, 3, denies(userKey, "", time.Second))}, 1, 0},
		{"a later request is no excuse", []history.Request{lateRequest(0, 3, overLimit), lateRequest(60, 3, allows(userKey))}, 1, 0},
		{"overtaken by another request", []history.Request{lateRequest(0, 3, overLimit), lateRequest(40, 3, allows(userKey))}, 0, 0},
		{"failed closed", []history.Request{lateRequest(0, 3, denies(userKey, unavailable, 0))}, 0, 0},
		{"failed closed for an hour", []history.Request{lateRequest(0, 3, denies(userKey, unavailable, time.Hour))}, 0, 1},
		{"denied by another rule", []history.Request{lateRequest(0, 3, allows(userKey), denies(orgKey, unavailable, 0))}, 0, 0},
		{"a share asks for an hour", []history.Request{lateRequest(0, 2, allows(userKey)), lateRequest(60, 1, overLimit)}, 0, 1},
		{"a share asks for a second", []history.Request{lateRequest(0, 2, allows(userKey)), lateRequest(60, 1, denies(userKey, "", time.Second))}, 0, 0},
		{"a share says never", []history.Request{lateRequest(0, 1, allows(userKey)), lateRequest(60, 2, denies(userKey, "cost_exceeds_limit", 0))}, 0, 1},
		{"over the limit", []history.Request{lateRequest(0, 5, allows(userKey)), lateRequest(60, 1, overLimit)}, 0, 0},
	} {
		t.Run(tt.name, func(t *testing.T) {
			lines := auditCase().audited(&Audit{Requests: tt.requests}, nil)
			expect(t, find(t, lines, "first request"), tt.first, tt.first > 0)
			expect(t, find(t, lines, "told to wait"), tt.longWait, tt.longWait > 0)
		})
	}
}

func TestAuditMustExerciseSomething(t *testing.T) {
	for _, tt := range []struct {
		broken string // a part of the line's name
		change func(*Audit)
	}{
		{"never decided", func(a *Audit) { a.Requests[0].Source, a.Requests[1].Source = history.Owner, history.Owner }},
		{"on_failure allowed", func(a *Audit) { a.Requests[0].Source, a.Requests[2].Source = history.Owner, history.Owner }},
		{"on_failure denied", func(a *Audit) { a.Requests[1].Source = history.Owner }},
		{"denials of keys with room", func(a *Audit) { a.Requests[1].Cost = 4 }},
		{"another denied", func(a *Audit) { a.Requests[1].Decisions[0].Denied = true }},
	} {
		audit := goodAudit()
		tt.change(audit)
		expect(t, find(t, auditCase().audited(audit, nil), tt.broken), 1, true)
	}
}

func TestAuditDetails(t *testing.T) {
	audit := goodAudit()
	audit.Usage[orgName] = 3
	events := []history.Event{{At: 90 * ms, Kind: history.Paused, Text: "node-2"}}
	line := find(t, auditCase().audited(audit, events), "more usage")

	const want = `key org-0-1, rule org, limit 5: usage 3, allowed 2
  0.000 s, node 0, cost 2, took 50ms: allowed by fallback (user-0-0 allows; org-0-1 allows)
  0.090 s, SIGSTOP node-2
  0.100 s, node 0, cost 1, took 50ms: denied by fallback (user-0-0 allows; org-0-1 denies, unavailable)
`
	if line.Details != want || !strings.HasSuffix(line.Note, "1 of org") {
		t.Errorf("the note is %q, and the details are:\n%s", line.Note, line.Details)
	}
}
