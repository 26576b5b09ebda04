package rules

import (
	"bytes"
	"errors"
	"fmt"
	"slices"

	"github.com/ringlimit/ringlimit/internal/files/textfile"
	"github.com/ringlimit/ringlimit/internal/rules/document"
	"github.com/ringlimit/ringlimit/limit"
)

// MaxSourceBytes is the maximum size of a rule file. It is twice the maximum size of a cluster's
// rules, which leaves room for indentation.
const MaxSourceBytes = 256 << 20

// MaxFileBytes is the size of the largest rule file that versions up to 0.2.0 read.
//
// Deprecated: [Parse] reads files of up to [MaxSourceBytes].
const MaxFileBytes = 4 << 20

// Parse parses and compiles a rule file in YAML or JSON. The argument file is the name to use in
// messages. The error is an *[Error] that lists all problems, not just the first. A route_pattern in
// another gateway's syntax is only a warning here, but [Set.Check] rejects it. A configuration file
// for Envoy's rate limit service is parsed as by [ParseDomains].
func Parse(file string, data []byte) (*Set, error) {
	r := &reader{file: file}
	if !r.load(data, MaxSourceBytes) {
		return nil, r.err()
	}
	return r.chooseAndRead()
}

// chooseAndRead is the one place that decides which reader a file gets. The scanner reads rule files of every
// size. The other readers take only Envoy's files, and files that would otherwise lose the meaning that an
// earlier release gave them.
func (r *reader) chooseAndRead() (*Set, error) {
	asDomain := []File{{r.file, r.source.Text}}
	doc, err := document.Survey(r.source.Text, sectionShapes())
	if errors.Is(err, document.ErrDomainFile) {
		return ParseDomains(asDomain, false)
	}
	r.json = doc.JSON
	var set *Set
	if err != nil {
		r.reportDocument(err)
	} else {
		set = r.readFile(doc)
	}
	if !doc.JSON && !document.IsOverLimit(err) {
		lenient := r.readLenient(doc)
		switch {
		case lenient != nil && (set == nil || !bytes.Equal(set.LimitsJSON(), lenient.LimitsJSON())):
			set = lenient
		case set == nil && !doc.HasSection(): // the key "domain" may be behind syntax that only Envoy's files can use
			set, _ = ParseDomains(asDomain, false)
		}
	}
	if set == nil {
		set = r.readStandard(doc)
	}
	if set != nil {
		return set, nil
	}
	if mistake := doc.NearJSON(); mistake != nil && err == nil && !r.gaveUp() {
		r.reportDocument(mistake)
	}
	return nil, r.err()
}

// load makes the content of a file the reader's source, or reports why it is not text.
func (r *reader) load(data []byte, maxBytes int) (ok bool) {
	r.source = document.Source{}
	if len(data) > maxBytes {
		r.report(document.Position{}, "", "is %d bytes long; at most %d are allowed", len(data), maxBytes)
		return false
	}
	text, err := textfile.Decode(data)
	if err != nil {
		r.report(document.Position{}, "", "%v", err)
		return false
	}
	if line, column := textfile.InvalidUTF8(text); line > 0 {
		r.report(document.Position{Line: line, Column: column}, "", "is not valid UTF-8 at this position; save the file as UTF-8")
		return false
	}
	r.source = document.Source{Text: text}
	return true
}

const clientExample = "{tier: free, rules: [" + ruleExample + "]}"

// readClient reads a client, which looks the same in a file and in a request body.
func (r *reader) readClient(ed *entityDraft, v *document.Value) {
	fields, ok := r.entries(v, ed.path, clientExample)
	fields = slices.DeleteFunc(fields, isEmptyEntryField)
	if ok && !slices.ContainsFunc(fields, func(f document.Member) bool { return f.Key != "secret" }) {
		r.report(v.At, ed.path, "is empty; give the client a tier or rules, like %s", clientExample)
	}
	for _, f := range fields {
		path := document.Join(ed.path, f.Key)
		switch f.Key {
		case "tier":
			r.readTierName(ed, f.Value, path)
		case "account":
			ed.account = r.readAccountName(f.Value, path)
		case "rules":
			items, _ := r.items(f.Value, path, "["+ruleExample+"]")
			r.readRules(ed, items, indexed(path))
		case "billing_day":
			r.readBillingDay(ed, f.Value, path)
		case "overrides":
			r.readOverrides(ed, f.Value, path)
		case "secret":
			ed.secret, _ = r.boolean(f.Value, path)
			if _, ok := new(networks).parse(ed.name.Name); ok && ed.secret {
				r.report(f.Value.At, path, "is true, but the client is an IP address or network, which cannot be secret; remove it")
			}
		case "limit":
			r.report(f.At, path, "belongs to a rule; to change the limit of a tier's rule for this client, write %s", clientFieldExamples["overrides"])
		default:
			r.report(f.At, path, "unknown field; expected one of: tier, account, rules, secret, overrides, billing_day")
		}
	}
}

