package admin

import (
	"cmp"
	"errors"
	"log/slog"
	"net/http"
	"sync"

	"github.com/ringlimit/ringlimit/front"
	"github.com/ringlimit/ringlimit/internal/advice/consequence"
	"github.com/ringlimit/ringlimit/internal/advice/diff"
	"github.com/ringlimit/ringlimit/internal/customer/hiding"
	"github.com/ringlimit/ringlimit/internal/node"
	"github.com/ringlimit/ringlimit/internal/rules"
	"github.com/ringlimit/ringlimit/internal/rulestore/live"
	"github.com/ringlimit/ringlimit/internal/rulestore/rulebook"
)

// Node returns the node, or the response to a request that comes before there is one.
type Node func() (*node.Node, error)

// Editor changes the rules of a node, for the admin API and the rule file. It logs
// each changed field: who changed it, and its old and new value.
type Editor struct {
	node  Node
	log   *slog.Logger
	audit *slog.Logger // for changes

	// turn holds a value until a change has been logged, so that the log has the changes in the right
	// order. It is a channel because a change waits for the network, and virtual time stops for a mutex.
	turn chan struct{}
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
	return &Editor{node: node, log: log, audit: audit, turn: make(chan struct{}, 1)}
}

// change makes or tries a change. If it deletes what does not exist, the result has a Confirmation beside the error.
func (e *Editor) change(n *node.Node, c Change) (Outcome, error) {
	findUsed := sync.OnceValue(func() consequence.UsedLimits { return usedLimits(n, c.Entity.Name) })
	if err := checkRaise(n, c, findUsed); err != nil {
		return Outcome{}, err
	}
	earlier := n.Rules()
	written, err := e.write(n, c)
	if err != nil {
		failed := Outcome{Confirmation: Confirmation(written.Confirmation)}
		if _, exists := n.Entity(c.Entity); exists && c.Entity.Kind.IsList() && errors.Is(err, live.ErrNotFound) {
			return failed, front.NewProblem(http.StatusNotFound, string(c.Entity.Kind), whyStillListed(n, c.Entity))
		}
		return failed, e.problemOf(n, rules.EntityName{Kind: c.Entity.Kind, Name: cmp.Or(written.Name, c.Entity.Name)}, err)
	}
	outcome := outcomeOf(n, earlier, c, written, findUsed)
	if !c.DryRun {
		consequence.LogWarnings(e.log, c.Author, n.Rules().Keys().Hiding.LoggedTexts(outcome.Warnings))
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
	record := func(written rulebook.Written) { e.logWrite(earlier, n.Rules(), c, written) }
	switch c.Method {
	case http.MethodPatch:
		return patch(n, c, record)
	case http.MethodDelete:
		written, err = n.DeleteEntity(c.Entity, c.Precondition)
	default:
		written, err = n.PutEntity(c.Entity, c.Body, c.Precondition)
	}
	if err == nil && !c.DryRun {
		record(written)
	}
	return written, err
}

// Apply takes set for the rules that the node is configured with; nil: they cannot be read.
func (e *Editor) Apply(set *rules.Set, by string) error {
	n, err := e.node()
	if err != nil {
		return err
	}
	e.lock(nil)
	defer e.unlock()
	changes, err := n.ConfigureRules(set)
	diff.LogChanges(e.audit, by, diff.ForLog(n.Rules().Keys(), changes))
	if len(changes) > 0 && n.Rules().Empty() {
		message := "no rules are left: every request is allowed"
		if n.Rules().Lists().HasBans() {
			message += " unless it is blocked"
		}
		e.log.Warn(message, "by", by)
	}
	if err == nil && set != nil && len(changes) == 0 {
		e.log.Info("the rule file contains no changes", "by", by)
	}
	return err
}

// logWrite logs the changes of a PUT or DELETE.
func (e *Editor) logWrite(earlier, set *rules.Set, c Change, written rulebook.Written) {
	name := rules.EntityName{Kind: c.Entity.Kind, Name: written.Name}
	changes := changesOf(earlier, set, name, written)
	if len(changes) == 0 {
		logged, _ := hiding.Entity(name, nil, set.Keys().Hiding.Logged)
		e.audit.Info("rules written without changes", "by", c.Author, "entity", logged.String(), "etag", written.ETag)
	}
	diff.LogChanges(e.audit, c.Author, diff.ForLog(set.Keys(), changes))
}

// changesOf compares only the changed entity, because there may be a hundred thousand. If this
// version cannot read the old body, the result has both bodies. earlier and set are the rules before and after the write.
func changesOf(earlier, set *rules.Set, name rules.EntityName, written rulebook.Written) []diff.Change {
	if name.Kind == rules.RaiseEntity {
		return []diff.Change{{Entity: name, From: string(written.Was), To: string(written.Is)}}
	}
	if name.Kind != rules.TierEntity { // a large tier is slow to compile again
		set = new(rules.Set)
		earlier = set
	}
	was, is := withBody(earlier, name, written.Was), withBody(set, name, written.Is)
	if _, readable := was.Entity(name); !readable && written.Was != nil {
		return []diff.Change{{Entity: name, From: string(written.Was), To: string(written.Is)}}
	}
	return diff.Entity(name, was, is)
}

// withBody returns set with another body for one entity, or without the entity if body is nil.
func withBody(set *rules.Set, name rules.EntityName, body []byte) *rules.Set {
	changed, _ := set.WithLenient(map[rules.EntityName][]byte{name: body}) // lenient, because the Set may lack its tier
	return changed
}
