package admin

import (
	"bytes"
	"cmp"
	"errors"
	"fmt"
	"net/http"
	"time"

	"github.com/ringlimit/ringlimit/front"
	"github.com/ringlimit/ringlimit/internal/node"
	"github.com/ringlimit/ringlimit/internal/rules"
	"github.com/ringlimit/ringlimit/internal/rulestore/entrypatch"
	"github.com/ringlimit/ringlimit/internal/rulestore/live"
	"github.com/ringlimit/ringlimit/internal/rulestore/rulebook"
)

// maxPatchAttempts is how often a patch starts again because the entry has changed.
const maxPatchAttempts = 16

// patching applies one patch to a client or account.
//
// It reads the entry, and writes the patched entry on the condition that nobody has changed it. That is not enough in
// a cluster, because two nodes can check their conditions at the same moment, and only one of the writes survives. So
// after each write it starts again, until it finds that the cluster's entry already has the patch. By then all members
// have stored the write, so every competing write has either been seen or will fail its own condition.
type patching struct {
	node   *node.Node
	change Change
	patch  entrypatch.Patch
	now    time.Time
}

// patch applies a PATCH, and returns the last write. It passes each write to record.
func patch(n *node.Node, c Change, record func(rulebook.Written)) (rulebook.Written, error) {
	parsed, err := entrypatch.Parse(c.Body)
	if err != nil {
		return rulebook.Written{}, err
	}
	p := patching{node: n, change: c, patch: parsed, now: time.Now()}
	var last *rulebook.Written
	for range maxPatchAttempts {
		written, err := p.attempt()
		switch {
		case errors.Is(err, errEntryChanged):
			continue
		case errors.Is(err, live.ErrAbandoned) && last != nil: // the change has been made, but not verified
			return *last, nil
		case err != nil, c.DryRun:
			return written, err
		case bytes.Equal(written.Was, written.Is):
			return *cmp.Or(last, &written), nil
		}
		record(written)
		if p.isConditional() { // the caller's condition would not hold a second time
			return written, nil
		}
		last = &written
		p.change.Entity.Name = written.Name // a new entry may be stored under a hash
		p.patch = p.patch.WithoutSecret()
	}
	return rulebook.Written{}, front.NewProblem(http.StatusConflict, "", "others keep changing the entry, so the change may not have been made; try again")
}

// errEntryChanged means that the cluster's entry is not the one that was read.
var errEntryChanged = errors.New("the entry has changed")

func (p *patching) isConditional() bool { return p.change.IfMatch != "" || p.change.IfNoneMatch != "" }

// attempt reads and patches the entry once. It writes the entry only if the patch changes it.
func (p *patching) attempt() (rulebook.Written, error) {
	entity, err := p.target()
	if err != nil {
		return rulebook.Written{}, err
	}
	current, _ := p.node.Entity(entity)
	body, err := p.patch.Apply(current.Body, p.now)
	if err == nil && p.isConditional() {
		_, err = p.check(entity, p.change.Precondition)
	}
	if err != nil {
		return rulebook.Written{}, err
	}
	written, err := p.replace(entity, current, body)
	if errors.Is(err, live.ErrPrecondition) || errors.Is(err, live.ErrNotFound) {
		err = errEntryChanged
	}
	return written, err
}

// replace stores body, or deletes the entry if body is nil, provided that the cluster still has the current entry.
func (p *patching) replace(entity rules.EntityName, current rulebook.Document, body []byte) (rulebook.Written, error) {
	condition := live.Precondition{IfMatch: current.ETag, Abandoned: p.change.Abandoned, DryRun: p.change.DryRun, Author: p.change.Author}
	if current.Body == nil {
		condition.IfMatch, condition.IfNoneMatch = "", "*"
	}
	switch {
	case isSameEntry(entity, current.Body, body):
		confirmed, err := p.check(entity, condition)
		confirmed.Was, confirmed.Is, confirmed.ETag = current.Body, current.Body, current.ETag
		return confirmed, err
	case body == nil:
		return p.node.DeleteEntity(entity, condition)
	}
	return p.node.PutEntity(entity, body, condition)
}

func isSameEntry(entity rules.EntityName, canonical, body []byte) bool {
	if canonical == nil || body == nil {
		return canonical == nil && body == nil
	}
	parse := rules.ParseClientBody
	if entity.Kind == rules.AccountEntity {
		parse = rules.ParseAccountBody
	}
	parsed, _ := parse(entity.Name, body) // the write will report an error
	return bytes.Equal(parsed, canonical)
}

// check returns ErrPrecondition unless a condition holds for the cluster's entry. It asks by a dry run, because that
// first fetches the members' rules. The body of the dry run does not matter, and neither does its refusal.
func (p *patching) check(entity rules.EntityName, condition live.Precondition) (rulebook.Written, error) {
	condition.DryRun = true
	tried, err := p.node.PutEntity(entity, []byte(`{"billing_day":1}`), condition)
	if _, refused := errors.AsType[*rules.Error](err); refused || errors.Is(err, live.ErrFull) {
		err = nil
	}
	return rulebook.Written{Name: tried.Name, Confirmation: tried.Confirmation}, err
}

// target returns the entry to patch. A new entry must not hide another one, because the client would lose its tier.
func (p *patching) target() (rules.EntityName, error) {
	entity := p.change.Entity
	if _, exists := p.node.Entity(entity); exists || entity.Kind != rules.ClientEntity {
		return entity, nil
	}
	hidden, same := p.node.Rules().HiddenEntry(entity.Name)
	if hidden != "" && !same {
		detail := fmt.Sprintf("the client gets its rules from the entry of the network %s, which a new entry would hide; "+
			"change that entry, or write a whole entry for the client", hidden)
		return entity, front.NewProblem(http.StatusConflict, "client", detail)
	}
	entity.Name = cmp.Or(hidden, entity.Name)
	return entity, nil
}
