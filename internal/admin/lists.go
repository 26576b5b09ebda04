package admin

import (
	"encoding/json"
	"net/http"
	"net/url"
	"strings"

	"github.com/ringlimit/ringlimit/internal/collections/each"
	"github.com/ringlimit/ringlimit/internal/node"
	"github.com/ringlimit/ringlimit/internal/rules"
)

// blocked serves the list blocked as a whole.
func (s *server) blocked(w http.ResponseWriter, r *http.Request) error {
	switch {
	case isRead(r):
		return s.listBlocked(w, r)
	case r.Method == http.MethodPatch:
		return s.changeBlocks(w, r)
	}
	return wrongMethod("GET, HEAD, PATCH")
}

// listBlocked serves the entries of blocked. With the parameter reason, it serves only those that a command has banned
// for that reason.
func (s *server) listBlocked(w http.ResponseWriter, r *http.Request) error {
	reason := strings.TrimSpace(r.URL.Query().Get("reason"))
	return s.showRules(w, r, func(n *node.Node) []byte {
		if reason == "" {
			return n.Rules().Lists().JSON(rules.BlockedEntity)
		}
		body, _ := json.Marshal(map[rules.EntityKind]any{rules.BlockedEntity: n.BlockedFor(reason)}) // the entries are valid JSON
		return body
	})
}

func (s *server) listExempt(w http.ResponseWriter, r *http.Request) error {
	return s.showRules(w, r, func(n *node.Node) []byte { return n.Rules().Lists().JSON(rules.ExemptEntity) })
}

// RuleFileUntilHeader is in the response to the deletion of an entry of blocked or exempt if the rule file has the
// same entry, which remains active. Its value is the end of that entry in RFC 3339 format, or [Forever].
const RuleFileUntilHeader = "Ringlimit-Rule-File-Until"

// Forever is the value of [RuleFileUntilHeader] for an entry without an end.
const Forever = "forever"

// PublishedListsHeader is in the response to the deletion of an entry of blocked if published lists still ban it. It
// has their names, percent-encoded and separated by commas.
const PublishedListsHeader = "Ringlimit-Published-Lists"

// reportRemaining sets the headers that say why a deleted entry of blocked or exempt is still active, if it is.
func reportRemaining(h http.Header, n *node.Node, name rules.EntityName) {
	if !name.Kind.IsList() {
		return
	}
	ruleFileUntil, lists := OtherSources(bansOf(n, name))
	if ruleFileUntil != "" {
		h.Set(RuleFileUntilHeader, ruleFileUntil)
	}
	if len(lists) > 0 {
		h.Set(PublishedListsHeader, strings.Join(each.Map(lists, url.PathEscape), ","))
	}
}
