package schema

import (
	"errors"
	"fmt"
	"slices"
	"strings"
	"time"

	"github.com/ringlimit/ringlimit/internal/algorithm"
	"github.com/ringlimit/ringlimit/internal/duration"
	"github.com/ringlimit/ringlimit/internal/rules/document"
	"github.com/ringlimit/ringlimit/internal/rules/route"
	"github.com/ringlimit/ringlimit/limit"
)

// MaxPriority is the highest priority of a rule; the lowest is -MaxPriority.
const MaxPriority = 1_000_000

// How files spell on_missing (true: deny), retry_jitter (true: spread retries) and count (true: each request is 1).
var (
	onMissing   = map[bool]string{false: "skip", true: "deny"}
	retryJitter = map[bool]string{true: "full", false: "none"}
	count       = map[bool]string{false: "cost", true: "requests"}
)

func (d *ruleDraft) setName(field string, n *document.Value) {
	d.Name = d.asciiName(n, document.Join(d.path, field), "charges")
}

// setPattern only keeps the text. readPatterns parses the patterns of all rules together.
func (d *ruleDraft) setPattern(field string, n *document.Value) {
	text, ok := d.text(n, document.Join(d.path, field), `"GET /v1/users/{id}"`)
	if d.RoutePattern = text; ok && text == "" {
		d.refuse(field, "is empty; remove it, or %s", route.Syntax)
	}
}

func (d *ruleDraft) setBy(field string, n *document.Value) {
	if n.Kind == document.Text {
		n = &document.Value{Kind: document.List, At: n.At, Items: []*document.Value{n}} // a single entry needs no brackets
	}
	items, ok := d.items(n, document.Join(d.path, field), "[client] or [ip, attribute region]")
	if ok && (len(items) == 0 || len(items) > MaxDimensions) {
		d.refuse(field, "has %d entries; give 1 to %d, or omit it to use [client]", len(items), MaxDimensions)
		return
	}
	d.By = nil
	for i, item := range items {
		d.addProperty(item, fmt.Sprintf("%s[%d]", document.Join(d.path, field), i))
	}
	if slices.Equal(d.By, byClientOnly) {
		d.By = byClientOnly
	}
}

func (d *ruleDraft) addProperty(n *document.Value, path string) {
	text, ok := d.text(n, path, "client")
	if !ok {
		return
	}
	dim, problem := ParseProperty(normalizeProperty(text))
	if problem == "" && slices.Contains(d.By, dim) {
		problem = "appears twice; remove one of them"
	}
	if problem != "" {
		d.report(n.At, path, "%.64q %s", text, problem)
	}
	d.By = append(d.By, dim)
}

func (d *ruleDraft) setAlgorithm(field string, n *document.Value) {
	parseChoice(d, field, n, "token_bucket", limit.ParseAlgorithm, &d.Spec.Algorithm)
}

func (d *ruleDraft) setLimit(field string, n *document.Value) {
	d.Spec.Limit, _ = d.integer(n, document.Join(d.path, field))
}

func (d *ruleDraft) setWindow(field string, n *document.Value) {
	if text, ok := d.lengthText(field, n, "60s"); ok {
		d.readWindow(field, text)
	}
}

// lengthText reads a length of time as it is written. A number without a unit is left for its parser to judge.
func (d *ruleDraft) lengthText(field string, n *document.Value, example string) (string, bool) {
	if n.Kind == document.Int {
		return n.Text, true
	}
	return d.text(n, document.Join(d.path, field), example)
}

func (d *ruleDraft) setWindowSeconds(field string, n *document.Value) {
	const most = int64(limit.MaxWindow / time.Second)
	seconds, ok := d.integer(n, document.Join(d.path, field))
	switch {
	case !ok:
	case seconds < 1 || seconds > most:
		d.refuse(field, "is %d; it must be a whole number from 1 to %d (100 years); for less than a second use window, like 500ms", seconds, most)
	default:
		d.readWindow(field, fmt.Sprintf("%ds", seconds))
	}
}

func (d *ruleDraft) readWindow(field, text string) {
	var err error
	text = normalizeWindow(text)
	d.Spec.Window, d.Spec.Calendar, err = algorithm.ParseWindow(text)
	d.Window = duration.Standard(text)
	if bad, ok := errors.AsType[*limit.SpecError](err); ok {
		d.refuse(field, "%s", bad.Problem)
	}
}

