package schema

import (
	"bytes"
	"slices"
	"strings"

	"github.com/ringlimit/ringlimit/internal/envoy/descriptor"
	"github.com/ringlimit/ringlimit/internal/rules/document"
)

// MaxDomainFileBytes is the maximum size of a configuration file for Envoy's rate limit service.
const MaxDomainFileBytes = 32 << 20

// DomainFile is a configuration file for Envoy's rate limit service, with the name to use in messages.
type DomainFile struct {
	Name string
	Data []byte
}

// ReadDomainFiles gives b the domain that each file defines. If merge is true, several files may add top-level entries
// to the same domain. The error is an *[Error].
func ReadDomainFiles(files []DomainFile, merge bool, b Builder) error {
	r := new(reader)
	var drafts []*entityDraft
	byName, firstIn := map[string]*entityDraft{}, map[string]string{}
	size := 0
	for _, f := range files {
		size += len(f.Data)
	}
	documents := document.NewDomainReader(MaxDomainFileBytes, size, r.warn)
	for _, f := range files {
		if r.gaveUp() || len(drafts) > MaxDomains || documents.IsFull() {
			break
		}
		r.file = f.Name
		root := r.parseDomainFile(f.Data, documents)
		name := r.nameOfDomain(root)
		switch {
		case name == nil:
			continue
		case byName[name.Text] == nil:
			byName[name.Text], firstIn[name.Text] = &entityDraft{Entity: Entity{Name: EntityName{Kind: DomainEntity, Name: name.Text}}}, f.Name
			drafts = append(drafts, byName[name.Text])
		case !merge:
			r.report(name.At, "domain", "%s is also the domain of %s; each domain must be in a single file", name.Describe(), firstIn[name.Text])
			continue
		}
		r.readDomain(byName[name.Text], root)
	}
	if len(drafts) > MaxDomains {
		r.report(document.Position{}, "", "is one domain too many; at most %d are allowed", MaxDomains)
	}
	f := newFileReader(r, b)
	for _, ed := range drafts {
		f.add(ed)
	}
	return f.finishBuilder()
}

// nameOfDomain returns the field that names a file's domain, or reports why there is none.
func (r *reader) nameOfDomain(root *document.Value) *document.Value {
	if root == nil {
		return nil
	}
	name := root.Member("domain")
	if name == nil || name.Kind == document.Null {
		r.report(root.At, "domain", "is missing; a domain file looks like %s", domainExample)
		return nil
	}
	if problem := NameProblem(EntityName{Kind: DomainEntity, Name: r.scalar(name, "domain")}); problem != "" {
		r.report(name.At, "domain", "%s", problem)
		return nil
	}
	return name
}

// parseDomainFile returns the root of the file's first document, or reports why there is none.
func (r *reader) parseDomainFile(data []byte, files *document.DomainReader) *document.Value {
	if !r.load(data, MaxDomainFileBytes) {
		return nil
	}
	text := r.source.Text
	if !bytes.Contains(text, []byte("descriptors")) { // it has strayed into the folder, and may be a secret
		r.source = document.Source{}
	}
	root, err := files.Read(text)
	switch {
	case err != nil:
		r.reportDocument(err)
	case root == nil:
		r.report(document.Position{}, "", "is empty; a domain file looks like %s", domainExample)
	}
	return root
}

// DomainEntryFields returns the fields of an entry of a domain.
func DomainEntryFields() []string { return slices.Clone(entryFields) }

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
			ed.Entries = r.readEntries(ed.Entries, f.Value, path)
		} else if name := r.scalar(f.Value, path); name != ed.Name.Name {
			r.report(f.Value.At, path, "is %.64q, but these limits are for the domain %.64q; remove it", name, ed.Name.Name)
		}
	}
	ed.Warnings = append(ed.Warnings, r.warnings...)
	r.warnings = nil
}

// readEntries appends the entries of one level.
func (r *reader) readEntries(entries []*descriptor.Entry, v *document.Value, path string) []*descriptor.Entry {
	items, _ := r.items(v, path, "["+entryExample+"]")
	seen := map[descriptor.Pair]bool{}
	for _, e := range entries {
		seen[e.Stored()] = true
	}
	for i, item := range items {
		e := r.readEntry(item, indexed(path)(i))
		if seen[e.Stored()] && e.Key != "" {
			r.report(item.At, indexed(path)(i), "%.64q appears twice at this level of the domain; remove one of them", e.Stored())
		}
		seen[e.Stored()], entries = true, append(entries, e)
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
