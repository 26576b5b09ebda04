package admin

import (
	"bytes"
	"net/http"
	"net/url"
	"strings"
	"time"

	"github.com/ringlimit/ringlimit/internal/node"
	"github.com/ringlimit/ringlimit/internal/rules"
)

const (
	limitsPath   = "/v1/limits"
	clientsPath  = "/v1/clients/"
	accountsPath = "/v1/accounts/"
	domainsPath  = "/v1/domains/"
	regionsPath  = "/v1/regions"
	blockedPath  = "/v1/blocked"
	exemptPath   = "/v1/exempt"
)

// pathPrefixes says how the paths of each kind of entity begin. The list of regions has no name in its path.
var pathPrefixes = map[rules.EntityKind]string{
	rules.TierEntity:    limitsPath + "/",
	rules.ClientEntity:  clientsPath,
	rules.AccountEntity: accountsPath,
	rules.DomainEntity:  domainsPath,
	rules.BlockedEntity: blockedPath + "/",
	rules.ExemptEntity:  exemptPath + "/",
	rules.RaiseEntity:   RaisesPath + "/",
}

// EntityPath returns the path of an entity.
func EntityPath(name rules.EntityName) string {
	if name.Kind == rules.RegionsEntity {
		return regionsPath
	}
	return pathPrefixes[name.Kind] + url.PathEscape(name.Name)
}

// entityOf returns the entity that an unescaped path names.
func entityOf(path string) (rules.EntityName, bool) {
	if path == regionsPath {
		return rules.EntityName{Kind: rules.RegionsEntity, Name: rules.RegionList}, true
	}
	for kind, prefix := range pathPrefixes {
		name, found := strings.CutPrefix(path, prefix)
		needsName := kind.IsList() || kind == rules.RaiseEntity
		if found && (name != "" || !needsName) {
			return rules.EntityName{Kind: kind, Name: name}, true
		}
	}
	return rules.EntityName{}, false
}

func (s *server) entity(w http.ResponseWriter, r *http.Request, name rules.EntityName, dryRun bool) error {
	switch {
	case isRead(r) && dryRun:
		return wrongMethod("PUT, PATCH, DELETE")
	case isRead(r):
		return s.showEntity(w, r, name)
	case r.Method == http.MethodPut, r.Method == http.MethodDelete:
	case !name.Kind.IsCustomer():
		return wrongMethod("GET, HEAD, PUT, DELETE")
	case r.Method != http.MethodPatch:
		return wrongMethod("GET, HEAD, PUT, PATCH, DELETE")
	}
	return s.change(w, r, name, dryRun)
}

func (s *server) showEntity(w http.ResponseWriter, r *http.Request, name rules.EntityName) error {
	n, err := s.node()
	if err != nil {
		return err
	}
	doc, exists := n.Entity(name)
	if !exists {
		return notFound(name.Kind)
	}
	if doc.Name != name.Name {
		w.Header().Set("Content-Location", EntityPath(rules.EntityName{Kind: name.Kind, Name: doc.Name}))
	}
	serveDocument(w, r, doc.ETag, doc.Body)
	return nil
}

func (s *server) limits(w http.ResponseWriter, r *http.Request) error {
	return s.showRules(w, r, (*node.Node).LimitsJSON)
}

// showRules responds with several entities. It reads the tag first: if the rules change in between, clients only
// fetch them once more than needed.
func (s *server) showRules(w http.ResponseWriter, r *http.Request, encode func(*node.Node) []byte) error {
	n, err := s.node()
	if err != nil {
		return err
	}
	etag := n.RulesETag()
	serveDocument(w, r, etag, encode(n))
	return nil
}

// serveDocument lets net/http evaluate the request's conditions: 304, 412.
func serveDocument(w http.ResponseWriter, r *http.Request, etag string, body []byte) {
	h := w.Header()
	h.Set("Content-Type", "application/json")
	h.Set("Cache-Control", "no-cache") // caches must revalidate with If-None-Match
	h.Set("ETag", etag)
	http.ServeContent(w, r, "", time.Time{}, bytes.NewReader(body))
}
