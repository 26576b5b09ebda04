package schema

import (
	"crypto/sha256"
	"fmt"
	"slices"
	"strings"
	"time"
	"unicode/utf8"

	"github.com/ringlimit/ringlimit/internal/rules/document"
	"github.com/ringlimit/ringlimit/internal/rules/route"
	"github.com/ringlimit/ringlimit/internal/text/timestamp"
)

// Limits on the size of the lists blocked and exempt. Each list has its own.
const (
	MaxListEntries = 150_000
	MaxListRoutes  = 1_000 // entries with a route, which are tried one by one
)

// ListEntry is an entry of the list blocked or exempt. It needs at least one of IP, Client, Account and Route,
// and matches a request if all of those that it has match.
type ListEntry struct {
	IP     string    `json:"ip,omitempty"`     // an address or a network
	Client string    `json:"client,omitempty"` // a key, or its hashed name
	Route  string    `json:"route,omitempty"`  // a pattern, as in route_pattern
	Until  time.Time `json:"until,omitzero"`   // when the entry ends; the zero Time means never
	Secret bool      `json:"secret,omitempty"` // nodes store only the hash of Client

	Account string `json:"account,omitempty"` // matches all keys of the account
	Reason  string `json:"reason,omitempty"`  // a note for operators, which clients never see
}

// Expired reports whether the entry has ended at the given time.
func (e ListEntry) Expired(now time.Time) bool { return !e.Until.IsZero() && !now.Before(e.Until) }

// Outlasts reports whether the entry ends later than the other entry.
func (e ListEntry) Outlasts(other ListEntry) bool {
	return !other.Until.IsZero() && !e.Expired(other.Until)
}

var (
	nameEscaper   = strings.NewReplacer("%", "%25", "&", "%26")
	nameUnescaper = strings.NewReplacer("%25", "%", "%26", "&")
)

// Name returns the entry's name in the admin API, such as "ip=192.0.2.0/24" or
// "client=monitoring&route=GET /status". In the values, & is written as %26 and % as %25.
func (e ListEntry) Name() string {
	var parts []string
	for _, field := range [][2]string{{"ip", e.IP}, {"client", e.Client}, {"account", e.Account}, {"route", e.Route}} {
		if field[1] != "" {
			parts = append(parts, field[0]+"="+nameEscaper.Replace(field[1]))
		}
	}
	return strings.Join(parts, "&")
}

// Nodes replicate names of up to maxEntityNameBytes. An entry with a longer name is stored under DigestPrefix and its digest.
const (
	maxEntityNameBytes = 512
	DigestPrefix       = "sha256="
)

// ListEntryName returns the name under which the entry is stored. It depends only on what the entry
// matches, so that writes for different addresses never conflict.
func ListEntryName(kind EntityKind, e ListEntry) EntityName {
	return EntityName{Kind: kind, Name: storedName(e.Name())}
}

// storedName returns the name of a list entry or a raise, or its digest if it is too long.
func storedName(name string) string {
	if len(name) > maxEntityNameBytes {
		return fmt.Sprintf("%s%x", DigestPrefix, sha256.Sum256([]byte(name)))
	}
	return name
}

const clientInName = "client="

// ClientInName returns the key in the name of a list entry or a raise, or "".
func ClientInName(name string) string {
	for part := range strings.SplitSeq(name, "&") {
		if key, found := strings.CutPrefix(part, clientInName); found {
			return nameUnescaper.Replace(key)
		}
	}
	return ""
}

// NameWithClient returns the stored name of a list entry or a raise that differs from the named one only in its key.
func NameWithClient(name, key string) string {
	parts := strings.Split(name, "&")
	for i, part := range parts {
		if strings.HasPrefix(part, clientInName) {
			parts[i] = clientInName + nameEscaper.Replace(key)
		}
	}
	return storedName(strings.Join(parts, "&"))
}

// ListEntryBody returns the canonical body of a valid entry.
func ListEntryBody(e ListEntry) []byte {
	if e == (ListEntry{IP: e.IP}) { // most entries of a long list; an address needs no escaping
		return []byte(`{"ip":"` + e.IP + `"}`)
	}
	return Encode(e)
}

