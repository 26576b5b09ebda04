package backup

import (
	"context"
	"fmt"
	"slices"
	"strings"
	"time"

	"github.com/ringlimit/ringlimit/internal/advice/consequence"
	"github.com/ringlimit/ringlimit/internal/node/merging"
	"github.com/ringlimit/ringlimit/internal/rules"
	"github.com/ringlimit/ringlimit/internal/timing"
)

// restoreRules writes the backup's rules and naming key, and returns when all members use them.
func (r *restore) restoreRules(ctx context.Context) error {
	naming, err := r.planNaming(ctx, r.upload.Naming)
	if err != nil {
		return err
	}
	write := r.Rules.By(r.options.Author, func() error { return r.writeRules(naming) })
	confirmation, err := r.Book.CommitRules(ctx.Done(), write)
	if err != nil || len(r.result.Changes) > 0 {
		r.CountRuleChange(err)
	}
	if err != nil {
		return err
	}
	if err := r.awaitMembers(ctx, confirmation.UnreachedNodes); err != nil {
		return err
	}
	return r.prolongReplacedKey(ctx, naming)
}

// planRules checks what the restore would do to the rules, and describes that in the result. It reports whether the
// backup's rules are to be written.
func (r *restore) planRules(naming merging.NamingChange) (writes bool, err error) {
	if !r.upload.PublicKeys {
		r.upload.Rules = r.Rules.WithStoredKeys(r.upload.Rules)
	}
	saved, now := r.upload.Rules, time.Now()
	r.result.Repeated = r.Rules.WasRestored(r.upload.ID)
	writes = r.options.ReplaceRules || !r.options.KeepRules && !r.result.Repeated
	if naming.ReplacesKey() {
		if err := r.checkHashedEntries(saved); err != nil {
			return false, err
		}
	}
	added, replaced := r.Rules.Differences(saved, now)
	if !writes {
		r.result.Skipped = slices.Concat(replaced, added)
		return false, nil
	}
	before := r.Rules.Store().Rules()
	after, err := r.Rules.CheckRestore(saved, now)
	if err != nil {
		return false, err
	}
	if err := r.Book.CheckRegion(after); err != nil {
		return false, err
	}
	report := consequence.Of(before, after, now)
	r.result.Effects, r.result.Warnings = report.Effects, report.Warnings
	r.result.Added, r.result.Replaced = added, replaced
	r.result.Banned = newBans(slices.Concat(added, replaced), before, after)
	return true, nil
}

// newBans returns the restored entries that ban somebody anew or for longer. Their order puts accounts and keys before
// IP addresses, of which a published list may have thousands.
func newBans(restored []rules.EntityName, before, after *rules.Set) []rules.EntityName {
	banned := slices.DeleteFunc(restored, func(name rules.EntityName) bool {
		if name.Kind != rules.BlockedEntity {
			return true
		}
		was, existed := before.Lists().Entry(name)
		is, _ := after.Lists().Entry(name)
		return existed && !is.Outlasts(was)
	})
	slices.SortFunc(banned, func(a, b rules.EntityName) int { return strings.Compare(a.Name, b.Name) })
	return banned
}

// writeRules runs within a commit, so that two restores of one backup cannot both count as the first.
func (r *restore) writeRules(naming merging.NamingChange) error {
	writes, err := r.planRules(naming)
	if err != nil {
		return err
	}
	r.result.Replaced = nil // nothing has been replaced yet
	r.result.Changes, err = r.Cluster.AdoptNaming(naming)
	if err != nil {
		return err
	}
	if writes {
		if err := r.writeEntities(); err != nil {
			return err
		}
	}
	// The id is recorded before the counters are sent. If sending them fails, the retry must not undo a reset or a
	// change of the rules that was made in between.
	return r.Rules.NoteRestored(r.upload.ID)
}

func (r *restore) writeEntities() error {
	// The rule file's secret entries may have new hashes now, so the plan can be out of date.
	added, replaced := r.Rules.Differences(r.upload.Rules, time.Now())
	made, err := r.Rules.RestoreWithSources(r.upload.Rules, r.upload.BanSources, time.Now())
	r.result.Changes = append(r.result.Changes, made...)
	if err == nil || len(made) > 0 {
		r.result.Added, r.result.Replaced = added, replaced
	}
	return err
}

// awaitMembers waits for the members that have not confirmed the rules yet. A commit waits only briefly, and a busy
// member needs longer than that to fetch and store a hundred thousand entries.
func (r *restore) awaitMembers(ctx context.Context, unreached []string) error {
	deadline := time.Now().Add(restorePatience)
	for len(unreached) > 0 {
		if time.Now().After(deadline) {
			return fmt.Errorf("no counters were restored, because the rules have not reached %s; try again", strings.Join(unreached, ", "))
		}
		if err := timing.Sleep(ctx, longestRestorePause); err != nil {
			return err
		}
		unreached = r.Rules.Confirm().UnreachedNodes
	}
	return nil
}
