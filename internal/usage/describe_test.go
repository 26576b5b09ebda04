package usage_test

import (
	"bytes"
	"errors"
	"fmt"
	"log/slog"
	"slices"
	"strings"
	"testing"

	"github.com/ringlimit/ringlimit/internal/status"
	"github.com/ringlimit/ringlimit/limit"
)

// expect compares lines of text.
func expect(t *testing.T, what string, got []string, want ...string) {
	t.Helper()
	if !slices.Equal(got, want) {
		t.Errorf("%s:\ngot  %q\nwant %q", what, got, want)
	}
}

// expectInputError checks that err blames the field, and contains the text.
func expectInputError(t *testing.T, err error, field, text string) {
	t.Helper()
	input, ok := errors.AsType[*limit.InputError](err)
	if !ok || input.Field != field || !strings.Contains(input.Problem, text) {
		t.Errorf("got the error %v, want an error about %s with %q", err, field, text)
	}
}

// describeLimits returns sorted texts like "tokens@pro map[attribute model:large] 2/5 open".
func describeLimits(limits []status.ClientLimit) (texts []string) {
	for _, l := range limits {
		text := l.Name
		if l.Tier != "" {
			text += "@" + l.Tier
		}
		if l.By != nil {
			text += fmt.Sprint(" ", *l.By)
		}
		texts = append(texts, fmt.Sprintf("%s %d/%d %s", text, l.Used+l.Over, l.Limit, l.State))
	}
	slices.Sort(texts)
	return texts
}

// describeCounters returns sorted texts like "pro/tokens acme map[attribute model:large] 2/5 open".
func describeCounters(counters []status.Counter) (texts []string) {
	for _, c := range counters {
		text := fmt.Sprintf("%s/%s %s %s", c.Tier, c.Rule, c.Client, c.Account)
		if c.By != nil {
			text += fmt.Sprint(" ", c.By)
		}
		text += fmt.Sprintf(" %d/%d %s", c.Used, c.Limit, c.State)
		if c.PlanUnknown {
			text += " (guessed)"
		}
		texts = append(texts, strings.Join(strings.Fields(text), " "))
	}
	slices.Sort(texts)
	return texts
}

// limitsOf describes the limits in a lookup of the subject.
func (w *world) limitsOf(subject status.Subject) []string {
	w.t.Helper()
	return describeLimits(w.find(subject, limit.Request{}).Limits)
}

// counters describes the whole export.
func (w *world) counters() []string {
	w.t.Helper()
	return describeCounters(w.export(status.CounterFilter{}))
}

func reasonTexts(found *status.Lookup) (texts []string) {
	for _, reason := range found.Reasons {
		texts = append(texts, reason.Text)
	}
	return texts
}

// lineLogger writes lines without the time and the level.
func lineLogger(to *bytes.Buffer) *slog.Logger {
	shorten := func(_ []string, a slog.Attr) slog.Attr {
		if a.Key == slog.TimeKey || a.Key == slog.LevelKey {
			return slog.Attr{}
		}
		return a
	}
	return slog.New(slog.NewTextHandler(to, &slog.HandlerOptions{ReplaceAttr: shorten}))
}

// takeLines empties the log, and returns its lines.
func takeLines(log *bytes.Buffer) (lines []string) {
	for line := range strings.Lines(log.String()) {
		lines = append(lines, strings.TrimSpace(line))
	}
	log.Reset()
	return lines
}
