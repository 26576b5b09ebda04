package plan

import (
	"cmp"
	"context"
	"math"
	"math/bits"

	"github.com/ringlimit/ringlimit/internal/algorithm"
	"github.com/ringlimit/ringlimit/internal/duration"
	"github.com/ringlimit/ringlimit/limit"
)

// Study is how busy the counters of a rule are, and what it would have done with other limits, each by itself.
type Study struct {
	Window   string  `json:"window"`
	Counters int64   `json:"counters"`
	Busiest  []int64 `json:"busiest"` // for each step of time, the most that one counter was asked for in a window
	// Peaks counts the counters by the most that they were asked for in a window: 1, 2 to 3, 4 to 7, …
	Peaks  []int64  `json:"peaks"`
	Trials []*Trial `json:"trials"` // the smallest limit first
}

// Trial is the rule with another limit, and its burst in proportion.
type Trial struct {
	Limit int64  `json:"limit"`
	Text  string `json:"text"`
	Own   bool   `json:"own,omitempty"` // it is the rule's own
	Refusals

	rule    *algorithm.Rule
	state   algorithm.State
	refused bool
}

// studied reports whether a rule is one limit, on what is charged.
func studied(r *algorithm.Rule) bool {
	return r.Tier != "" && !r.Quiet && r.Limit > 0 && !r.Holds()
}

func (t *Traffic) study(ctx context.Context, l *ledger, result *Result) error {
	students := map[int]*student{}
	return t.follow(ctx, "trying other limits", l, func(i int) follower {
		if students[i] == nil {
			students[i] = newStudent(result, result.Rules[i])
		}
		return students[i]
	})
}

// student makes a Study.
type student struct {
	*Study
	result *Result
	rule   *algorithm.Rule

	window, inWindow, peak int64 // of the counter at hand
}

func newStudent(result *Result, of *Rule) *student {
	r := of.rule
	of.Study = &Study{Window: cmp.Or(r.Calendar.String(), duration.Text(r.Window)), Busiest: result.series()}
	for _, factor := range []float64{0.1, 0.2, 0.33, 0.5, 0.67, 0.8, 1, 1.25, 1.5, 2, 3, 5, 10} {
		scaled := func(n int64) int64 { return int64(min(math.Ceil(float64(n)*factor), limit.MaxLimit-1)) }
		spec := r.Spec
		if factor != 1 {
			spec.Limit, spec.Burst = scaled(r.Limit), scaled(r.Burst)
		}
		rule, err := algorithm.NewRule(spec)
		trials := of.Study.Trials
		if err == nil && (factor == 1 || spec.Limit != r.Limit && (len(trials) == 0 || trials[len(trials)-1].Limit != spec.Limit)) {
			of.Study.Trials = append(trials, &Trial{Limit: spec.Limit, Text: describe(rule), Own: factor == 1, Refusals: Refusals{Series: result.series()}, rule: rule})
		}
	}
	return &student{Study: of.Study, result: result, rule: r}
}

func (s *student) charge(at, cost int64) {
	window := at / max(1, int64(s.rule.Window))
	if s.rule.Calendar != limit.NoCalendar {
		window = s.rule.CountsSince(at)
	}
	if window != s.window {
		s.window, s.inWindow = window, 0
	}
	step := s.result.stepOf(at)
	s.inWindow = min(s.inWindow+cost, limit.MaxLimit)
	s.peak, s.Busiest[step] = max(s.peak, s.inWindow), max(s.Busiest[step], s.inWindow)
	var v limit.Verdict
	charge := algorithm.Charge{Cost: cost}
	for _, t := range s.Trials {
		if t.rule.Apply(&charge, &t.state, &v, at); !v.Allowed {
			t.Refused, t.Series[step], t.refused = t.Refused+1, t.Series[step]+1, true
		}
	}
}

func (s *student) end() {
	for len(s.Peaks) < bits.Len64(uint64(s.peak)) {
		s.Peaks = append(s.Peaks, 0)
	}
	s.Peaks[bits.Len64(uint64(s.peak))-1]++
	s.Counters, s.inWindow, s.peak = s.Counters+1, 0, 0
	for _, t := range s.Trials {
		t.RefusedClients += oneIf(t.refused)
		t.state, t.refused = algorithm.State{}, false
	}
}
