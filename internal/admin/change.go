package admin

import (
	"bytes"
	"net/http"

	"github.com/go-json-experiment/json/jsontext"

	"github.com/ringlimit/ringlimit/internal/front/access"
	"github.com/ringlimit/ringlimit/internal/rules"
	"github.com/ringlimit/ringlimit/internal/rulestore/entrypatch"
	"github.com/ringlimit/ringlimit/internal/rulestore/live"
	"github.com/ringlimit/ringlimit/internal/transport/address"
	"github.com/ringlimit/ringlimit/limit"
)

// Change is a request to change one entity.
type Change struct {
	Entity rules.EntityName
	Method string // PUT, DELETE, or for a client or account PATCH
	Body   []byte

	live.Precondition
}

// Outcome is the result of a [Change]. It is the body of the response to a PATCH or a dry run.
type Outcome struct {
	DryRun  bool           `json:"dry_run"`
	Entity  string         `json:"entity"` // such as account/acme
	Created bool           `json:"created"`
	ETag    string         `json:"etag,omitempty"` // with quotes; empty after a deletion and for a dry run
	Body    jsontext.Value `json:"body,omitzero"`  // the entity after the change; nil if it is gone

	Changes  []string `json:"changes"`  // the fields that differ; only for a PATCH or a dry run
	Effects  []string `json:"effects"`  // how the limits of customers change
	Warnings []string `json:"warnings"` // consequences that may be unintended

	Confirmation `json:",inline"`
}

// WrittenETag is the response header that has the entity tag of what a PUT has written. The
// header ETag is only set if the client sent exactly these bytes: otherwise the client could
// cache its own version with the tag (RFC 9110, section 9.3.4).
const WrittenETag = "Ringlimit-Etag"

func (s *server) change(w http.ResponseWriter, r *http.Request, name rules.EntityName, dryRun bool) error {
	c, err := s.readChange(w, r, name)
	if err != nil {
		return s.logIfRejected(r, err)
	}
	c.DryRun = dryRun
	n, err := s.node()
	if err != nil {
		return err
	}
	outcome, err := s.Editor.change(n, c)
	outcome.setHeaders(w.Header()) // also for 404, which answers a repeated deletion
	switch {
	case err != nil:
		return err
	case c.DryRun, c.Method == http.MethodPatch:
		return writeOutcome(w, outcome)
	case c.Method == http.MethodPut:
		answerPut(w, r, c.Body, outcome)
	default:
		setWarnings(w.Header(), outcome.Warnings)
		reportRemaining(w.Header(), n, name)
		w.WriteHeader(http.StatusNoContent)
	}
	return nil
}

func (s *server) readChange(w http.ResponseWriter, r *http.Request, name rules.EntityName) (c Change, err error) {
	c = Change{Entity: name, Method: r.Method}
	c.Precondition, err = s.readPrecondition(r)
	if err == nil && r.Method != http.MethodDelete {
		c.Body, err = readBody(w, r, maxBodyOf(name.Kind))
	}
	if err == nil && r.Method == http.MethodPatch {
		err = s.authorizePatch(r, c)
	}
	return c, err
}

// readPrecondition returns the author and the conditions of a change.
func (s *server) readPrecondition(r *http.Request) (p live.Precondition, err error) {
	p.Abandoned = r.Context().Done()
	p.Author, err = s.guard.authorOf(r)
	if err == nil {
		p.IfMatch, err = condition(r.Header, "If-Match")
	}
	if err == nil {
		p.IfNoneMatch, err = condition(r.Header, "If-None-Match")
	}
	return p, err
}

// readUnconditional is like readPrecondition, for a change of many entities, which has no entity tag.
func (s *server) readUnconditional(r *http.Request) (live.Precondition, error) {
	p, err := s.readPrecondition(r)
	if err == nil && p.IfMatch+p.IfNoneMatch != "" {
		err = &limit.InputError{Field: "If-Match", Problem: "is not supported here, and neither is If-None-Match; remove the header"}
	}
	return p, err
}

// authorizePatch refuses a patch that needs the role full, unless the caller has it. The role support is enough to
// change a limit of one customer for a while.
func (s *server) authorizePatch(r *http.Request, c Change) error {
	patch, err := entrypatch.Parse(c.Body)
	if err != nil {
		return err
	}
	name := address.CutKeyPrefix(c.Entity.Name)
	_, isAddress := address.ParsePrefix(name)
	isNetwork := c.Entity.Kind == rules.ClientEntity && isAddress && !namesOneCustomer("ip="+name, s.ipv6Prefix)
	if patch.IsTemporary() && !isNetwork {
		return nil
	}
	return s.guard.require(r, access.RoleFull)
}

func writeOutcome(w http.ResponseWriter, o Outcome) error {
	if o.ETag != "" {
		w.Header().Set(WrittenETag, o.ETag)
	}
	return writeJSON(w, o)
}

func answerPut(w http.ResponseWriter, r *http.Request, sent []byte, o Outcome) {
	h := w.Header()
	if bytes.Equal(sent, o.Body) {
		h.Set("ETag", o.ETag)
	}
	h.Set(WrittenETag, o.ETag)
	setWarnings(h, o.Warnings)
	// The body is the new content at this path (RFC 9110, section 8.7).
	h.Set("Content-Location", r.URL.EscapedPath())
	h.Set("Content-Type", "application/json")
	if o.Created {
		w.WriteHeader(http.StatusCreated)
	}
	w.Write(o.Body)
}
