package rules

import (
	"cmp"
	"slices"
	"strings"
	"time"

	"github.com/ringlimit/ringlimit/internal/base/timestamp"
	"github.com/ringlimit/ringlimit/internal/rules/document"
	"github.com/ringlimit/ringlimit/internal/rules/listtable"
	"github.com/ringlimit/ringlimit/internal/rules/route"
)

const listEntryExample = "{ip: 192.0.2.0/24}"

// listSelectors are the fields that say which requests an entry matches.
var listSelectors = []string{"ip", "client", "account", "route"}

// readListEntry reads an entry of blocked or exempt, and names the draft after it.
func (r *reader) readListEntry(ed *entityDraft, v *document.Value) {
	before := r.found
	fields, _ := r.entries(v, ed.path, listEntryExample)
	for _, f := range fields {
		r.readListField(ed, f)
	}
	switch {
	case r.found > before:
	case ed.listed.Name() == "":
		r.report(v.At, ed.path, "says nothing about requests; give ip, client, account or route, like %s", listEntryExample)
	case ed.listed.Secret && ed.listed.Client == "":
		r.report(v.At, document.Join(ed.path, "secret"), "is true, but the entry has no client; remove it")
	}
	ed.name = ed.listed.entityName(ed.name.Kind)
}

// readStoredListEntry reads the body of an entry that already has a name.
func (r *reader) readStoredListEntry(ed *entityDraft, v *document.Value) {
	name := ed.name
	r.readListEntry(ed, v)
	if r.found == 0 && ed.name != name {
		r.report(v.At, "", "does not match its name; name it %q", ed.name.Name)
	}
}

func (r *reader) readListField(ed *entityDraft, f document.Member) {
	path := document.Join(ed.path, f.Key)
	isEmpty := f.Value.Kind == document.Null || f.Value.IsBlank()
	switch {
	case isEmpty && slices.Contains(listSelectors, f.Key): // without the field, the entry would match more
		r.report(f.At, path, "is empty; give a value, or remove the field")
	case f.Key == "ip":
		ed.listed.IP = r.readNetwork(f.Value, path)
	case f.Key == "client":
		ed.listed.Client = r.readClientKey(f.Value, path)
	case f.Key == "account":
		ed.listed.Account = r.readAccountName(f.Value, path)
	case f.Key == "route":
		r.readListRoute(ed, f.Value, path)
	case f.Key != "until" && f.Key != "secret" && f.Key != "reason":
		r.report(f.At, path, "unknown field; expected one of: ip, client, account, route, until, secret, reason")
	case isEmpty:
	case f.Key == "until":
		ed.listed.Until = r.readTime(f.Value, path)
	case f.Key == "reason":
		ed.listed.Reason = r.readReason(f.Value, path)
	default:
		ed.listed.Secret, _ = r.boolean(f.Value, path)
	}
}

func (r *reader) readNetwork(v *document.Value, path string) string {
	text, ok := r.text(v, path, "192.0.2.0/24")
	if !ok {
		return ""
	}
	ip, ok := parseListedIP(text)
	if !ok {
		r.report(v.At, path, "%.64q %s", text, notANetwork)
	}
	return ip
}

func (r *reader) readClientKey(v *document.Value, path string) string {
	key, ok := r.id(v, path, "cust_42")
	if problem := clientProblem(key); ok && problem != "" {
		r.report(v.At, path, "%s", problem)
	}
	return key
}

func (r *reader) readListRoute(ed *entityDraft, v *document.Value, path string) {
	text, ok := r.text(v, path, `"GET /healthz"`)
	if !ok {
		return
	}
	if foreign := route.Translate(text); foreign != nil {
		r.report(v.At, path, "%.200q %s; write %s", text, foreign.Problem, foreign.Pattern)
		return
	}
	p, problem := route.NewPatternSet().Add(text, "")
	if problem != "" {
		r.report(v.At, path, "%s", problem)
	}
	ed.listed.Route = text
	ed.patterns = []route.Pattern{p}
}

func (r *reader) readTime(v *document.Value, path string) time.Time {
	const example = "2027-01-01T00:00:00Z"
	at, ok := timestamp.Parse(v.Text)
	if !ok || at.Year() < 1970 || at.Year() > 9999 {
		r.report(v.At, path, "is %s; it must be a date and time, like %s or 2027-01-01 09:00 +01:00", v.Describe(), example)
	}
	return at
}

// TakeItem reads an entry of blocked or exempt. Of two entries that match the same requests, it keeps the
// one that ends later, because lists that are put together from several sources often overlap.
func (f *fileReader) TakeItem(sectionKey string, v *document.Value) (taken bool, err error) {
	kind := sections[sectionKey].kind
	if !kind.IsList() {
		return false, nil
	}
	ed := &entityDraft{name: EntityName{Kind: kind}, at: v.At, path: indexed(sectionKey)(f.listItems[kind])}
	f.listItems[kind]++
	if saysSecret(v) {
		ed.path += "." + hiddenKey
	}
	f.readListEntry(ed, v)
	if earlier, twice := f.set.ListEntry(ed.name); twice {
		ed.listed.Secret = ed.listed.Secret || earlier.Secret
		ed.listed.Reason = cmp.Or(ed.listed.Reason, earlier.Reason)
		if earlier.Outlasts(ed.listed) {
			ed.listed.Until = earlier.Until
		}
	}
	if listtable.Accepts(ed.name.Name) && ed.listed.Reason == "" {
		f.addRow(ed)
	} else {
		f.add(ed)
	}
	if f.set.list(kind).routes > MaxListRoutes {
		f.report(v.At, ed.path, "is one route too many; at most %d entries can have a route", MaxListRoutes)
		return true, errGaveUp
	}
	if f.gaveUp() || f.bytes > MaxSourceBytes {
		return true, errGaveUp
	}
	return true, nil
}

// readList reads the entries of blocked or exempt that are still in the file's tree.
func (f *fileReader) readList(m document.Member) {
	items, _ := f.items(m.Value, m.Key, sections[m.Key].example)
	for _, item := range items {
		if _, err := f.TakeItem(m.Key, item); err != nil {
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
	v := r.parseJSON(body, document.MaxEntityValues)
	if r.found > 0 {
		return ListEntry{}, r.err()
	}
	for _, m := range selectors.Members {
		if v.Member(m.Key) == nil {
			v.Members = append(v.Members, m)
		}
	}
	whole := &entityDraft{name: name}
	r.readListEntry(whole, v)
	if r.found == 0 && whole.name != named.name {
		r.report(v.At, "", "has another ip, client, account or route than the entry's name; remove them from the body")
	}
	if r.found > 0 {
		return ListEntry{}, r.err()
	}
	return whole.listed, nil
}

// selectorsOf parses what [ListEntry.Name] returns.
func (r *reader) selectorsOf(name string) *document.Value {
	v := &document.Value{Kind: document.Mapping}
	for part := range strings.SplitSeq(name, "&") {
		key, text, ok := strings.Cut(part, "=")
		if !ok || !slices.Contains(listSelectors, key) {
			r.report(document.Position{}, "name", "is not valid; write ip=ADDRESS, client=KEY, account=NAME or route=PATTERN, or several of them joined by &")
			break
		}
		v.Members = append(v.Members, document.Member{Key: key, Value: &document.Value{Kind: document.Text, Text: nameUnescaper.Replace(text)}})
	}
	return v
}
