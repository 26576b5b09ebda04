package live

import (
	"bytes"
	"slices"
	"time"

	"github.com/ringlimit/ringlimit/internal/bans/lists"
	"github.com/ringlimit/ringlimit/internal/rules"
	"github.com/ringlimit/ringlimit/internal/rules/schema"
)

// maxExamples is how many addresses a preview names for each of its counts.
const maxExamples = 10

// ChangeBlocks is the store's, or ErrNoRules.
func (r *Rules) ChangeBlocks(c rules.BlockChange, now time.Time) (lists.BlockCounts, error) {
	if r.provisional.Load() != nil {
		return lists.BlockCounts{}, ErrNoRules
	}
	return r.store.ChangeBlocks(c, now)
}

// PreviewBlocks makes all the checks of [Rules.ChangeBlocks] and says what it would do, but changes nothing.
func (r *Rules) PreviewBlocks(c rules.BlockChange, now time.Time) (lists.BlockCounts, lists.BlockExamples, error) {
	if r.provisional.Load() != nil {
		return lists.BlockCounts{}, lists.BlockExamples{}, ErrNoRules
	}
	s := r.store
	s.mu.Lock()
	defer s.mu.Unlock()
	b, err := s.newBlockBatch(c, now)
	if err == nil {
		_, _, err = s.prepareWrite(b.changes)
	}
	if err != nil {
		return lists.BlockCounts{}, lists.BlockExamples{}, err
	}
	return b.counts, b.examples, nil
}

// ChangeBlocks makes a change from [schema.ReadBlockChange] as one write. It changes only what commands have
// written, and never lifts an entry of the rule file. After an error, nothing has changed.
func (s *Store) ChangeBlocks(c rules.BlockChange, now time.Time) (lists.BlockCounts, error) {
	s.mu.Lock()
	defer s.mu.Unlock()
	b, err := s.newBlockBatch(c, now)
	if err == nil && len(b.changes) > 0 {
		err = s.write(b.changes)
	}
	if err != nil {
		return lists.BlockCounts{}, err
	}
	return b.counts, nil
}

// blockBatch collects the writes of one [rules.BlockChange].
type blockBatch struct {
	store    *Store
	change   rules.BlockChange
	now      time.Time
	isLarge  bool // the store will be too large for a record of each command; see maxRecordedEntries
	changes  map[rules.EntityName][]byte
	counts   lists.BlockCounts
	examples lists.BlockExamples
}

// newBlockBatch returns the writes of a change. s.mu is held.
func (s *Store) newBlockBatch(c rules.BlockChange, now time.Time) (*blockBatch, error) {
	b := &blockBatch{store: s, change: c, now: now, changes: map[rules.EntityName][]byte{}}
	b.isLarge = s.entries.Len()+len(c.Add) >= maxRecordedEntries
	for _, ip := range c.Add {
		b.add(ip)
	}
	removed := slices.Clone(c.Remove)
	if c.Replace {
		removed = append(removed, s.addressesBlockedFor(c.Reason)...)
	}
	slices.Sort(removed)
	for _, ip := range slices.Compact(removed) {
		if _, isAdded := slices.BinarySearch(c.Add, ip); isAdded {
			continue
		}
		if err := b.remove(ip); err != nil {
			return nil, err
		}
	}
	b.updateListRecord()
	return b, nil
}

// endsReason reports whether the change lifts all bans that have its reason, as "ringlimit unban --reason" does.
func (b *blockBatch) endsReason() bool { return b.change.Replace && len(b.change.Add) == 0 }

// owns reports whether a ban is one that the change may replace or end.
func (b *blockBatch) owns(ban commandBan) bool {
	return ban.Reason == b.change.Reason && (!ban.Manual || b.endsReason())
}

func blockOf(ip string) rules.EntityName {
	return rules.EntityName{Kind: rules.BlockedEntity, Name: rules.ListEntry{IP: ip}.Name()}
}

// add gives an address the ban of the change, beside those of other sources.
func (b *blockBatch) add(ip string) {
	src := b.store.sourcesOf(blockOf(ip))
	bans := src.activeBans(b.now)
	ban := commandBan{Reason: b.change.Reason, Until: b.change.Until}
	if i := slices.IndexFunc(bans, b.owns); i >= 0 {
		mayBeManual := ban.Reason == "" // so it must not get shorter
		if bans[i].Until.Equal(ban.Until) || mayBeManual && bans[i].outlasts(ban) {
			b.counts.Unchanged++
			return
		}
	}
	wasBlocked := len(bans) > 0
	next := src.withBans(ip, append(slices.DeleteFunc(bans, b.owns), ban))
	switch {
	case !wasBlocked:
		b.counts.Added++
		b.examples.Added = withExample(b.examples.Added, ip)
	case bytes.Equal(next.command, src.command):
		b.counts.Unchanged++
	default:
		b.counts.Updated++
	}
	b.set(blockOf(ip), next)
}

// remove ends the ban that the change owns. A change without a reason also ends the only ban of an address.
func (b *blockBatch) remove(ip string) error {
	name := blockOf(ip)
	src := b.store.sourcesOf(name)
	bans := src.activeBans(b.now)
	switch {
	case slices.ContainsFunc(bans, b.owns):
		bans = slices.DeleteFunc(bans, b.owns)
	case b.change.Reason != "" || len(bans) == 0:
		return nil
	case len(bans) > 1:
		return schema.Refusal(string(name.Kind), "reason", "is needed, because %s has several bans, such as %q and %q; say which one to end", ip, bans[0].Reason, bans[1].Reason)
	default:
		bans = nil
	}
	fileEntry, inFile := b.store.fileEntry(name, src)
	if len(bans) > 0 || inFile && !fileEntry.Expired(b.now) {
		b.counts.StillBlocked++
		b.examples.StillBlocked = withExample(b.examples.StillBlocked, ip)
	}
	if len(bans) == 0 {
		b.counts.Removed++
		b.examples.Removed = withExample(b.examples.Removed, ip)
	}
	b.set(name, src.withBans(ip, bans))
	return nil
}

func withExample(examples []string, ip string) []string {
	if len(examples) == maxExamples {
		return examples
	}
	return append(examples, ip)
}

func (b *blockBatch) set(name rules.EntityName, src listSources) {
	if b.isLarge && !b.store.needsRecord(name, src) {
		b.changes[name] = src.body()
		return
	}
	b.store.addCommand(b.changes, name, src)
}

// updateListRecord notes whether the reason of the change is the name of a published list.
func (b *blockBatch) updateListRecord() {
	record := listRecordOf(b.change.Reason)
	exists := b.store.entries.Get(record).Body != nil
	switch {
	case b.change.Reason != "" && len(b.change.Add) > 0 && !exists:
		b.changes[record] = asJSON(true)
	case b.endsReason() && exists:
		b.changes[record] = nil
	}
}
