package rules

import (
	"slices"
	"strings"
	"time"

	"github.com/ringlimit/ringlimit/internal/base/address"
	"github.com/ringlimit/ringlimit/internal/rules/route"
)

const listEntryExample = "{ip: 192.0.2.0/24}"

// listSelectors are the fields that say which requests an entry matches.
var listSelectors = []string{"ip", "client", "route"}

// readListEntry reads an entry of blocked or exempt, and names the draft after it.
func (r *reader) readListEntry(ed *entityDraft, v *value) {
	before := r.found
	fields, _ := r.entries(v, ed.path, listEntryExample)
	for _, f := range fields {
		r.readListField(ed, f)
	}
	switch {
	case r.found > before:
	case ed.listed.Name() == "":
		r.report(v.at, ed.path, "says nothing about requests; give ip, client or route, like %s", listEntryExample)
	case ed.listed.Secret && ed.listed.Client == "":
		r.report(v.at, join(ed.path, "secret"), "is true, but the entry has no client; remove it")
	}
	ed.name = ed.listed.entityName(ed.name.Kind)
}

// readStoredListEntry reads the body of an entry that already has a name.
func (r *reader) readStoredListEntry(ed *entityDraft, v *value) {
	name := ed.name
	r.readListEntry(ed, v)
	if r.found == 0 && ed.name != name {
		r.report(v.at, "", "does not match its name; name it %q", ed.name.Name)
	}
}

func (r *reader) readListField(ed *entityDraft, f member) {
	path := join(ed.path, f.key)
	isEmpty := f.value.kind == nullValue || f.value.isBlank()
	switch {
	case isEmpty && slices.Contains(listSelectors, f.key): // without the field, the entry would match more
		r.report(f.at, path, "is empty; give a value, or remove the field")
	case f.key == "ip":
		ed.listed.IP = r.readNetwork(f.value, path)
	case f.key == "client":
		ed.listed.Client = r.readClientKey(f.value, path)
	case f.key == "route":
		r.readListRoute(ed, f.value, path)
	case f.key != "until" && f.key != "secret":
		r.report(f.at, path, "unknown field; expected one of: ip, client, route, until, secret")
	case isEmpty:
	case f.key == "until":
		ed.listed.Until = r.readTime(f.value, path)
	default:
		ed.listed.Secret, _ = r.boolean(f.value, path)
	}
}

func (r *reader) readNetwork(v *value, path string) string {
	text, ok := r.text(v, path, "192.0.2.0/24")
	if !ok {
		return ""
	}
	network, ok := address.ParsePrefix(address.CutKeyPrefix(text))
	if !ok {
		r.report(v.at, path, "%.64q %s", text, notANetwork)
		return ""
	}
	return networkText(network)
}

func (r *reader) readClientKey(v *value, path string) string {
	key, ok := r.name(v, path, "cust_42")
	if problem := clientProblem(key); ok && problem != "" {
		r.report(v.at, path, "%s", problem)
	}
	return key
}

func (r *reader) readListRoute(ed *entityDraft, v *value, path string) {
	text, ok := r.text(v, path, `"GET /healthz"`)
	if !ok {
		return
	}
	if foreign := route.Translate(text); foreign != nil {
		r.report(v.at, path, "%.200q %s; write %s", text, foreign.Problem, foreign.Pattern)
		return
	}
	p, problem := route.NewPatternSet().Add(text, "")
	if problem != "" {
		r.report(v.at, path, "%s", problem)
	}
	ed.listed.Route = text
	ed.patterns = []route.Pattern{p}
}

func (r *reader) readTime(v *value, path string) time.Time {
	const example = "2027-01-01T00:00:00Z"
	at, err := time.Parse(time.RFC3339, strings.TrimSpace(v.text))
	at = at.UTC()
	if err != nil || at.Year() < 1970 || at.Year() > 9999 {
		r.report(v.at, path, "is %s; it must be a date and time with a time zone, like %s", v.describe(), example)
	}
	return at
}

// takeItem reads an entry of blocked or exempt. Of two entries that match the same requests, it keeps the
// one that ends later, because lists that are put together from several sources often overlap.
func (f *fileReader) takeItem(sectionKey string, v *value) (taken bool, err error) {
	kind := sections[sectionKey].kind
	if !kind.IsList() {
		return false, nil
	}
	ed := &entityDraft{name: EntityName{Kind: kind}, at: v.at, path: indexed(sectionKey)(f.listItems[kind])}
	f.listItems[kind]++
	if v.saysSecret() {
		ed.path += "." + hiddenKey
	}
	f.readListEntry(ed, v)
	if earlier, twice := f.set.ListEntry(ed.name); twice {
		ed.listed.Secret = ed.listed.Secret || earlier.Secret
		if earlier.Outlasts(ed.listed) {
			ed.listed.Until = earlier.Until
		}
	}
	f.keys[ed.name] = v.at
	f.add(ed)
	if f.set.list(kind).routes > MaxListRoutes {
		f.report(v.at, ed.path, "is one route too many; at most %d entries can have a route", MaxListRoutes)
		return true, errGaveUp
	}
	if f.gaveUp() || f.bytes > MaxSourceBytes {
		return true, errGaveUp
	}
	return true, nil
}

// readList reads the entries of blocked or exempt that are still in the file's tree.
func (f *fileReader) readList(m member) {
	items, _ := f.items(m.value, m.key, sections[m.key].example)
	for _, item := range items {
		if _, err := f.takeItem(m.key, item); err != nil {
			return
		}
	}
}

// ParseListBody reads the body of a PUT request for an entry of blocked or exempt, and returns it in
// canonical form. The error is an *[Error].
func ParseListBody(name EntityName, body []byte) (canonical []byte, err error) {
	return canonicalBody(compileBody(name, body, false))
}

// parseListRequest reads an entry from its name in a request and from the request's body. The body may
// repeat the fields of the name.
func parseListRequest(name EntityName, body []byte) (ListEntry, error) {
	r := &reader{file: string(name.Kind), json: true}
	named := &entityDraft{name: name}
	selectors := r.selectorsOf(name.Name)
	if r.found == 0 {
		r.readListEntry(named, selectors)
	}
	v := r.parseJSON(body, maxEntityValues)
	if r.found > 0 {
		return ListEntry{}, r.err()
	}
	for _, m := range selectors.members {
		if v.member(m.key) == nil {
			v.members = append(v.members, m)
		}
	}
	whole := &entityDraft{name: name}
	r.readListEntry(whole, v)
	if r.found == 0 && whole.name != named.name {
		r.report(v.at, "", "has another ip, client or route than the entry's name; remove them from the body")
	}
	if r.found > 0 {
		return ListEntry{}, r.err()
	}
	return whole.listed, nil
}

// selectorsOf parses what [ListEntry.Name] returns.
func (r *reader) selectorsOf(name string) *value {
	v := &value{kind: mappingValue}
	for part := range strings.SplitSeq(name, "&") {
		key, text, ok := strings.Cut(part, "=")
		if !ok || !slices.Contains(listSelectors, key) {
			r.report(position{}, "name", "is not valid; write ip=ADDRESS, client=KEY or route=PATTERN, or several of them joined by &")
			break
		}
		v.members = append(v.members, member{key: key, value: &value{kind: textValue, text: nameUnescaper.Replace(text)}})
	}
	return v
}
