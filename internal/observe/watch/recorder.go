package watch

import (
	"log/slog"
	"slices"
	"sync"
	"time"

	"github.com/ringlimit/ringlimit/internal/status"
	"github.com/ringlimit/ringlimit/internal/usage/listing"
	"github.com/ringlimit/ringlimit/internal/verdicts"
	"github.com/ringlimit/ringlimit/limit"
	"github.com/ringlimit/ringlimit/membership"
)

const (
	trafficSteps = int(10 * time.Minute / status.Step)
	mostListed   = 100 // departures, clients and the clients of dry runs, in a report and in a status
	mostLogged   = 3   // refusals in a step
)

// Config is what a Recorder needs.
type Config struct {
	Now func() time.Time
	// Totals are the verdicts since the node's start, by rule.
	Totals func() map[string]status.Counts
	// RuleLabel returns what the log calls the rule with this full name. Nil: the name itself.
	RuleLabel func(fullName string) string
	// Drained reports whether a member announced that it was draining, even if no view showed it. It may be nil.
	Drained func(membership.Member) bool
	Logger  *slog.Logger
	// LogRefusals has a sample of refusals logged, and LogClients with the names of their clients.
	LogRefusals, LogClients bool
}

// Recorder notes what happens at one node. It is safe for concurrent use.
type Recorder struct {
	cfg           Config
	refused, near clientList
	numbers       numbersInCode

	mu         sync.Mutex
	totals     map[string]status.Counts   // when the running step began
	rules      []map[string]status.Counts // of the window's other steps
	traffic    []status.Counts
	view       membership.View
	departures []status.Departure
	settleLost time.Time

	unauthorized windowCount
	mistakes     [len(mistakes)]windowCount // a count for each entry of mistakes
}

// NewRecorder makes a Recorder. Its Advance has to be called every status.Step.
func NewRecorder(cfg Config) *Recorder { return &Recorder{cfg: cfg} }

// Remarkable says whether Note cares for a verdict. For most it does not, and this is all that they cost.
func Remarkable(v *limit.Verdict) bool { return !v.Allowed || verdicts.Near(v) }

// Note takes a remarkable verdict of one limit. name is seldom called, and says whose the counter is.
func (r *Recorder) Note(counter []byte, v *limit.Verdict, name func() (string, status.Subject)) {
	list := r.refused.of(v.Rule)
	if v.Allowed {
		list = r.near.of(v.Rule)
	}
	if weight := list.draw(); weight > 0 {
		list.note(r.cfg.Now(), weight, counter, v, name)
	}
}

// SettleLost notes that the cost of a hold was given up.
func (r *Recorder) SettleLost() {
	r.mu.Lock()
	defer r.mu.Unlock()
	r.settleLost = r.cfg.Now()
}

// LastSettleLost is when that last happened, or the zero time.
func (r *Recorder) LastSettleLost() time.Time {
	r.mu.Lock()
	defer r.mu.Unlock()
	return r.settleLost
}

// Advance ends a step.
func (r *Recorder) Advance() {
	r.unauthorized.advance()
	for i := range r.mistakes {
		r.mistakes[i].advance()
	}
	r.numbers.advance()
	r.near.advance()
	if refused := r.refused.advance(); r.cfg.LogRefusals {
		r.logRefusals(refused)
	}
	r.mu.Lock()
	defer r.mu.Unlock()
	totals := r.cfg.Totals()
	byRule := increase(r.totals, totals)
	var all status.Counts
	for _, c := range byRule {
		all = sum(all, c)
	}
	r.totals, r.rules, r.traffic = totals, push(r.rules, byRule, steps-1), push(r.traffic, all, trafficSteps)
}

// logRefusals has a line for each of the clients that were refused most, one for a rule.
func (r *Recorder) logRefusals(refused []status.Client) {
	slices.SortFunc(refused, mostOften)
	logged := map[string]bool{}
	for _, c := range refused {
		if logged[c.Rule] || len(logged) == mostLogged {
			continue
		}
		logged[c.Rule] = true
		if r.cfg.RuleLabel != nil {
			c.Rule = r.cfg.RuleLabel(c.Rule)
		}
		fields := []any{"rule", c.Rule, "times", c.Count, "within", status.Step.String(), "limit", c.Limit, "shadow", c.Shadow}
		if c.Reason != "" {
			fields = append(fields, "reason", c.Reason)
		}
		if r.cfg.LogClients {
			fields = append(fields, "client", c.Client)
		}
		r.cfg.Logger.Info("a client was denied", fields...)
	}
}

