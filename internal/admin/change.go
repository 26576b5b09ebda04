package admin

import (
	"net/http"
	"strings"

	"github.com/go-json-experiment/json"
	"github.com/go-json-experiment/json/jsontext"

	"github.com/ringlimit/ringlimit/internal/base/address"
	"github.com/ringlimit/ringlimit/internal/front/access"
	"github.com/ringlimit/ringlimit/internal/rules/entrypatch"
	"github.com/ringlimit/ringlimit/limit"
)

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

// DryRunPrefix, in place of /v1/ in the path of an entity, asks for a dry run. It is part of the path because a
// server that ignored a parameter would make the change.
const DryRunPrefix = "/v1/dry-run/"

// cutDryRunPrefix turns the dry run of a change to an entity into the request for the real change, which decides what
// role is needed. It returns other requests as they are.
func cutDryRunPrefix(r *http.Request) (change *http.Request, dryRun bool) {
	if !strings.HasPrefix(r.URL.Path, DryRunPrefix) {
		return r, false
	}
	path := strings.Replace(r.URL.Path, "dry-run/", "", 1)
	if _, isEntity := entityOf(path); !isEntity {
		return r, false
	}
	change = r.Clone(r.Context())
	change.URL.Path = path
	change.URL.RawPath = ""
	return change, true
}

var errDryRunParameter = &limit.InputError{
	Field:   "query",
	Problem: "cannot ask for a dry run, so nothing was changed; remove the parameter, and replace /v1/ in the path with " + DryRunPrefix,
}

// hasDryRunParameter reports whether a query has a parameter such as dry_run or dryRun. Other APIs take one, and
// ignoring it would make a change that the caller only wanted to try.
func hasDryRunParameter(query string) bool {
	for parameter := range strings.FieldsFuncSeq(query, func(c rune) bool { return c == '&' || c == ';' }) {
		if strings.HasPrefix(strings.ToLower(parameter), "dry") {
			return true
		}
	}
	return false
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
