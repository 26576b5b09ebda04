package rulebook

import (
	"encoding/json"

	"github.com/ringlimit/ringlimit/internal/bans/lists"
	"github.com/ringlimit/ringlimit/internal/rules"
	"github.com/ringlimit/ringlimit/internal/rules/schema"
	"github.com/ringlimit/ringlimit/internal/rulestore/live"
)

// ListEntry is [Book.Entity] for an entry of blocked or exempt, in the form that lookups take.
func (b *Book) ListEntry(name rules.EntityName) (body []byte, etag string, ok bool) {
	doc, ok := b.Entity(name)
	return doc.Body, doc.ETag, ok
}

// Bans returns the active bans of an entry of blocked: the one that was made by hand, one for each published list that
// has the entry, and that of the configured rules. [rules.ListEntry] describes the names.
func (b *Book) Bans(name rules.EntityName) []lists.Ban {
	stored, err := b.Rules().Lists().Find(name)
	if err != nil {
		return nil
	}
	return b.cfg.Rules.Bans(stored, b.now())
}

// BlockedFor returns the entries of blocked that a command has banned for a reason.
func (b *Book) BlockedFor(reason string) []json.RawMessage {
	return b.cfg.Rules.Store().BlockedFor(reason)
}

// PutListEntry adds or replaces an entry of blocked or exempt. The body is {} or has the fields until, reason and
// secret. [rules.ListEntry] describes the names.
func (b *Book) PutListEntry(name rules.EntityName, body []byte, p live.Precondition) (Written, error) {
	entry, err := b.Rules().Lists().Place(name, body)
	if err == nil && entry.Expired(b.now()) { // it would silently end an active entry
		err = schema.Refusal(string(name.Kind), "until", "is in the past; give a later time, or delete the entry")
	}
	if err != nil {
		if !p.DryRun {
			b.cfg.Metrics.RuleChange(err)
		}
		return Written{}, err
	}
	return b.write(p, func() (Written, error) {
		entry, err := b.Rules().Lists().Place(name, body) // again, because the cluster may have hidden its keys since
		if err != nil {
			return Written{}, err
		}
		stored, canonical := entry.Entity(name.Kind)
		return b.putHere(stored, canonical, b.ignoringEnded(stored, p))
	})
}

// ignoringEnded lets If-None-Match: * hold for an entry that has ended but is not deleted yet. Lookups do not show such
// an entry, so the caller cannot know its tag.
func (b *Book) ignoringEnded(name rules.EntityName, p live.Precondition) live.Precondition {
	if p.IfNoneMatch != "*" || p.IfMatch != "" {
		return p
	}
	_, etag, _ := b.cfg.Rules.Entity(name) // first, so that a later change fails the condition
	if entry, exists := b.cfg.Rules.Shared().Lists().Entry(name); exists && entry.Expired(b.now()) && etag != "" {
		p.IfMatch, p.IfNoneMatch = etag, ""
	}
	return p
}

// DeleteListEntry deletes an entry of blocked or exempt; see [Book.PutListEntry]. If both PutListEntry and the
// configured rules have written the entry, the configured one remains, and the result has it in Is. A repeated
// call then returns [live.ErrNotFound], unless p.IfMatch has the entity tag of the configured entry. The bans of published
// lists always remain; see [Book.ChangeBlocks].
func (b *Book) DeleteListEntry(name rules.EntityName, p live.Precondition) (Written, error) {
	if _, err := b.Rules().Lists().Find(name); err != nil {
		return Written{}, err
	}
	return b.write(p, func() (Written, error) {
		stored, _ := b.Rules().Lists().Find(name) // the name is valid
		plain, _ := new(rules.Set).Lists().Find(name)
		return b.deleteHere(b.cfg.Rules.Store().EntryToDelete(plain, stored, p), p)
	})
}

// ChangedBlocks is the result of [Book.ChangeBlocks].
type ChangedBlocks struct {
	Counts lists.BlockCounts
	Reason string

	DryRun   bool
	Examples lists.BlockExamples
	Lockouts []lists.Lockout

	live.Confirmation
}

// ChangeBlocks blocks or unblocks many addresses and networks, all or none. The body is the JSON form of a
// [rules.BlockChange]. It never lifts an entry of the configured rules. The channel may be nil; see
// [live.Precondition].Abandoned.
func (b *Book) ChangeBlocks(author string, body []byte, abandoned <-chan struct{}) (changed ChangedBlocks, err error) {
	now := b.now()
	change, err := schema.ReadBlockChange(body, now)
	if err != nil {
		b.cfg.Metrics.RuleChange(err)
		return changed, err
	}
	changed.Reason = change.Reason
	changed.DryRun = change.DryRun
	changed.Lockouts = lists.Lockouts(change.Add, b.Rules().Lists().All(rules.ExemptEntity), now)
	if change.DryRun {
		changed.Counts, changed.Examples, err = b.cfg.Rules.PreviewBlocks(change, now)
		return changed, err
	}
	changed.Confirmation, err = b.CommitRules(abandoned, b.cfg.Rules.By(author, func() (err error) {
		changed.Counts, err = b.cfg.Rules.ChangeBlocks(change, now)
		return err
	}))
	b.cfg.Metrics.RuleChange(err)
	return changed, err
}
