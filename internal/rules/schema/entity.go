package schema

import (
	"github.com/ringlimit/ringlimit/internal/collections/each"
	"github.com/ringlimit/ringlimit/internal/envoy/descriptor"
	"github.com/ringlimit/ringlimit/internal/rules/customertable"
	"github.com/ringlimit/ringlimit/internal/rules/document"
	"github.com/ringlimit/ringlimit/internal/rules/route"
)

// Entity is a tier, client, account, domain, list of regions or list entry that has passed all checks. Its kind decides
// which fields are set.
type Entity struct {
	Name     EntityName
	Template []byte // the canonical body, but with an empty account, so that clients can share it; see [Entity.Body]
	Warnings []string

	Rules           []*Rule // of a tier or client
	ForeignPatterns []ForeignPattern

	Tier       string     // that a client or account names
	Account    string     // that a client names
	Secret     bool       // the client's key is a secret
	Public     bool       // a client or list entry says secret: false, which the canonical body leaves out
	BillingDay uint8      // of a client or account; 0 if it is not set
	Overrides  []Override // of a client or account, sorted by name

	Entries []*descriptor.Entry // of a domain
	Regions []Region            // of their list

	Listed      ListEntry     // of an entry of blocked or exempt
	ListedRoute route.Pattern // Listed.Route, parsed
}

// Body returns the canonical JSON. Do not change it.
func (e *Entity) Body() []byte { return customertable.WithAccount(e.Template, e.Account) }

// foreignProblems returns the problems that refuse a new entity, although a stored one may have them.
func (e *Entity) foreignProblems() []Problem {
	return each.Map(e.ForeignPatterns, func(p ForeignPattern) Problem { return p.Problem })
}

// entityDraft is an entity while it is being read.
type entityDraft struct {
	Entity
	at         document.Position
	path       string
	tierAt     document.Position
	rules      []*ruleDraft
	ignoreCase bool
}

// ReadBody reads the JSON body of an entity, and returns either the entity or its problems. It accepts a route_pattern
// in the syntax of another gateway, because stored rules may have one. With ignoreCase, the paths in the parsed
// patterns are in lowercase.
func ReadBody(name EntityName, body []byte, ignoreCase bool) (*Entity, []Problem) {
	r := &reader{file: Label(name), json: true}
	ed := &entityDraft{Entity: Entity{Name: name}, ignoreCase: ignoreCase}
	if v := r.parseBody(name, body); v != nil {
		r.readEntity(ed, v)
	}
	if !r.finish(ed) {
		return nil, r.problems
	}
	return &ed.Entity, nil
}

// CanonicalBody checks the body of a PUT request, and returns it in canonical form. Unlike [ReadBody], it refuses a
// route_pattern in the syntax of another gateway. The error is an *[Error].
func CanonicalBody(name EntityName, body []byte) (canonical []byte, err error) {
	e, problems := ReadBody(name, body, false)
	if len(problems) == 0 {
		problems = e.foreignProblems()
	}
	if len(problems) > 0 {
		return nil, NewError(problems)
	}
	return e.Body(), nil
}

// finish completes the draft's Entity, and reports whether the reader is still without problems.
func (r *reader) finish(ed *entityDraft) (ok bool) {
	if r.found > 0 {
		return false
	}
	if ed.ignoreCase {
		ed.lowerPatterns()
	}
	for _, d := range ed.rules {
		ed.Rules = append(ed.Rules, &d.Rule)
	}
	for _, p := range ed.ForeignPatterns {
		ed.Warnings = append(ed.Warnings, p.Warning())
	}
	r.warnings = nil
	ed.warnOfRules()
	ed.Warnings = append(ed.Warnings, r.warnings...)
	r.warnings = nil
	ed.Template = ed.render()
	r.checkBodySize(ed, ed.Body())
	return r.found == 0
}

func (ed *entityDraft) lowerPatterns() {
	ed.ListedRoute = ed.ListedRoute.ToLower()
	for _, d := range ed.rules {
		d.Pattern = d.Pattern.ToLower()
		for i := range d.Costs {
			d.Costs[i].Pattern = d.Costs[i].Pattern.ToLower()
		}
	}
}

// parseBody parses a body, after checking its size and the entity's name.
func (r *reader) parseBody(name EntityName, body []byte) *document.Value {
	switch problem := NameProblem(name); {
	case problem != "":
		r.report(document.Position{}, "", "the name of the %s %s", name.Kind, problem)
		return nil
	case len(body) > MaxBytes(name.Kind):
		r.report(document.Position{}, "", "is %d bytes long; at most %d are allowed", len(body), MaxBytes(name.Kind))
		return nil
	}
	return r.parseJSON(body, maxValuesOf(name.Kind))
}

// checkBodySize limits the size of a body, which is replicated as a whole.
func (r *reader) checkBodySize(ed *entityDraft, body []byte) {
	if len(body) > MaxBytes(ed.Name.Kind) {
		r.report(ed.at, ed.path, "is %d bytes long as JSON; at most %d are allowed", len(body), MaxBytes(ed.Name.Kind))
		return
	}
	if err := document.CheckJSONSize(body, maxValuesOf(ed.Name.Kind)); err != nil { // other nodes could not read it
		r.report(ed.at, ed.path, "is too large once its defaults are filled in: it %s", document.AsError(err).Text)
	}
}

func (r *reader) readEntity(ed *entityDraft, v *document.Value) {
	switch ed.Name.Kind {
	case ClientEntity:
		r.readClient(ed, v)
	case AccountEntity:
		r.readAccount(ed, v)
	case DomainEntity:
		r.readDomain(ed, v)
	case RegionsEntity:
		r.readRegions(ed, v)
	case BlockedEntity, ExemptEntity:
		r.readStoredListEntry(ed, v)
	default:
		r.readTier(ed, v)
	}
}

func (r *reader) readTier(ed *entityDraft, v *document.Value) {
	const example = `{"rules":[…]}`
	fields, ok := r.entries(v, "", example)
	if ok && len(fields) == 0 {
		r.report(v.At, "rules", "is missing; a tier is %s", example)
	}
	for _, f := range fields {
		if f.Key != "rules" {
			r.reportUnknown(f, "", "a tier has only the field rules")
			continue
		}
		items, _ := r.items(f.Value, f.Key, `[{"name":"global","algorithm":"token_bucket","limit":100,"window":"60s"}]`)
		r.readRules(ed, items, indexed(f.Key))
	}
}