// Members compares a view with the previous one, and logs the members that joined or left.
func (r *Recorder) Members(self membership.NodeID, view membership.View) {
	r.mu.Lock()
	defer r.mu.Unlock()
	log := r.cfg.Logger.With("members", len(view.Members))
	for _, m := range absent(r.view, view) {
		if m.Rename().ID == self {
			continue // this process, under its former name
		}
		left := m.State == membership.Draining || r.cfg.Drained != nil && r.cfg.Drained(m)
		gone := status.Departure{Time: r.cfg.Now(), Node: string(m.ID), Boot: m.Boot.String(), Lost: !left}
		r.departures = push(r.departures, gone, mostListed)
		if gone.Lost {
			log.Warn("a member was lost: it crashed or is unreachable", "member", m.ID, "addr", m.Peer)
		} else {
			log.Info("a member left", "member", m.ID, "addr", m.Peer)
		}
	}
	for _, m := range absent(view, r.view) {
		// One that was only cut off has not ended. If it does later, that is when.
		r.departures = slices.DeleteFunc(r.departures, func(d status.Departure) bool { return d.Boot == m.Boot.String() && d.Node == string(m.ID) })
		if m.ID != self {
			log.Info("a member joined", "member", m.ID, "addr", m.Peer, "version", m.Version)
		}
	}
	r.view = view
}

// absent lists the processes of one view that the other lacks.
func absent(of, in membership.View) []membership.Member {
	return slices.DeleteFunc(slices.Clone(of.Members), func(m membership.Member) bool {
		other, ok := in.Find(m.ID)
		return ok && other.Boot == m.Boot
	})
}

// ReportTime is how long the members have to send their reports.
const ReportTime = 1500 * time.Millisecond

// Report is what a node tells another that asks. In JSON it is a part of the peer protocol: fields may be
// added, but keep their meaning.
type Report struct {
	Health     status.Health            `json:"health"`
	Traffic    []status.Counts          `json:"traffic"`
	Rules      map[string]status.Counts `json:"rules"`
	Refused    Hitters                  `json:"refused"`
	Near       Hitters                  `json:"near"`
	Departures []status.Departure       `json:"departures"`
	Listing    listing.Report           `json:"listing"`
	History

	// LimitsInCode reports whether the node has ever checked a limit that a caller has sent.
	LimitsInCode bool `json:"limits_in_code,omitempty"`
	// Numbers has the numbers with which limits in code were checked, by the limit's name.
	Numbers map[string][]UsedNumbers `json:"numbers,omitempty"`
	// RulesVersion is the version of the rules that Health.Rules identifies.
	RulesVersion uint64 `json:"rules_version,omitempty"`
}

// Report is what was recorded. The caller adds Health, History, Listing and RulesVersion.
func (r *Recorder) Report() *Report {
	report := &Report{Refused: r.refused.report(), Near: r.near.report(), Numbers: r.numbers.report()}
	refused, near := rank(report.Refused.Clients, report.Near.Clients)
	report.Refused.Clients, report.Refused.Truncated = topOf(refused)
	report.Near.Clients, report.Near.Truncated = topOf(near)
	report.Refused.Estimated = report.Refused.Estimated || report.Refused.Truncated
	r.mu.Lock()
	defer r.mu.Unlock()
	report.Traffic, report.Departures = slices.Clone(r.traffic), slices.Clone(r.departures)
	totals := r.cfg.Totals()
	for rule := range totals {
		report.LimitsInCode = report.LimitsInCode || isCallersLimit(status.Rule{Rule: rule})
	}
	report.Rules = increase(r.totals, totals)
	for _, byRule := range r.rules {
		addTo(report.Rules, byRule)
	}
	return report
}

// AllDenied is like the field Refused of a [Report], but has every client that the recorder remembers.
func (r *Recorder) AllDenied() Hitters { return r.refused.report() }

// push appends an item, and keeps the latest ones.
func push[T any](all []T, item T, most int) []T {
	return append(slices.Delete(all, 0, max(0, len(all)+1-most)), item)
}

// increase leaves out the rules that have none. Totals may fall, when idle series are dropped.
func increase(from, to map[string]status.Counts) map[string]status.Counts {
	by := func(a, b uint64) uint64 { return max(a, b) - a }
	more := map[string]status.Counts{}
	for rule, b := range to {
		if a := from[rule]; a != b {
			more[rule] = status.Counts{
				Allowed: by(a.Allowed, b.Allowed), Denied: by(a.Denied, b.Denied),
				ShadowDenied: by(a.ShadowDenied, b.ShadowDenied), Fallback: by(a.Fallback, b.Fallback), Leased: by(a.Leased, b.Leased),
			}
		}
	}
	return more
}

func addTo(all, more map[string]status.Counts) {
	for rule, c := range more {
		all[rule] = sum(all[rule], c)
	}
}

func sum(a, b status.Counts) status.Counts {
	return status.Counts{
		Allowed: a.Allowed + b.Allowed, Denied: a.Denied + b.Denied,
		ShadowDenied: a.ShadowDenied + b.ShadowDenied, Fallback: a.Fallback + b.Fallback, Leased: a.Leased + b.Leased,
	}
}
