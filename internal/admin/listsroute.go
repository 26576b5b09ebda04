package admin

import (
	"encoding/json"
	"net/http"
	"net/url"
	"strings"
	"time"
)

// Each entry of the lists blocked and exempt is an entity. Its name says what it matches, such as
// "ip=192.0.2.0/24". [Rules.Get] returns the whole list for an empty name.
const (
	Blocked Kind = "blocked"
	Exempt  Kind = "exempt"
)

// IsList reports whether entities of this kind are entries of blocked or exempt.
func (k Kind) IsList() bool { return k == Blocked || k == Exempt }

// listEntryOf returns the entry of blocked or exempt that an unescaped path names.
func listEntryOf(path string) (Entity, bool) {
	for _, kind := range []Kind{Blocked, Exempt} {
		if name, ok := strings.CutPrefix(path, entryPrefix(kind)); ok && name != "" {
			return Entity{kind, name}, true
		}
	}
	return Entity{}, false
}

const (
	blockedPath = "/v1/blocked"
	exemptPath  = "/v1/exempt"
)

// entryPrefix returns how the paths of a list's entries begin.
func entryPrefix(kind Kind) string {
	if kind == Blocked {
		return blockedPath + "/"
	}
	return exemptPath + "/"
}

// list serves all entries of a list.
func (s *server) list(kind Kind) http.HandlerFunc {
	return func(w http.ResponseWriter, r *http.Request) { s.serveEntity(w, r, Entity{Kind: kind}) }
}

// listBlocked serves the entries of blocked, or those with the parameter reason.
func (s *server) listBlocked(w http.ResponseWriter, r *http.Request) {
	reason := strings.TrimSpace(r.URL.Query().Get("reason"))
	if reason == "" {
		s.serveEntity(w, r, Entity{Kind: Blocked})
		return
	}
	doc, err := s.Rules.BlockedFor(reason)
	if err != nil {
		refuse(w, err)
		return
	}
	serveDocument(w, r, doc)
}

// RuleFileUntilHeader is in the response to the deletion of an entry of blocked or exempt if the rule file has the
// same entry, which remains active. Its value is the end of that entry in RFC 3339 format, or [Forever].
const RuleFileUntilHeader = "Ringlimit-Rule-File-Until"

// Forever is the value of [RuleFileUntilHeader] for an entry without an end.
const Forever = "forever"

// reportRemaining sets the headers that say why a deleted entry is still active, if it is.
func (s *server) reportRemaining(w http.ResponseWriter, e Entity) {
	if e.Kind == Blocked {
		reportBans(w.Header(), s.Rules.Bans(e.Name))
		return
	}
	var entry struct{ Until time.Time }
	remaining, err := s.Rules.Get(e)
	switch {
	case err != nil || json.Unmarshal(remaining.Body, &entry) != nil:
	case entry.Until.IsZero():
		w.Header().Set(RuleFileUntilHeader, Forever)
	case entry.Until.After(time.Now()):
		w.Header().Set(RuleFileUntilHeader, entry.Until.Format(time.RFC3339))
	}
}

// storedPath returns the path of a client, a raise or a list entry that is stored under the given name.
func storedPath(kind Kind, name string) string {
	if kind.IsList() {
		return entryPrefix(kind) + url.PathEscape(name)
	}
	if kind == Raise {
		return RaisesPath + "/" + url.PathEscape(name)
	}
	return clientsPath + url.PathEscape(name)
}
