package rules

import (
	"errors"
	"fmt"
	"slices"
	"strings"
	"time"

	"github.com/ringlimit/ringlimit/internal/duration"
	"github.com/ringlimit/ringlimit/internal/rules/document"
	"github.com/ringlimit/ringlimit/internal/rules/route"
	"github.com/ringlimit/ringlimit/limit"
)

const maxNameBytes = 128

// MaxPriority is the highest priority of a rule; the lowest is -MaxPriority.
const MaxPriority = 1_000_000

// How files spell on_missing (true: deny), retry_jitter (true: spread retries) and count (true: each request is 1).
var (
	onMissing   = map[bool]string{false: "skip", true: "deny"}
	retryJitter = map[bool]string{true: "full", false: "none"}
	count       = map[bool]string{false: "cost", true: "requests"}
)

// ruleField describes a field of a rule.
type ruleField struct {
	name           string
	set            func(*ruleDraft, string, *document.Value) // reads the value
	blankIsDefault bool                                      // "" stands for the default, because templates write it for what is not set
}

// ruleFields is in the order in which errors list the fields.
var ruleFields = []ruleField{
	{"name", (*ruleDraft).setName, false},
	{"route_pattern", (*ruleDraft).setPattern, false},
	{"by", (*ruleDraft).setBy, true},
	{"counter", (*ruleDraft).setCounter, true},
	{"algorithm", (*ruleDraft).setAlgorithm, false},
	{"limit", (*ruleDraft).setLimit, false},
	{"window", (*ruleDraft).setWindow, false},
	{"timezone", (*ruleDraft).setTimezone, true},
	{"starts", (*ruleDraft).setStarts, true},
	{"burst", (*ruleDraft).setBurst, true},
	{"delay", (*ruleDraft).setDelay, true},
	{"count", (*ruleDraft).setCount, true},
	{"costs", (*ruleDraft).setCosts, true},
	{"estimate", (*ruleDraft).setEstimate, true},
	{"block_for", (*ruleDraft).setBlockFor, true},
	{"on_failure", (*ruleDraft).setOnFailure, true},
	{"durability", (*ruleDraft).setDurability, true},
	{"scope", (*ruleDraft).setScope, true},
	{"on_missing", (*ruleDraft).setOnMissing, true},
	{"retry_jitter", (*ruleDraft).setRetryJitter, true},
	{"priority", (*ruleDraft).setPriority, true},
	{"always", (*ruleDraft).setAlways, true},
	{"unlimited", (*ruleDraft).setUnlimited, true},
	{"shadow", (*ruleDraft).setShadow, true},
}

// windowSeconds is a number that JSON may have instead of window.
const windowSeconds = "window_s"

// fieldOf returns the field with that key.
func (r *reader) fieldOf(key string) (f ruleField, known bool) {
	if key == windowSeconds && r.json {
		return ruleField{key, (*ruleDraft).setWindowSeconds, false}, true
	}
	for _, f := range ruleFields {
		if f.name == key {
			return f, true
		}
	}
	return ruleField{}, false
}

// isLeftOut reports whether the value counts as left out.
func (f ruleField) isLeftOut(v *document.Value) bool {
	return v.Kind == document.Null || f.blankIsDefault && v.IsBlank()
}

func (d *ruleDraft) setField(e document.Member) {
	f, known := d.fieldOf(e.Key)
	switch {
	case !known:
		d.reportUnknown(e, d.path, "expected one of: "+strings.Join(fieldNames(), ", "))
	case f.isLeftOut(e.Value):
		d.empty[e.Key] = e.Value.At
	default:
		d.at[e.Key] = e.Value.At
		f.set(d, e.Key, e.Value)
	}
}

func fieldNames() (names []string) {
	for _, f := range ruleFields {
		names = append(names, f.name)
	}
	return names
}

func (d *ruleDraft) setName(field string, n *document.Value) {
	name, ok := d.reader.name(n, document.Join(d.path, field), "charges")
	if problem := nameProblem(name); ok && problem != "" {
		d.refuse(field, "%s", problem)
	}
	d.name = name
}

// nameProblem checks the name of a rule or tier. HTTP headers contain names as quoted strings
// (RFC 9651), which are ASCII.
func nameProblem(name string) string {
	unprintable := func(c rune) bool { return c < ' ' || c > '~' }
	switch {
	case name == "":
		return "is empty; give a name, such as free"
	case len(name) > maxNameBytes:
		return fmt.Sprintf("is %d bytes long; at most %d are allowed", len(name), maxNameBytes)
	case strings.ContainsFunc(name, unprintable):
		return fmt.Sprintf("is %q; a name must be printable ASCII, because it is sent in HTTP headers", name)
	}
	return ""
}

