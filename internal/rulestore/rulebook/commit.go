package rulebook

import (
	"github.com/ringlimit/ringlimit/forward"
	"github.com/ringlimit/ringlimit/internal/rules"
	"github.com/ringlimit/ringlimit/internal/rulestore/live"
)

// Written is one write of a tier or client.
type Written struct {
	Was, Is []byte // the bodies before and after it, in canonical JSON; nil: not there
	ETag    string // of Is; empty after a deletion
	Name    string // under which it is kept: for a client whose key is a secret, a hash of that

	live.Confirmation
}

// ConfirmRules waits until the other members have stored the rules of this node.
func (b *Book) ConfirmRules() live.Confirmation { return b.cfg.Rules.Confirm() }

// CommitRules makes a change on this node, and waits for the other members.
func (b *Book) CommitRules(abandoned <-chan struct{}, change func() error) (live.Confirmation, error) {
	c, err := b.cfg.Rules.Commit(abandoned, b.unlessStopped(change))
	b.warnUnlessStored(c)
	return c, err
}

// unlessStopped returns a change that fails if the node has stopped.
func (b *Book) unlessStopped(change func() error) func() error {
	return func() error {
		if b.cfg.Life.State().Stopped() {
			return forward.ErrLeft
		}
		return change()
	}
}

func (b *Book) warnUnlessStored(c live.Confirmation) {
	switch {
	case c.Unconfirmed:
		b.cfg.Logger.Warn("no other node has stored a rule change; it may be lost if this node fails", "unreached_nodes", c.UnreachedNodes)
	case len(c.UnreachedNodes) > 0:
		b.cfg.Logger.Warn("some members have not stored a rule change yet", "unreached_nodes", c.UnreachedNodes)
	}
}

// write commits the change of one entity. A dry run asks the other members only if it has a condition, so that
// previews do not hold up real changes.
func (b *Book) write(p live.Precondition, change func() (Written, error)) (w Written, err error) {
	if p.DryRun && p.IfMatch == "" && p.IfNoneMatch == "" {
		return change()
	}
	write := b.cfg.Rules.By(p.Author, func() (err error) {
		w, err = change()
		return err
	})
	c, err := b.cfg.Rules.Commit(p.Abandoned, b.unlessStopped(write))
	w.Confirmation = c
	if !p.DryRun {
		b.warnUnlessStored(c)
		b.cfg.Metrics.RuleChange(err)
	}
	return w, err
}

func (b *Book) put(name rules.EntityName, body []byte, p live.Precondition) (Written, error) {
	return b.write(p, func() (Written, error) { return b.putHere(name, body, p) })
}

func (b *Book) putHere(name rules.EntityName, body []byte, p live.Precondition) (Written, error) {
	was, is, err := b.cfg.Rules.Put(name, body, p)
	if err != nil {
		return Written{Name: name.Name}, err
	}
	return Written{Was: was.Body, Is: is.Body, ETag: is.ETag(), Name: name.Name}, nil
}

func (b *Book) deleteHere(name rules.EntityName, p live.Precondition) (Written, error) {
	was, is, err := b.cfg.Rules.Delete(name, p)
	return Written{Was: was.Body, Is: is.Body, Name: name.Name}, err
}
