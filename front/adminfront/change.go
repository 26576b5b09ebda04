package adminfront

import (
	"net/http"
	"strconv"
	"strings"

	"github.com/go-json-experiment/json"
	"github.com/go-json-experiment/json/jsontext"

	"github.com/ringlimit/ringlimit/front"
	"github.com/ringlimit/ringlimit/front/access"
	"github.com/ringlimit/ringlimit/internal/base/address"
	"github.com/ringlimit/ringlimit/internal/rules/entrypatch"
	"github.com/ringlimit/ringlimit/limit"
)

// Changer is implemented by [Rules] that support PATCH and dry runs, and that say what a change does. The server then
// calls Change instead of Put and Delete.
type Changer interface {
	// Change makes a change. If it deletes what does not exist, the result has a Confirmation beside the error.
	Change(Change) (Outcome, error)
}

// Change is a request to change one entity.
type Change struct {
	Write

	Method string // PUT, DELETE, or for a client or account PATCH
	Body   []byte
	DryRun bool // make all checks, but change nothing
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

// DryRunPrefix, in place of /v1/ in the path of an entity, has the effect of the parameter dry_run=true. It is the
// safer way to ask, because version 0.4.0 ignores the parameter and makes the change, but refuses such a path.
const DryRunPrefix = "/v1/dry-run/"

const dryRunParameter = "dry_run"

// withoutDryRunPrefix turns a request for a path with DryRunPrefix into a request with the parameter. It returns
// other requests as they are. That includes those for endpoints that might ignore the parameter.
func withoutDryRunPrefix(r *http.Request) *http.Request {
	if !strings.HasPrefix(r.URL.Path, DryRunPrefix) {
		return r
	}
	path := strings.Replace(r.URL.Path, "dry-run/", "", 1)
	if _, isEntity := entityOf(path); !isEntity {
		return r
	}
	r = r.Clone(r.Context())
	r.URL.Path = path
	r.URL.RawPath = ""
	r.URL.RawQuery = dryRunParameter + "=true"
	return r
}

// asksForDryRun reads the parameter dry_run. It refuses what looks like a failed attempt to ask for a dry run, such as
// dry-run=true or dry_run=yes, because making the change would be the worst answer.
func asksForDryRun(r *http.Request) (dryRun bool, err error) {
	parameters := strings.FieldsFunc(r.URL.RawQuery, func(c rune) bool { return c == '&' })
	for _, parameter := range parameters {
		if !strings.Contains(strings.ToLower(parameter), "dry") {
			continue
		}
		value, named := strings.CutPrefix(parameter, dryRunParameter+"=")
		asked, err := strconv.ParseBool(value)
		if !named || err != nil {
			return false, &limit.InputError{Field: dryRunParameter, Problem: "must be written as dry_run=true or dry_run=false"}
		}
		dryRun = dryRun || asked
	}
	return dryRun, nil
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
	isNetwork := c.Entity.Kind == Client && isAddress && !namesOneCustomer("ip="+name, s.IPv6Prefix)
	if patch.IsTemporary() && !isNetwork {
		return nil
	}
	return s.guard.require(r, access.RoleFull)
}

// apply makes a change with the methods that the Rules have.
func (s *server) apply(c Change) (Outcome, error) {
	if changer, ok := s.Rules.(Changer); ok {
		return changer.Change(c)
	}
	switch {
	case c.DryRun, c.Method == http.MethodPatch:
		return Outcome{}, front.NewProblem(http.StatusNotImplemented, "", "this server supports neither PATCH nor dry runs")
	case c.Method == http.MethodDelete:
		confirmation, err := s.deleteConfirmed(c.Write)
		return Outcome{Confirmation: confirmation}, err
	}
	now, created, err := s.Rules.Put(c.Write, c.Body)
	return Outcome{Created: created, ETag: now.ETag, Body: now.Body, Confirmation: now.Confirmation}, err
}

func writeOutcome(w http.ResponseWriter, o Outcome) {
	body, err := json.Marshal(o, jsontext.AllowInvalidUTF8(true))
	if err != nil {
		refuse(w, err)
		return
	}
	if o.ETag != "" {
		w.Header().Set(WrittenETag, o.ETag)
	}
	writeJSON(w, body)
}