// isEmptyEntryField reports whether a field of a client or account counts as left out.
func isEmptyEntryField(f document.Member) bool {
	switch f.Key {
	case "tier", "account", "billing_day":
		return f.Value.Kind == document.Null || f.Value.IsBlank()
	case "rules", "secret", "overrides":
		return f.Value.Kind == document.Null
	}
	return false
}

func (r *reader) readTierName(ed *entityDraft, v *document.Value, path string) {
	ed.tierAt = v.At
	var ok bool
	ed.tier, ok = r.name(v, path, "free")
	if problem := nameProblem(ed.tier); ok && problem != "" {
		r.report(v.At, path, "%s", problem)
	}
}

// clientFieldExamples has an example for each field of a client entry that is easily put into a rule or a tier.
var clientFieldExamples = map[string]string{
	"billing_day": "billing_day: 17",
	"overrides":   "overrides: {monthly: " + overrideExample + "}",
}

// reportUnknown reports an unknown field of the mapping at path. For a field of a client entry, it says where the
// field belongs. For any other field, it says what is expected.
func (r *reader) reportUnknown(f document.Member, path, expected string) {
	if example, ok := clientFieldExamples[f.Key]; ok {
		r.report(f.At, document.Join(path, f.Key), "belongs to an entry under clients; move it there, like clients: {cust_42: {%s}}", example)
		return
	}
	r.report(f.At, document.Join(path, f.Key), "unknown field; %s", expected)
}

// indexed returns the path of each item of a list.
func indexed(path string) func(int) string {
	return func(i int) string { return fmt.Sprintf("%s[%d]", path, i) }
}

// readRules reads all rules of a tier or client, and checks them against each other.
func (r *reader) readRules(ed *entityDraft, items []*document.Value, path func(int) string) {
	if len(items) > MaxRules {
		r.report(items[MaxRules].At, path(MaxRules), "is one rule too many; a tier or client can have at most %d", MaxRules)
		items = items[:MaxRules]
	}
	names, before := map[string]string{}, r.found
	for i, item := range items {
		d := r.readRule(item, path(i))
		d.checkName(names)
		d.checkEveryone(ed.name.Kind)
		d.checkAccountRule(ed.name.Kind)
		ed.rules = append(ed.rules, d)
	}
	ed.readPatterns()
	if r.found == before {
		ed.checkDimensions()
		ed.checkCounters()
		ed.checkTies()
		ed.checkTogether()
	}
}

// checkName reports a name that another rule of the tier or client has. where is the place
// of each name so far.
func (d *ruleDraft) checkName(where map[string]string) {
	if !d.given("name") || d.name == "" {
		return
	}
	if first, twice := where[d.name]; twice {
		d.refuse("name", "%q is already the name of the rule %s; names must be unique within a tier or client", clip(d.name, maxNameBytes), first)
		return
	}
	where[d.name] = d.where(d.at["name"], d.path)
}

// checkDimensions limits the number of dimensions, because a request is charged in each.
func (ed *entityDraft) checkDimensions() {
	seen := map[dimension]bool{}
	for _, d := range ed.rules {
		if seen[d.dimension()] = true; len(seen) > MaxEntityDimensions {
			d.refuse("by", "is one dimension too many; the rules of a tier or client can use at most %d different dimensions", MaxEntityDimensions)
			return
		}
	}
}

// MaxTies is the maximum number of rules that may apply together in one dimension.
const MaxTies = 16

func (ed *entityDraft) checkTies() {
	type tie struct {
		pattern  string
		dim      dimension
		priority int32
	}
	count := map[tie]int{}
	for _, d := range ed.rules {
		t := tie{d.pattern, d.dimension(), d.priority}
		if count[t]++; count[t] == MaxTies+1 {
			d.report(d.start, d.path, "is one rule too many with the same route_pattern, by and priority; at most %d can apply together", MaxTies)
		}
	}
}

// MaxEntityLimits is the maximum number of rules of one tier or client that may apply to one request.
// A request can match rules in three entities: its client, its tier and the default tier. Each entity
// gets a third of limit.MaxLimits, because entities are changed independently and any three valid
// entities must also be valid together.
const MaxEntityLimits = limit.MaxLimits / 3

// checkTogether limits how many rules could apply at once: in each dimension the largest
// number of enforced rules that are tied, and the largest number of shadow rules.
func (ed *entityDraft) checkTogether() {
	type dim struct {
		by     dimension
		shadow bool
	}
	type tie struct {
		dim
		pattern  string
		priority int32
	}
	tied, most, together := map[tie]int{}, map[dim]int{}, 0
	for _, d := range ed.rules {
		t := tie{dim{d.dimension(), d.shadow}, d.pattern, d.priority}
		if tied[t]++; tied[t] <= most[t.dim] {
			continue
		}
		if most[t.dim]++; together == MaxEntityLimits {
			d.report(d.start, d.path, "is one rule too many; at most %d rules of a tier or client can apply to one request, counting all dimensions (by) and shadow rules", MaxEntityLimits)
			return
		}
		together++
	}
}
