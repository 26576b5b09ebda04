package admin

import (
	"bytes"
	"errors"
	"fmt"
	"io"
	"net/http"
	"strings"
	"time"

	"github.com/ringlimit/ringlimit/front"
	"github.com/ringlimit/ringlimit/internal/files/textfile"
	"github.com/ringlimit/ringlimit/internal/front/respond"
	"github.com/ringlimit/ringlimit/internal/status"
	"github.com/ringlimit/ringlimit/internal/transport/contenttype"
	"github.com/ringlimit/ringlimit/limit"
)

// Rules reads and changes the cluster's rules. Errors are a *[Refusal], or any error that
// respond.ProblemOf translates.
type Rules interface {
	// All returns the body of GET /v1/limits.
	All() (Document, error)
	// Get returns a tier or a client. If it does not exist, the error is a problem with status 404.
	Get(Entity) (Document, error)
	// Change makes a change. If it deletes what does not exist, the result has a Confirmation beside the error.
	Change(Change) (Outcome, error)
	// Confirm waits until the members have stored the node's rules.
	Confirm() (Confirmation, error)
	// StoredKey returns a client's key or its hash, whichever may be stored and logged.
	StoredKey(key string) string

	// ChangeBlocks blocks or unblocks many addresses in one change. It returns the body of the response to
	// PATCH /v1/blocked. The Document has no entity tag.
	ChangeBlocks(w Write, body []byte) (Document, error)
	// BlockedFor returns the body of GET /v1/blocked with only the entries that a command has banned for a reason.
	BlockedFor(reason string) (Document, error)
	// Bans returns the active bans of an entry of blocked.
	Bans(entry string) []Ban
	// PreviewBan says what a PUT or DELETE of an entry of blocked would do.
	PreviewBan(BanRequest) (BanPreview, error)
	// ListBans returns the body of GET /v1/bans, with at most the given number of bans.
	ListBans(most int) (BanList, error)
	// ListRaises returns the raises that have not ended, sorted by name.
	ListRaises() ([]status.Raise, error)
}

// Kind tells tiers, clients, accounts, domains and the list of regions apart.
type Kind string

const (
	Tier   Kind = "tier"
	Client Kind = "client"
	Domain Kind = "domain"

	Account Kind = "account"

	Regions Kind = "regions" // there is one, by the name "all"
)

// Entity names a tier, a client or a domain. Each is read and written as a whole.
type Entity struct {
	Kind Kind
	Name string // a client's name may be any text: it is the key of its requests
}

// Document is a JSON text with its entity tag, quotes included.
type Document struct {
	Body []byte
	ETag string
	Name string // of the tier or client, if it is kept under another name than was asked for

	Confirmation Confirmation // only in the result of ChangeBlocks
}

// Write is a change of rules by somebody who may make it.
type Write struct {
	Entity      Entity
	IfMatch     string // header values, see RFC 9110, section 13.1; empty: absent
	IfNoneMatch string
	Author      Author

	// Abandoned is closed when the author stops waiting. The change must not be made after that. It may be nil.
	Abandoned <-chan struct{}
}

// Author is the client that changes something, as far as it is known.
type Author struct {
	Address string // host:port of its end of the connection
	Token   bool   // it has sent the token
	Name    string // in the certificate by which it was let in; empty: by none
}

// String names the author in logs.
func (a Author) String() string {
	if a.Name != "" {
		return a.Name + " at " + a.Address
	}
	if a.Token {
		return "admin token from " + a.Address
	}
	return "unauthenticated caller at " + a.Address
}

const (
	limitsPath   = "/v1/limits"
	clientsPath  = "/v1/clients/"
	accountsPath = "/v1/accounts/"
	domainsPath  = "/v1/domains/"
	regionsPath  = "/v1/regions"
)

// WrittenETag is the response header that has the entity tag of what a PUT has written. The
// header ETag is only set if the client sent exactly these bytes: otherwise the client could
// cache its own version with the tag (RFC 9110, section 9.3.4).
const WrittenETag = "Ringlimit-Etag"

