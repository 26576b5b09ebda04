package watch

import (
	"cmp"
	"fmt"
	"slices"
	"strings"
	"time"

	"github.com/ringlimit/ringlimit/internal/algorithm"
	"github.com/ringlimit/ringlimit/internal/status"
	"github.com/ringlimit/ringlimit/limit"
)

// addClients fills in what all nodes report about the clients of a rule.
func addClients(rule *status.Rule, reports []*Report) {
	var refused, near, shadowRefused [][]byte // sketches
	var numbers []UsedNumbers
	for _, r := range reports {
		refused = append(refused, r.Refused.Distinct[rule.Rule])
		shadowRefused = append(shadowRefused, r.Refused.ShadowDistinct[rule.Rule])
		near = append(near, r.Near.Distinct[rule.Rule])
		if name, ok := strings.CutPrefix(rule.Rule, limit.CallerTier+"/"); ok {
			numbers = append(numbers, r.Numbers[name]...)
		}
	}
	rule.RefusedClients = countDistinct(refused)
	rule.ShadowClients = countDistinct(shadowRefused)
	either := countDistinct(slices.Concat(refused, near))
	rule.NearClients = max(0, min(either-rule.RefusedClients, countDistinct(near))) // all three are estimates
	if len(numbers) > 0 {
		rule.Raise = &status.RaiseForEveryone{Numbers: mostCommon(numbers)}
	}
}

// rules lists those in force, and those that have decided something.
func (s *Survey) rules() []status.Rule {
	all := describeAll(s.Rules)
	counts := map[string]status.Counts{}
	var reports []*Report
	for _, a := range s.Answers {
		if a.Report != nil {
			addTo(counts, a.Report.Rules)
			reports = append(reports, a.Report)
		}
	}
	for name := range counts {
		rule := all[name]
		rule.Rule = name
		rule.Counts = counts[name]
		addClients(&rule, reports)
		all[name] = rule
	}
	return first(all, mostRules, deniesMost)
}

func deniesMost(a, b status.Rule) int {
	return cmp.Or(cmp.Compare(b.Denied, a.Denied), cmp.Compare(b.ShadowDenied, a.ShadowDenied),
		cmp.Compare(b.NearClients, a.NearClients), cmp.Compare(b.Allowed, a.Allowed), cmp.Compare(a.Rule, b.Rule))
}

// describeAll returns a row without activity for each name.
func describeAll(rules []*algorithm.Rule) map[string]status.Rule {
	type kind struct {
		name   string
		shadow bool
	}
	texts := map[kind]string{}
	for _, r := range rules {
		of := kind{r.FullName(), r.Shadow}
		text := Describe(r)
		other, exists := texts[of]
		if exists && other != text { // clients' own rules may share a name
			text = ""
		}
		texts[of] = text
	}
	all := map[string]status.Rule{}
	for of := range texts {
		all[of.name] = status.Rule{Rule: of.name, Limit: texts[kind{of.name, false}], ShadowLimit: texts[kind{of.name, true}]}
	}
	return all
}

// Describe returns a rule as text, such as "100 per 1m, token_bucket".
func Describe(r *algorithm.Rule) string {
	per := "per " + short(r.Window)
	switch {
	case r.Algorithm == limit.Concurrency:
		per = "at once"
	case r.Window == 0:
		per = "per " + r.Calendar.String()
	}
	if r.PerRequest {
		per = "requests " + per
	}
	text := fmt.Sprintf("%d %s, %s", r.Limit, per, r.Algorithm)
	if r.Burst != 0 && r.Burst != r.Limit {
		text += fmt.Sprintf(", burst %d", r.Burst)
	}
	if r.Estimate > 0 {
		text += fmt.Sprintf(", estimate %d", r.Estimate)
	}
	if r.Starts == limit.StartsFirstRequest {
		text += ", from the first request"
	}
	if block := r.Block(); block != nil {
		text += ", blocks for " + short(block.Window)
	}
	if r.Shadow {
		text += ", shadow"
	}
	return text
}

// short is 1h for 1h0m0s.
func short(d time.Duration) string {
	return strings.Replace(strings.Replace(d.String(), "m0s", "m", 1), "h0m", "h", 1)
}
