package admin

import (
	"cmp"
	"errors"
	"iter"
	"log/slog"
	"net/http"
	"slices"
	"strings"
	"sync"
	"sync/atomic"

	"github.com/dustin/go-humanize/english"

	"github.com/ringlimit/ringlimit/front"
	"github.com/ringlimit/ringlimit/internal/node"
	"github.com/ringlimit/ringlimit/internal/node/rulebook"
	"github.com/ringlimit/ringlimit/internal/rules"
	"github.com/ringlimit/ringlimit/internal/rules/consequence"
	"github.com/ringlimit/ringlimit/internal/rules/hiding"
	"github.com/ringlimit/ringlimit/internal/rules/live"
	"github.com/ringlimit/ringlimit/limit"
)

// Editor reads and changes the rules of a node, for the admin API and the rule file. It logs
// each changed field: who changed it, and its old and new value.
type Editor struct {
	get   Node
	log   *slog.Logger
	audit *slog.Logger // for changes

	// turn holds a value until a change has been logged, so that the log has the changes in the right
	// order. It is a channel because a change waits for the network, and virtual time stops for a mutex.
	turn chan struct{}

	banOrder atomic.Pointer[banOrder] // the latest one, or nil
}

// lock waits for the turn, and reports false if abandoned is closed first.
func (e *Editor) lock(abandoned <-chan struct{}) bool {
	select {
	case e.turn <- struct{}{}:
		return true
	case <-abandoned:
		return false
	}
}

func (e *Editor) unlock() { <-e.turn }

// NewEditor makes an Editor. audit gets the changes, and log all else.
func NewEditor(node Node, log, audit *slog.Logger) *Editor {
	return &Editor{get: node, log: log, audit: audit, turn: make(chan struct{}, 1)}
}

// All implements Rules. It reads the tag first: if the rules change in between,
// clients only fetch them once more than needed.
func (e *Editor) All() (Document, error) {
	n, err := e.get()
	if err != nil {
		return Document{}, err
	}
	tag := n.RulesETag()
	return Document{ETag: tag, Body: n.LimitsJSON()}, nil
}

// Get implements Rules.
func (e *Editor) Get(of Entity) (Document, error) {
	n, err := e.get()
	if err != nil {
		return Document{}, err
	}
	if doc, ok := document(n, of); ok {
		return doc, nil
	}
	return Document{}, notFound(of)
}

func notFound(of Entity) error {
	problem := "there is no such " + string(of.Kind) + "; /v1/limits lists all rules"
	switch of.Kind {
	case Client:
		problem = "the client has no override; its tier's rules apply"
	case Account:
		problem = "the account has no entry; /v1/limits lists all entries"
	case Raise:
		problem = "there is no such raise; /v1/raises lists all raises"
	case Regions:
		problem = "the rules list no regions"
	case Blocked, Exempt:
		problem = "there is no such entry; /v1/" + string(of.Kind) + " lists all entries"
	}
	return front.NewProblem(http.StatusNotFound, string(of.Kind), problem)
}

// Change implements Rules.
func (e *Editor) Change(c Change) (Outcome, error) {
	n, err := e.get()
	if err != nil {
		return Outcome{}, err
	}
	findUsed := sync.OnceValue(func() consequence.UsedLimits { return usedLimits(n, c.Entity.Name) })
	if err := checkRaise(n, c, findUsed); err != nil {
		return Outcome{}, err
	}
	earlier := n.Rules()
	written, err := e.write(n, c)
	if err != nil {
		failed := Outcome{Confirmation: Confirmation(written.Confirmation)}
		if errors.Is(err, live.ErrNotFound) && isListed(n, c.Entity) {
			return failed, front.NewProblem(http.StatusNotFound, string(c.Entity.Kind), whyStillListed(n, c.Entity))
		}
		return failed, e.problemOf(n, Entity{Kind: c.Entity.Kind, Name: cmp.Or(written.Name, c.Entity.Name)}, err)
	}
	outcome := outcomeOf(n, earlier, c, written, findUsed)
	if !c.DryRun {
		consequence.LogWarnings(e.log, c.Author.String(), n.Rules().Hiding().LoggedTexts(outcome.Warnings))
	}
	return outcome, nil
}

// write makes and logs a change, or tries it.
func (e *Editor) write(n *node.Node, c Change) (written rulebook.Written, err error) {
	if !e.lock(c.Abandoned) {
		return written, live.ErrAbandoned
	}
	defer e.unlock()
	earlier := n.Rules()
	record := func(written rulebook.Written) { e.logWrite(earlier, n.Rules(), c.Write, written) }
	switch c.Method {
	case http.MethodPatch:
		return patch(n, c, record)
	case http.MethodDelete:
		written, err = remove(n, c.Entity, preconditionOf(c))
	default:
		written, err = put(n, c.Entity, c.Body, preconditionOf(c))
	}
	if err == nil && !c.DryRun {
		record(written)
	}
	return written, err
}

