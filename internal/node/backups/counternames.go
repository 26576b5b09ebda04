package backups

import (
	"context"
	"time"

	"github.com/ringlimit/ringlimit/internal/backup"
	"github.com/ringlimit/ringlimit/internal/base/countername"
	"github.com/ringlimit/ringlimit/membership/level"
	"github.com/ringlimit/ringlimit/owner"
	"github.com/ringlimit/ringlimit/owner/listing"
)

// A conversion of the counters' names is a backup of the outdated counters and its restore, without the file.

// CopyOutdated merges every counter of the cluster that has an outdated name into the counter with its new name. When it
// returns, the copies are replicated. All members must count under both names. The outdated counter has then had every
// refund that the new one has had, so none is taken out of the copy.
func (b *Backups) CopyOutdated(ctx context.Context) error {
	return b.Counters.ListHeld(ctx, func(page *listing.Page) error {
		return counterSender{backups: b}.deliverBatch(ctx, b.renamed(page.Entries, b.Settings.LegacySpelling))
	})
}

// CopyToNewNames is like CopyOutdated for the given counters, which nobody counts under any more. As with a repeated
// restore, the copies undo no later reset.
func (b *Backups) CopyToNewNames(ctx context.Context, entries []owner.Entry, spelling countername.Spelling) error {
	return counterSender{backups: b, repeated: true}.deliverBatch(ctx, b.renamed(entries, spelling))
}

// renamed returns the outdated counters under their new names. The entries were exported just now.
func (b *Backups) renamed(entries []owner.Entry, spelling countername.Spelling) backup.Block {
	block := backup.Block{At: time.Now()}
	now := b.Host.Now()
	for _, e := range entries {
		if isUnused(e) || !b.Book.Rules().IsOutdated(e.Name) {
			continue
		}
		if e.Held > 0 { // the new counter has lent units of its own
			state, _ := e.Rule.Refund(e.Rule.Receive(e.State, now), now, e.Held)
			total := e.Total(now, now)
			e.State = e.Rule.Ship(state, now)
			total.AddTo(&e.State)
		}
		e.Name = b.newName(&e, spelling)
		block.Entries = append(block.Entries, e)
	}
	return block
}

// newName returns the current name of an outdated counter. The key gets the given spelling, unless the rules say
// that it is no credential.
func (b *Backups) newName(e *owner.Entry, spelling countername.Spelling) []byte {
	spell := func(name []byte) []byte {
		if b.Settings.IsPublic(countername.Key(name)) {
			return countername.Spell(name, countername.Readable)
		}
		return countername.Spell(name, spelling)
	}
	if countername.IsLegacyAlias(e.Name) {
		spelling = countername.Hidden // its prefix says that the key is a credential
		return countername.ConvertAlias(e.Name, spell)
	}
	return spell(b.Book.Rules().CurrentName(e.Name, &e.Rule.Spec))
}

// convertNames gives the outdated counters their new names, once the cluster has been converted.
func (b *Backups) convertNames(entries []owner.Entry, spelling countername.Spelling) {
	if b.Host.CounterPhase() != countername.Converted {
		return
	}
	for i := range entries {
		if e := &entries[i]; b.Book.Rules().IsOutdated(e.Name) {
			e.Name = b.newName(e, spelling)
		}
	}
}

// checkCounterNames refuses a backup with converted names while a member does not count under them.
func (b *Backups) checkCounterNames(upload *backup.Upload) error {
	for _, m := range b.Roster.Others() {
		if level.Has(m.Level, level.HiddenKeys) {
			continue
		}
		return upload.ReadCounters(func(block backup.Block) error {
			for i := range block.Entries {
				if countername.IsConverted(block.Entries[i].Name) {
					return conflict("the backup has counters that node %s cannot use, because it runs a version before %s; upgrade that node first",
						m.Name(), level.Release(level.HiddenKeys))
				}
			}
			return nil
		})
	}
	return nil
}
