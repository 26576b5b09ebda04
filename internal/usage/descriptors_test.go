package usage_test

import (
	"slices"
	"strings"
	"testing"

	"github.com/ringlimit/ringlimit/internal/envoy/descriptor"
	"github.com/ringlimit/ringlimit/internal/front/backend"
	"github.com/ringlimit/ringlimit/internal/rules"
	"github.com/ringlimit/ringlimit/internal/status"
	"github.com/ringlimit/ringlimit/limit"
)

const envoyRules = dailyLimit + `
domains:
  web:
    descriptors:
      - {key: user, rate_limit: {unit: day, requests_per_unit: 5}}
      - {key: org, rate_limit: {unit: month, requests_per_unit: 9}}
      - {key: left, rate_limit: {unit: hour, requests_per_unit: 2}}
      - {key: right, rate_limit: {unit: hour, requests_per_unit: 3}}
`

// hit charges a descriptor of the domain web, even beyond its limit.
func (w *world) hit(text string, hits uint64, calendarMonth bool) {
	w.t.Helper()
	d, err := descriptor.Parse(text)
	w.must(err)
	d.Hits = hits
	_, err = w.engine.CheckDescriptors(w.t.Context(), &descriptor.Request{
		Domain: "web", Descriptors: []descriptor.Descriptor{d}, Overdraft: descriptor.OverdraftAlways, CalendarMonth: calendarMonth,
	})
	w.must(err)
}

func TestInspectAndResetDescriptors(t *testing.T) {
	for _, calendarMonth := range []bool{false, true} {
		w := newWorld(t, rules.PlainNames, envoyRules)
		expectRemaining := func(text string, want int64) {
			t.Helper()
			v, counter, err := w.InspectDescriptor(t.Context(), "web", text)
			if err != nil || v.Remaining != want || v.Allowed != (want > 0) || counter == nil {
				t.Errorf("%s: got %+v, %q, %v; want %d remaining", text, v, counter, err, want)
			}
		}
		w.hit("org=acme", 4, calendarMonth)
		w.hit("user=ann", 5, calendarMonth)
		expectRemaining("org=acme", 5)
		expectRemaining("org=acme", 5)
		expectRemaining("user=ann", 0)

		result, err := w.ResetWith(t.Context(), backend.ResetRequest{Domain: "web", Descriptors: []string{"org=acme"}})
		if err != nil || len(result.Cleared) != 1 {
			t.Errorf("the reset returns %+v, %v", result, err)
		}
		expectRemaining("org=acme", 9)
		expectRemaining("user=ann", 0)

		if v, counter, err := w.InspectDescriptor(t.Context(), "web", "color=red"); err != nil || !v.Allowed || counter != nil {
			t.Errorf("without a limit: %+v, %q, %v", v, counter, err)
		}
	}
}

func TestInvalidDescriptors(t *testing.T) {
	w := newWorld(t, rules.PlainNames, envoyRules)
	most := slices.Repeat([]string{"user=ann"}, limit.MaxLimits)
	_, err := w.ResetWith(t.Context(), backend.ResetRequest{Domain: "web", Descriptors: most})
	w.must(err)
	for _, descriptors := range [][]string{nil, append(most, "user=bob")} {
		_, err = w.ResetWith(t.Context(), backend.ResetRequest{Domain: "web", Descriptors: descriptors})
		expectInputError(t, err, "descriptors", "must have 1 to")
	}
	_, err = w.ResetWith(t.Context(), backend.ResetRequest{Domain: "web", Descriptors: []string{"user=ann", ""}})
	expectInputError(t, err, "descriptors[1]", "")
	_, _, err = w.InspectDescriptor(t.Context(), "api", "user=ann")
	expectInputError(t, err, "domain", `known domains: ["web"]`)
}

func TestExportOfDescriptors(t *testing.T) {
	// The names of descriptors are hashes already, so the export cannot tell which of them are banned.
	w := newWorld(t, rules.BothNames, envoyRules)
	w.hit("user=ann", 7, false)
	w.hit("right=a", 1, false)
	w.hit("left=a", 4, false) // overdrawn counters of left and right look the same
	w.configure(envoyRules + `blocked: [{route: "*"}]`)
	rows := w.export(status.CounterFilter{Tier: status.EnvoyTier})
	for i := range rows {
		if strings.HasPrefix(rows[i].Client, rules.HashedPrefix) {
			t.Errorf("%q is hashed again", rows[i].Client)
		}
		rows[i].Client = ""
	}
	expect(t, "the export", describeCounters(rows), "(envoy)/ 4/4 used_up", "(envoy)/web/right 1/3 open", "(envoy)/web/user 5/5 used_up")
	if events := w.events(); events != nil {
		t.Errorf("descriptors have the quota events %+v", events)
	}
}