// StoredKey implements Rules. Until the node has started, it hides every key.
func (e *Editor) StoredKey(key string) string {
	n, err := e.get()
	if err != nil {
		return "(hidden)"
	}
	return n.Rules().LoggedKey(key)
}

// Confirm implements Rules.
func (e *Editor) Confirm() (Confirmation, error) {
	n, err := e.get()
	if err != nil {
		return Confirmation{}, err
	}
	return Confirmation(n.ConfirmRules()), nil
}

// onlyInRuleFile explains why a repeated deletion does nothing.
const onlyInRuleFile = "the entry is already deleted, and only the rule file's entry remains; " +
	"to lift that one, remove it from the file, or delete it with its ETag in If-Match"

// isListed reports whether an entity is an existing entry of blocked or exempt.
func isListed(n *node.Node, e Entity) bool {
	if !e.Kind.IsList() {
		return false
	}
	_, _, exists := n.ListEntry(rules.EntityName{Kind: rules.EntityKind(e.Kind), Name: e.Name})
	return exists
}

// Apply takes set for the rules that the node is configured with; nil: they cannot be read.
func (e *Editor) Apply(set *rules.Set, by string) error {
	n, err := e.get()
	if err != nil {
		return err
	}
	e.lock(nil)
	defer e.unlock()
	changes, err := n.ConfigureRules(set)
	rules.LogChanges(e.audit, by, n.Rules().ForLog(changes))
	if len(changes) > 0 && n.Rules().Empty() {
		message := "no rules are left: every request is allowed"
		if n.Rules().HasBlocks() {
			message += " unless it is blocked"
		}
		e.log.Warn(message, "by", by)
	}
	if err == nil && set != nil && len(changes) == 0 {
		e.log.Info("the rule file contains no changes", "by", by)
	}
	return err
}

func document(n *node.Node, of Entity) (Document, bool) {
	switch of.Kind {
	case Blocked, Exempt:
		return listDocument(n, of)
	case Raise:
		return raiseDocument(n, of.Name)
	case Regions:
		body, etag, ok := n.Regions()
		return Document{Body: body, ETag: etag}, ok
	case Domain:
		body, etag, ok := n.Domain(of.Name)
		return Document{Body: body, ETag: etag}, ok
	case Account:
		body, etag, ok := n.Account(of.Name)
		return Document{Body: body, ETag: etag}, ok
	case Client:
		body, etag, ok := n.Client(of.Name)
		return Document{Body: body, ETag: etag, Name: n.Rules().EntryOf(of.Name).Name}, ok
	}
	body, etag, ok := n.Limits(of.Name)
	return Document{Body: body, ETag: etag}, ok
}

func preconditionOf(c Change) live.Precondition {
	return live.Precondition{IfMatch: c.IfMatch, IfNoneMatch: c.IfNoneMatch, Abandoned: c.Abandoned, DryRun: c.DryRun, Author: c.Author.String()}
}

func put(n *node.Node, of Entity, body []byte, p live.Precondition) (rulebook.Written, error) {
	switch of.Kind {
	case Blocked, Exempt:
		return n.PutListEntry(nameOf(of), body, p)
	case Raise:
		return n.PutRaise(of.Name, body, p)
	case Regions:
		return n.PutRegions(body, p)
	case Domain:
		return n.PutDomain(of.Name, body, p)
	case Account:
		return n.PutAccount(of.Name, body, p)
	case Client:
		return n.PutClient(of.Name, body, p)
	}
	return n.PutLimits(of.Name, body, p)
}

func remove(n *node.Node, of Entity, p live.Precondition) (rulebook.Written, error) {
	switch of.Kind {
	case Blocked, Exempt:
		return n.DeleteListEntry(nameOf(of), p)
	case Raise:
		return n.DeleteRaise(of.Name, p)
	case Regions:
		return n.DeleteRegions(p)
	case Domain:
		return n.DeleteDomain(of.Name, p)
	case Account:
		return n.DeleteAccount(of.Name, p)
	case Client:
		return n.DeleteClient(of.Name, p)
	}
	return n.DeleteLimits(of.Name, p)
}