// Entity returns the name and the canonical body of the entry in the given list.
func (e ListEntry) Entity(kind EntityKind) (EntityName, []byte) {
	return ListEntryName(kind, e), Encode(e)
}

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
	case ed.Listed.Name() == "":
		r.report(v.At, ed.path, "says nothing about requests; give ip, client, account or route, like %s", listEntryExample)
	case ed.Listed.Secret && ed.Listed.Client == "":
		r.report(v.At, document.Join(ed.path, "secret"), "is true, but the entry has no client; remove it")
	}
	ed.Name = ListEntryName(ed.Name.Kind, ed.Listed)
}

// readStoredListEntry reads the body of an entry that already has a name.
func (r *reader) readStoredListEntry(ed *entityDraft, v *document.Value) {
	name := ed.Name
	r.readListEntry(ed, v)
	if r.found == 0 && ed.Name != name {
		r.report(v.At, "", "does not match its name; name it %q", ed.Name.Name)
	}
}

func (r *reader) readListField(ed *entityDraft, f document.Member) {
	path := document.Join(ed.path, f.Key)
	isEmpty := f.Value.Kind == document.Null || f.Value.IsBlank()
	switch {
	case isEmpty && slices.Contains(listSelectors, f.Key): // without the field, the entry would match more
		r.report(f.At, path, "is empty; give a value, or remove the field")
	case f.Key == "ip":
		ed.Listed.IP = r.readNetwork(f.Value, path)
	case f.Key == "client":
		ed.Listed.Client = r.readClientKey(f.Value, path)
	case f.Key == "account":
		ed.Listed.Account = r.readAccountName(f.Value, path)
	case f.Key == "route":
		r.readListRoute(ed, f.Value, path)
	case f.Key != "until" && f.Key != "secret" && f.Key != "reason":
		r.report(f.At, path, "unknown field; expected one of: ip, client, account, route, until, secret, reason")
	case isEmpty:
	case f.Key == "until":
		ed.Listed.Until = r.readTime(f.Value, path)
	case f.Key == "reason":
		ed.Listed.Reason = r.readReason(f.Value, path)
	default:
		ed.Listed.Secret, _ = r.boolean(f.Value, path)
		ed.Public = !ed.Listed.Secret
	}
}

func (r *reader) readNetwork(v *document.Value, path string) string {
	text, ok := r.text(v, path, "192.0.2.0/24")
	if !ok {
		return ""
	}
	ip, ok := parseListedIP(text)
	if !ok {
		r.report(v.At, path, "%.64q %s", text, NotANetwork)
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
		r.report(v.At, path, "%.200q %s; write %s", text, foreign.Problem, foreign.Advice())
		return
	}
	p, problem := route.NewPatternSet().Add(text, "")
	if problem != "" {
		r.report(v.At, path, "%s", problem)
	}
	ed.Listed.Route = text
	ed.ListedRoute = p
}

func (r *reader) readTime(v *document.Value, path string) time.Time {
	const example = "2027-01-01T00:00:00Z"
	at, ok := timestamp.Parse(v.Text)
	if !ok || at.Year() < 1970 || at.Year() > 9999 {
		r.report(v.At, path, "is %s; it must be a date and time, like %s or 2027-01-01 09:00 +01:00", v.Describe(), example)
	}
	return at
}

// maxReasonBytes bounds the Reason of a [ListEntry], of which a list may have very many.
const maxReasonBytes = 256

func (r *reader) readReason(v *document.Value, path string) string {
	reason, _ := r.name(v, path, `"card testing"`)
	reason = strings.TrimSpace(reason)
	if len(reason) > maxReasonBytes || !utf8.ValidString(reason) {
		r.report(v.At, path, "is %d bytes long; it must be valid UTF-8 of at most %d bytes", len(reason), maxReasonBytes)
	}
	return reason
}

// ReadListRequest reads an entry from its name in a request and from the request's body. The body may
// repeat the fields of the name.
func ReadListRequest(name EntityName, body []byte) (ListEntry, error) {
	r := &reader{file: string(name.Kind), json: true}
	named := &entityDraft{Entity: Entity{Name: name}}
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
	whole := &entityDraft{Entity: Entity{Name: name}}
	r.readListEntry(whole, v)
	if r.found == 0 && whole.Name != named.Name {
		r.report(v.At, "", "has another ip, client, account or route than the entry's name; remove them from the body")
	}
	if r.found > 0 {
		return ListEntry{}, r.err()
	}
	return whole.Listed, nil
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
