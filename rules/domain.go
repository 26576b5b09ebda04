package rules

import (
	"maps"
	"slices"
	"strings"

	"github.com/ringlimit/ringlimit/internal/rules/document"
	"github.com/ringlimit/ringlimit/rules/descriptor"
)

// Domain returns the limits of an Envoy domain, or nil if there is no such domain.
func (s *Set) Domain(name string) *descriptor.Domain {
	if e := s.domains[name]; e.exists() {
		return e.domain
	}
	return nil
}

// Domains returns the names of all domains, sorted.
func (s *Set) Domains() []string { return slices.Sorted(maps.Keys(s.domains)) }

// ValueHasher returns the Hasher for descriptor values in metrics and logs. It returns nil unless the
// set belongs to a node that hashes names.
func (s *Set) ValueHasher() descriptor.Hasher {
	if s.namer == nil {
		return nil
	}
	return s.namer
}

// ForLog prepares changes for logging. If the set belongs to a node that hashes names, ForLog removes
// the details of changes to domains, because they contain descriptor values.
func (s *Set) ForLog(changes []Change) []Change {
	if s.namer == nil {
		return changes
	}
	logged := slices.Clone(changes)
	for i, c := range logged {
		if c.Entity.Kind == DomainEntity {
			logged[i] = Change{Entity: c.Entity, Field: c.Field, From: "(hidden)", To: "(hidden)"}
		}
	}
	return logged
}

// ParseDomainBody reads the body of a PUT request for a domain, {"descriptors":[…]}, and returns it in
// canonical form. The error is an *[Error].
func ParseDomainBody(name string, body []byte) (canonical []byte, err error) {
	return canonicalBody(compileBody(EntityName{DomainEntity, name}, body, false))
}

// The fields of a domain, of its entries and of their limits, as Envoy's rate limit service has them, and
// those that we add to a limit.
var (
	domainFields  = []string{"domain", "descriptors"}
	entryFields   = []string{"key", "value", "rate_limit", "descriptors", "shadow_mode", "quota_mode", "share_threshold", "detailed_metric", "value_to_metric", "metadata"}
	rateFields    = []string{"unit", "requests_per_unit", "unlimited", "name", "replaces"}
	ownRateFields = []string{"unit_multiplier", "window", "timezone", "algorithm", "burst", "on_failure", "durability", "overdraft", "estimate", "longest"}
)

const (
	rateExample   = "{unit: minute, requests_per_unit: 100}"
	entryExample  = "{key: user, rate_limit: " + rateExample + "}"
	domainExample = "{domain: edge, descriptors: [" + entryExample + "]}"
)

// fieldsOf returns those members of a mapping that have a value. A field of the service's that stands in
// the wrong place is only a warning, since the service takes such files.
func (r *reader) fieldsOf(v *document.Value, path, example string, known []string) (fields []document.Member, ok bool) {
	fields, ok = r.entries(v, path, example)
	return slices.DeleteFunc(fields, func(m document.Member) bool {
		switch {
		case slices.Contains(known, m.Key):
			return m.Value.Kind == document.Null
		case slices.Contains(slices.Concat(domainFields, entryFields, rateFields), m.Key):
			r.warn(m.At, document.Join(path, m.Key), "has no effect here; expected one of: %s", strings.Join(known, ", "))
		case m.Key == "scope":
			r.report(m.At, document.Join(path, m.Key), "is set, but regions cannot share the limits of an Envoy domain; remove it")
		default:
			r.report(m.At, document.Join(path, m.Key), "unknown field; expected one of: %s", strings.Join(known, ", "))
		}
		return true
	}), ok
}

// readDomain adds entries to those that the domain has.
func (r *reader) readDomain(ed *entityDraft, v *document.Value) {
	fields, _ := r.fieldsOf(v, ed.path, domainExample, domainFields)
	for _, f := range fields {
		if path := document.Join(ed.path, f.Key); f.Key == "descriptors" {
			ed.entries = r.readEntries(ed.entries, f.Value, path)
		} else if name := r.scalar(f.Value, path); name != ed.name.Name {
			r.report(f.Value.At, path, "is %.64q, but these limits are for the domain %.64q; remove it", name, ed.name.Name)
		}
	}
	for _, w := range r.warnings {
		ed.warnings = append(ed.warnings, w.String())
	}
	r.warnings = nil
}

// readEntries appends the entries of one level.
func (r *reader) readEntries(entries []*descriptor.Entry, v *document.Value, path string) []*descriptor.Entry {
	items, _ := r.items(v, path, "["+entryExample+"]")
	seen := map[descriptor.Pair]bool{}
	for _, e := range entries {
		seen[e.Pair] = true
	}
	for i, item := range items {
		e := r.readEntry(item, indexed(path)(i))
		if seen[e.Pair] && e.Key != "" {
			r.report(item.At, indexed(path)(i), "%.64q appears twice at this level of the domain; remove one of them", e.Pair)
		}
		seen[e.Pair], entries = true, append(entries, e)
	}
	return entries
}

func (r *reader) readEntry(v *document.Value, path string) *descriptor.Entry {
	e := new(descriptor.Entry)
	modes := map[string]*bool{
		"shadow_mode": &e.ShadowMode, "quota_mode": &e.QuotaMode, "share_threshold": &e.ShareThreshold,
		"detailed_metric": &e.DetailedMetric, "value_to_metric": &e.ValueToMetric,
	}
	fields, ok := r.fieldsOf(v, path, entryExample, entryFields)
	for _, f := range fields {
		switch path := document.Join(path, f.Key); f.Key {
		case "key":
			e.Key = r.scalar(f.Value, path)
		case "value":
			e.Value = r.scalar(f.Value, path)
		case "rate_limit":
			e.Limit = r.readRateLimit(f.Value, path)
		case "descriptors":
			e.Entries = r.readEntries(nil, f.Value, path)
		case "metadata":
			if _, ok := r.entries(f.Value, path, "{tier: gold}"); ok {
				e.Metadata = f.Value.Plain().(map[string]any)
			}
		default:
			*modes[f.Key], _ = r.boolean(f.Value, path)
		}
	}
	if ok && e.Key == "" {
		r.report(v.At, document.Join(path, "key"), "is missing; an entry looks like %s", entryExample)
	}
	if e.ShareThreshold && !e.IsPattern() {
		r.report(v.At, document.Join(path, "share_threshold"), "needs a value that contains a *; all matches of that value then share a counter")
	}
	return e
}

// scalar reads text. What looks like a number or a date is taken as it is written.
func (r *reader) scalar(v *document.Value, path string) string {
	if v.Kind == document.List || v.Kind == document.Mapping {
		r.report(v.At, path, "is %s; it must be text", v.Describe())
	}
	return v.Text
}

// compileDomain makes an entity whose plan has no rules: no check of a client ever meets it.
func (ed *entityDraft) compileDomain() entity {
	return entity{plan: new(plan), origin: &origin{
		template: encode(map[string]any{"descriptors": append([]*descriptor.Entry{}, ed.entries...)}),
		domain:   descriptor.NewDomain(ed.name.Name, ed.entries),
		warnings: ed.warnings,
	}}
}