// problemOf returns the response of the admin API to a change that failed.
func (e *Editor) problemOf(n *node.Node, of Entity, err error) error {
	bad, isBad := errors.AsType[*rules.Error](err)
	_, isInput := errors.AsType[*limit.InputError](err)
	_, isProblem := errors.AsType[*front.Problem](err)
	switch {
	case isInput, isProblem:
		return err
	case errors.Is(err, live.ErrInUse): // first, because this error also is a *rules.Error
		return inUse(n.Rules(), of.Name)
	case isBad:
		return badRules(bad)
	case errors.Is(err, live.ErrPrecondition):
		return front.NewProblem(http.StatusPreconditionFailed, "", err.Error())
	case errors.Is(err, live.ErrNotFound):
		return notFound(of)
	case errors.Is(err, live.ErrFull):
		return front.NewProblem(http.StatusInsufficientStorage, "", err.Error())
	case errors.Is(err, live.ErrAbandoned):
		e.log.Warn("a rule change was not made, because its caller had closed the connection", "kind", string(of.Kind))
		return front.NewProblem(http.StatusRequestTimeout, "", "the change was not made, because the connection was closed")
	case errors.Is(err, live.ErrNoRules):
		return front.NewProblem(http.StatusServiceUnavailable, "", "this node has not received the cluster's rules yet; try another node")
	case errors.Is(err, node.ErrLeft):
		return front.NewProblem(http.StatusServiceUnavailable, "", "the node is leaving its cluster; try another node")
	}
	e.log.Error("a rule change could not be saved, so it was not applied", "entity", of.ForLog(n.Rules().LoggedKey), "error", err)
	return front.NewProblem(http.StatusInternalServerError, "", "the change could not be saved to disk, so it was not applied; see the node's log")
}

func badRules(bad *rules.Error) error {
	first := bad.Problems[0]
	r := &Refusal{Problem: front.NewProblem(http.StatusBadRequest, first.Field, FieldLine(first.Field, first.Text))}
	for _, p := range bad.Problems {
		r.Errors = append(r.Errors, FieldError{Field: p.Field, Detail: p.Text, Line: p.Line, Column: p.Column})
	}
	return r
}

// FieldLine says what is wrong with a field, or with a whole body.
func FieldLine(field, text string) string {
	if field == "" {
		return text
	}
	return field + ": " + text
}

// maxNamed is how many clients an error lists at most.
const maxNamed = 100

// inUse returns an error with some of the clients and accounts that have the tier.
func inUse(set *rules.Set, tier string) error {
	var members []string
	if n := set.Clients(tier); n > 0 || set.Accounts(tier) == 0 {
		members = append(members, english.Plural(n, "client", ""))
	}
	if n := set.Accounts(tier); n > 0 {
		members = append(members, english.Plural(n, "account", ""))
	}
	problem := front.NewProblem(http.StatusConflict, "tier", strings.Join(members, " and ")+" in this tier; move them to another tier first")
	return &Refusal{Problem: problem, Clients: someOf(set.ClientsOf(tier)), Accounts: someOf(set.AccountsOf(tier))}
}

// someOf returns up to maxNamed of the names, sorted.
func someOf(names iter.Seq[string]) (some []string) {
	for name := range names {
		if len(some) == maxNamed {
			break
		}
		some = append(some, name)
	}
	slices.Sort(some)
	return some
}

// logWrite logs the changes of a PUT or DELETE.
func (e *Editor) logWrite(earlier, set *rules.Set, w Write, written rulebook.Written) {
	by := w.Author.String()
	name := rules.EntityName{Kind: rules.EntityKind(w.Entity.Kind), Name: written.Name}
	changes := changesOf(earlier, set, name, written)
	if len(changes) == 0 {
		logged, _ := hiding.Entity(name, nil, set.Hiding().Logged)
		e.audit.Info("rules written without changes", "by", by, "entity", logged.String(), "etag", written.ETag)
	}
	rules.LogChanges(e.audit, by, set.ForLog(changes))
}

// changesOf compares only the changed entity, because there may be a hundred thousand. If this
// version cannot read the old body, the result has both bodies. earlier and set are the rules before and after the write.
func changesOf(earlier, set *rules.Set, name rules.EntityName, written rulebook.Written) []rules.Change {
	if name.Kind == rules.RaiseEntity {
		return []rules.Change{{Entity: name, From: string(written.Was), To: string(written.Is)}}
	}
	if name.Kind != rules.TierEntity { // a large tier is slow to compile again
		set = new(rules.Set)
		earlier = set
	}
	was, is := withBody(earlier, name, written.Was), withBody(set, name, written.Is)
	if _, readable := was.Entity(name); !readable && written.Was != nil {
		return []rules.Change{{Entity: name, From: string(written.Was), To: string(written.Is)}}
	}
	return rules.DiffOf(name, was, is)
}

// withBody returns set with another body for one entity, or without the entity if body is nil.
func withBody(set *rules.Set, name rules.EntityName, body []byte) *rules.Set {
	changed, _ := set.WithLenient(map[rules.EntityName][]byte{name: body}) // lenient, because the Set may lack its tier
	return changed
}