// entityOf returns the entity that an unescaped path names.
func entityOf(path string) (Entity, bool) {
	if tier, ok := strings.CutPrefix(path, limitsPath+"/"); ok {
		return Entity{Tier, tier}, true
	}
	if e, ok := listEntryOf(path); ok {
		return e, true
	}
	if name, ok := strings.CutPrefix(path, RaisesPath+"/"); ok && name != "" {
		return Entity{Raise, name}, true
	}
	if path == regionsPath {
		return Entity{Regions, "all"}, true
	}
	if domain, ok := strings.CutPrefix(path, domainsPath); ok {
		return Entity{Domain, domain}, true
	}
	if account, ok := strings.CutPrefix(path, accountsPath); ok {
		return Entity{Account, account}, true
	}
	id, ok := strings.CutPrefix(path, clientsPath)
	return Entity{Client, id}, ok
}

func (s *server) limits(w http.ResponseWriter, r *http.Request) {
	all, err := s.Rules.All()
	if err != nil {
		refuse(w, err)
		return
	}
	serveDocument(w, r, all)
}

func (s *server) entity(w http.ResponseWriter, r *http.Request, e Entity, dryRun bool) {
	switch r.Method {
	case http.MethodGet, http.MethodHead:
		if dryRun {
			refuseMethod(w, "PUT, PATCH, DELETE")
			return
		}
		s.serveEntity(w, r, e)
	case http.MethodPut, http.MethodDelete:
		s.change(w, r, e, dryRun)
	default:
		s.patchCustomer(w, r, e, dryRun)
	}
}

// patchCustomer serves PATCH for a client or an account, and refuses any other request.
func (s *server) patchCustomer(w http.ResponseWriter, r *http.Request, e Entity, dryRun bool) {
	switch {
	case e.Kind != Client && e.Kind != Account:
		refuseMethod(w, "GET, HEAD, PUT, DELETE")
	case r.Method != http.MethodPatch:
		refuseMethod(w, "GET, HEAD, PUT, PATCH, DELETE")
	default:
		s.change(w, r, e, dryRun)
	}
}

func (s *server) serveEntity(w http.ResponseWriter, r *http.Request, e Entity) {
	doc, err := s.Rules.Get(e)
	if err != nil {
		refuse(w, err)
		return
	}
	if doc.Name != "" && doc.Name != e.Name {
		w.Header().Set("Content-Location", storedPath(e.Kind, doc.Name))
	}
	serveDocument(w, r, doc)
}

// serveDocument lets net/http evaluate the request's conditions: 304, 412.
func serveDocument(w http.ResponseWriter, r *http.Request, doc Document) {
	h := w.Header()
	h.Set("Content-Type", "application/json")
	h.Set("Cache-Control", "no-cache") // caches must revalidate with If-None-Match
	h.Set("ETag", doc.ETag)
	http.ServeContent(w, r, "", time.Time{}, bytes.NewReader(doc.Body))
}

func (s *server) change(w http.ResponseWriter, r *http.Request, e Entity, dryRun bool) {
	c, err := s.readChange(w, r, e)
	c.DryRun = dryRun
	var outcome Outcome
	if err == nil {
		outcome, err = s.Rules.Change(c)
	}
	outcome.setHeaders(w.Header()) // also for 404, which answers a repeated deletion
	switch {
	case err != nil:
		s.refuseWrite(w, r, err)
	case c.DryRun, c.Method == http.MethodPatch:
		writeOutcome(w, outcome)
	case c.Method == http.MethodPut:
		answerPut(w, r, c.Body, outcome)
	default:
		setWarnings(w.Header(), outcome.Warnings)
		if e.Kind.IsList() {
			s.reportRemaining(w, e)
		}
		w.WriteHeader(http.StatusNoContent)
	}
}

func (s *server) readChange(w http.ResponseWriter, r *http.Request, e Entity) (c Change, err error) {
	c.Method = r.Method
	c.Write, err = s.readWrite(r, e)
	if err == nil && r.Method != http.MethodDelete {
		c.Body, err = readBody(w, r, maxBodyOf(e.Kind))
	}
	if err == nil && r.Method == http.MethodPatch {
		err = s.authorizePatch(r, c)
	}
	return c, err
}

func answerPut(w http.ResponseWriter, r *http.Request, sent []byte, o Outcome) {
	h := w.Header()
	if bytes.Equal(sent, o.Body) {
		h.Set("ETag", o.ETag)
	}
	h.Set(WrittenETag, o.ETag)
	setWarnings(h, o.Warnings)
	// The body is what is now in force at this path (RFC 9110, section 8.7).
	h.Set("Content-Location", r.URL.EscapedPath())
	h.Set("Content-Type", "application/json")
	if o.Created {
		w.WriteHeader(http.StatusCreated)
	}
	w.Write(o.Body)
}