func (d *ruleDraft) setTimezone(field string, n *document.Value) {
	text, _ := d.text(n, document.Join(d.path, field), "Europe/Berlin")
	if d.Spec.Timezone = strings.TrimSpace(text); strings.EqualFold(d.Spec.Timezone, "UTC") {
		d.Spec.Timezone = "UTC"
	}
}

func (d *ruleDraft) setStarts(field string, n *document.Value) {
	parseChoice(d, field, n, "first_request", limit.ParseStarts, &d.Spec.Starts)
}

func (d *ruleDraft) setBurst(field string, n *document.Value) {
	d.Spec.Burst, _ = d.integer(n, document.Join(d.path, field))
}

func (d *ruleDraft) setDelay(field string, n *document.Value) {
	delay, _ := d.boolean(n, document.Join(d.path, field))
	d.Spec.Police = !delay
}

func (d *ruleDraft) setCount(field string, n *document.Value) {
	d.PerRequest = d.choose(field, n, count)
}

func (d *ruleDraft) setEstimate(field string, n *document.Value) {
	var ok bool
	if d.Estimate, ok = d.integer(n, document.Join(d.path, field)); ok && (d.Estimate < 1 || d.Estimate > limit.MaxCost) {
		d.refuse(field, "is %d; it must be an integer from 1 to %d: the most that a typical request costs", d.Estimate, int64(limit.MaxCost))
	}
}

func (d *ruleDraft) setOnFailure(field string, n *document.Value) {
	parseChoice(d, field, n, "local", limit.ParseOnFailure, &d.OnFailure)
}

func (d *ruleDraft) setDurability(field string, n *document.Value) {
	parseChoice(d, field, n, "auto", limit.ParseDurability, &d.Spec.Durability)
}

func (d *ruleDraft) setScope(field string, n *document.Value) {
	parseChoice(d, field, n, "global", limit.ParseScope, &d.Spec.Scope)
}

func (d *ruleDraft) setPriority(field string, n *document.Value) {
	priority, _ := d.integer(n, document.Join(d.path, field))
	if priority < -MaxPriority || priority > MaxPriority {
		d.refuse(field, "is %d; it must be an integer from -%d to %d", priority, MaxPriority, MaxPriority)
	}
	d.Priority = int32(priority)
}

func (d *ruleDraft) setUnlimited(field string, n *document.Value) {
	d.Unlimited, _ = d.boolean(n, document.Join(d.path, field))
}

func (d *ruleDraft) setShadow(field string, n *document.Value) {
	d.Shadow, _ = d.boolean(n, document.Join(d.path, field))
}

func (d *ruleDraft) setOnMissing(field string, n *document.Value) {
	d.DenyMissing = d.choose(field, n, onMissing)
}

func (d *ruleDraft) setRetryJitter(field string, n *document.Value) {
	d.Jitter = d.choose(field, n, retryJitter)
}

// parseChoice reads a field whose choices package limit knows. It leaves into alone if the value is not text.
func parseChoice[T any](d *ruleDraft, field string, n *document.Value, example string, parse func(string) (T, error), into *T) {
	if text, ok := d.choice(n, document.Join(d.path, field), example); ok {
		choice, err := parse(text)
		*into = choice
		d.refuseSpec(err)
	}
}

func (d *ruleDraft) choose(field string, n *document.Value, spellings map[bool]string) bool {
	text, ok := d.choice(n, document.Join(d.path, field), spellings[true])
	if ok && text != spellings[true] && text != spellings[false] {
		d.refuse(field, "is %.64q; it must be %s or %s", text, spellings[false], spellings[true])
	}
	return text == spellings[true]
}

// normalizeWindow brings a window into the one spelling that nodes compare: 60 S becomes 60s. It
// keeps a capital M, which may mean a minute or a month.
func normalizeWindow(text string) string {
	if spelt := strings.ToLower(strings.ReplaceAll(text, " ", "")); !strings.Contains(text, "M") || spelt == "month" {
		return spelt
	}
	return text
}

func (d *ruleDraft) setAlways(field string, n *document.Value) {
	d.Always, _ = d.boolean(n, document.Join(d.path, field))
}

func (d *ruleDraft) setCounter(field string, n *document.Value) {
	d.Counter = d.asciiName(n, document.Join(d.path, field), "monthly")
}

func (d *ruleDraft) setBlockFor(field string, n *document.Value) {
	text, ok := d.lengthText(field, n, "1h")
	if !ok {
		return
	}
	length, err := duration.Parse(normalizeWindow(text))
	if err != nil || length <= 0 {
		d.refuse(field, "is %.64q; it must be a duration longer than 0, like 30s, 15m, 24h or 7d", text)
	}
	d.BlockFor = length
}