// setPattern only keeps the text. readPatterns parses the patterns of all rules together.
func (d *ruleDraft) setPattern(field string, n *document.Value) {
	text, ok := d.text(n, document.Join(d.path, field), `"GET /v1/users/{id}"`)
	if d.pattern = text; ok && text == "" {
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
	d.by = nil
	for i, item := range items {
		d.addProperty(item, fmt.Sprintf("%s[%d]", document.Join(d.path, field), i))
	}
	if slices.Equal(d.by, byClientOnly) {
		d.by = byClientOnly
	}
}

func (d *ruleDraft) addProperty(n *document.Value, path string) {
	text, ok := d.text(n, path, "client")
	if !ok {
		return
	}
	dim, problem := parseProperty(normalizeProperty(text))
	if problem == "" && slices.Contains(d.by, dim) {
		problem = "appears twice; remove one of them"
	}
	if problem != "" {
		d.report(n.At, path, "%.64q %s", text, problem)
	}
	d.by = append(d.by, dim)
}

func (d *ruleDraft) setAlgorithm(field string, n *document.Value) {
	if text, ok := d.choice(n, document.Join(d.path, field), "token_bucket"); ok {
		a, err := limit.ParseAlgorithm(text)
		d.spec.Algorithm = a
		d.refuseSpec(err)
	}
}

func (d *ruleDraft) setLimit(field string, n *document.Value) {
	d.spec.Limit, _ = d.integer(n, document.Join(d.path, field))
}

func (d *ruleDraft) setWindow(field string, n *document.Value) {
	d.window = n.Text
	if n.Kind != document.Int {
		var ok bool
		if d.window, ok = d.text(n, document.Join(d.path, field), "60s"); !ok {
			return
		}
	}
	d.readWindow(field)
}

func (d *ruleDraft) setWindowSeconds(field string, n *document.Value) {
	const most = int64(limit.MaxWindow / time.Second)
	seconds, ok := d.integer(n, document.Join(d.path, field))
	switch {
	case !ok:
	case seconds < 1 || seconds > most:
		d.refuse(field, "is %d; it must be a whole number from 1 to %d (100 years); for less than a second use window, like 500ms", seconds, most)
	default:
		d.window = fmt.Sprintf("%ds", seconds)
		d.readWindow(field)
	}
}

func (d *ruleDraft) readWindow(field string) {
	var err error
	d.window = normalizeWindow(d.window)
	d.spec.Window, d.spec.Calendar, err = limit.ParseWindow(d.window)
	d.window = duration.Standard(d.window)
	if bad, ok := errors.AsType[*limit.SpecError](err); ok {
		d.refuse(field, "%s", bad.Problem)
	}
}

func (d *ruleDraft) setTimezone(field string, n *document.Value) {
	text, _ := d.text(n, document.Join(d.path, field), "Europe/Berlin")
	if d.spec.Timezone = strings.TrimSpace(text); strings.EqualFold(d.spec.Timezone, "UTC") {
		d.spec.Timezone = "UTC"
	}
}

func (d *ruleDraft) setStarts(field string, n *document.Value) {
	if text, ok := d.choice(n, document.Join(d.path, field), "first_request"); ok {
		starts, err := limit.ParseStarts(text)
		d.spec.Starts = starts
		d.refuseSpec(err)
	}
}

func (d *ruleDraft) setBurst(field string, n *document.Value) {
	d.spec.Burst, _ = d.integer(n, document.Join(d.path, field))
}

func (d *ruleDraft) setDelay(field string, n *document.Value) {
	delay, _ := d.boolean(n, document.Join(d.path, field))
	d.spec.Police = !delay
}

func (d *ruleDraft) setCount(field string, n *document.Value) {
	d.perRequest = d.choose(field, n, count)
}

func (d *ruleDraft) setEstimate(field string, n *document.Value) {
	var ok bool
	if d.estimate, ok = d.integer(n, document.Join(d.path, field)); ok && (d.estimate < 1 || d.estimate > limit.MaxCost) {
		d.refuse(field, "is %d; it must be an integer from 1 to %d: the most that a typical request costs", d.estimate, int64(limit.MaxCost))
	}
}

func (d *ruleDraft) setOnFailure(field string, n *document.Value) {
	if text, ok := d.choice(n, document.Join(d.path, field), "local"); ok {
		f, err := limit.ParseOnFailure(text)
		d.onFailure = f
		d.refuseSpec(err)
	}
}

func (d *ruleDraft) setDurability(field string, n *document.Value) {
	if text, ok := d.choice(n, document.Join(d.path, field), "auto"); ok {
		durability, err := limit.ParseDurability(text)
		d.spec.Durability = durability
		d.refuseSpec(err)
	}
}

func (d *ruleDraft) setScope(field string, n *document.Value) {
	if text, ok := d.choice(n, document.Join(d.path, field), "global"); ok {
		scope, err := limit.ParseScope(text)
		d.spec.Scope = scope
		d.refuseSpec(err)
	}
}

func (d *ruleDraft) setPriority(field string, n *document.Value) {
	priority, _ := d.integer(n, document.Join(d.path, field))
	if priority < -MaxPriority || priority > MaxPriority {
		d.refuse(field, "is %d; it must be an integer from -%d to %d", priority, MaxPriority, MaxPriority)
	}
	d.priority = int32(priority)
}

func (d *ruleDraft) setUnlimited(field string, n *document.Value) {
	d.unlimited, _ = d.boolean(n, document.Join(d.path, field))
}

func (d *ruleDraft) setShadow(field string, n *document.Value) {
	d.shadow, _ = d.boolean(n, document.Join(d.path, field))
}

func (d *ruleDraft) setOnMissing(field string, n *document.Value) {
	d.deny = d.choose(field, n, onMissing)
}

func (d *ruleDraft) setRetryJitter(field string, n *document.Value) {
	d.jitter = d.choose(field, n, retryJitter)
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