// readWrite returns the change that the request asks for, if its author may make it.
func (s *server) readWrite(r *http.Request, e Entity) (Write, error) {
	author, err := s.guard.checkWrite(r)
	if err != nil {
		return Write{}, err
	}
	match, err := condition(r.Header, "If-Match")
	if err != nil {
		return Write{}, err
	}
	noneMatch, err := condition(r.Header, "If-None-Match")
	return Write{Entity: e, IfMatch: match, IfNoneMatch: noneMatch, Author: author, Abandoned: r.Context().Done()}, err
}

// refuseWrite also logs attempts without permission.
func (s *server) refuseWrite(w http.ResponseWriter, r *http.Request, err error) {
	if p := respond.ProblemOf(err); p.Status == http.StatusUnauthorized || p.Status == http.StatusForbidden {
		s.logRejection(r, err)
	}
	refuse(w, err)
}

// The largest bodies of a PUT are as large as the entities may be.
const (
	maxBody       = 1 << 20
	maxDomainBody = 12 << 20
)

func maxBodyOf(kind Kind) int64 {
	if kind == Domain {
		return maxDomainBody
	}
	return maxBody
}

// readBody reads the whole body of a PUT.
func readBody(w http.ResponseWriter, r *http.Request, maxBytes int64) ([]byte, error) {
	if err := checkContentType(r); err != nil {
		return nil, err
	}
	if r.ContentLength > maxBytes {
		w.Header().Set("Connection", "close") // otherwise the server would wait for the body before it responds
		return nil, tooLarge(maxBytes)
	}
	body, err := io.ReadAll(http.MaxBytesReader(w, r.Body, maxBytes))
	if _, over := errors.AsType[*http.MaxBytesError](err); over {
		return nil, tooLarge(maxBytes)
	}
	if err != nil {
		return nil, &limit.InputError{Field: "body", Problem: "ended unexpectedly"}
	}
	if body, err = textfile.Decode(body); err != nil {
		return nil, &limit.InputError{Field: "body", Problem: err.Error()}
	}
	return body, nil
}

func tooLarge(maxBytes int64) error {
	return front.NewProblem(http.StatusRequestEntityTooLarge, "body", fmt.Sprintf("body: is too large; at most %d bytes are allowed", maxBytes))
}

// checkContentType requires the media type application/json. A page of another site cannot send
// it without a CORS preflight, which this server refuses.
func checkContentType(r *http.Request) error {
	h := r.Header
	types := h["Content-Type"]
	media, otherCharset := contenttype.Parse(h.Get("Content-Type"))
	isJSON := media == contenttype.JSON || media == "application/merge-patch+json" && r.Method == http.MethodPatch
	switch {
	case len(types) != 1 || !isJSON || otherCharset != "":
		return unsupported("Content-Type", "must be a single application/json header; the only supported charset is utf-8")
	case h.Get("Content-Encoding") != "":
		return unsupported("Content-Encoding", "is not supported; send the body uncompressed")
	case h.Get("Content-Range") != "":
		return &limit.InputError{Field: "Content-Range", Problem: "is not supported; send the whole body"}
	}
	return nil
}

func unsupported(field, problem string) error {
	return front.NewProblem(http.StatusUnsupportedMediaType, field, field+": "+problem)
}

// condition returns the value of If-Match or If-None-Match. It refuses an empty one, which a
// script with an unset variable sends, and tags that lost their quotes in a shell: neither
// would protect anything.
func condition(h http.Header, name string) (string, error) {
	lines := h.Values(name)
	value := strings.Trim(strings.Join(lines, ","), " \t,")
	if len(lines) > 0 && value != "*" && !isTagList(value) {
		return "", &limit.InputError{Field: name, Problem: "must be * or an ETag from a GET response, including the quotes"}
	}
	return value, nil
}

// isTagList reports whether a header value is a list of entity tags (RFC 9110, section 8.8.3).
// The tags may contain commas.
func isTagList(value string) bool {
	for {
		text, quoted := strings.CutPrefix(strings.TrimPrefix(value, "W/"), `"`)
		text, rest, closed := strings.Cut(text, `"`)
		if !quoted || !closed || strings.ContainsFunc(text, func(r rune) bool { return r <= ' ' || r == 0x7f }) {
			return false
		}
		rest = strings.TrimLeft(rest, " \t")
		value = strings.TrimLeft(rest, " \t,") // empty elements are allowed
		if rest == "" || value == "" {
			return true
		}
		if rest[0] != ',' {
			return false
		}
	}
}
