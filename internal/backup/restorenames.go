package backup

import (
	"bytes"
	"context"
	"errors"
	"slices"
	"time"

	"github.com/ringlimit/ringlimit/internal/node/merging"
	"github.com/ringlimit/ringlimit/internal/rules"
	"github.com/ringlimit/ringlimit/internal/rulestore/live"
	"github.com/ringlimit/ringlimit/internal/usage/listing"
)

// A hash cannot be converted to another key, so a cluster that restores a backup takes over the backup's naming key.
// Its own key becomes a former key, under which clients are also counted until the cluster's own counters have expired.

var errNoNamingKey = errors.New("this node has not received the cluster's record yet; try another node")

// planNaming returns the change that leads to a backup's naming, which may be nil.
func (b *Backups) planNaming(ctx context.Context, saved *live.Naming) (merging.NamingChange, error) {
	own, _ := b.Cluster.NamingKey()
	change := merging.NamingChange{From: own, To: saved}
	if !change.ReplacesKey() {
		return change, nil
	}
	until, err := b.hashedCountersEnd(ctx)
	change.To = &live.Naming{Key: saved.Key, Former: append(slices.Clip(saved.Former), live.FormerKey{Key: own, Until: until})}
	return change, err
}

// hashedCountersEnd returns when the last of the cluster's counters with a hashed name expires. If there is none, that
// time is in the past.
func (b *Backups) hashedCountersEnd(ctx context.Context) (time.Time, error) {
	partitions := make([]int, b.Counters.Partitions)
	for i := range partitions {
		partitions[i] = i
	}
	var end int64
	err := listing.ListHeld(ctx, b.Counters.Reader(), partitions, func(page *listing.Page) error {
		now := b.Now()
		for i := range page.Entries {
			end = max(end, merging.HashedUntil(&page.Entries[i], now))
		}
		return nil
	})
	return time.Unix(0, end), err
}

// checkHashedEntries refuses to replace the naming key if an entry would stop applying. That is the case for a hashed
// entry that comes neither from the rule file nor from the backup, because nobody knows its key.
func (b *Backups) checkHashedEntries(saved map[rules.EntityName][]byte) error {
	configured := b.Book.ConfiguredRules()
	for name, body := range b.Book.Rules().Entities() {
		isHashed := merging.HasHash([]byte(name.Name)) || name.Kind.IsList() && merging.HasHash(body)
		if !isHashed || saved[name] != nil {
			continue
		}
		if inFile, _ := configured.Entity(name); !bytes.Equal(inFile, body) {
			return conflict("%s would stop applying, because the backup hashes keys differently; "+
				"delete the entries that were added with secret: true, and add them again after the restore", name)
		}
	}
	for name, raise := range b.Book.Rules().Raises().All() {
		if merging.HasHash([]byte(raise.Client)) && saved[name] == nil && !raise.Expired(time.Now()) {
			return conflict("%s would stop applying, because the backup hashes keys differently; "+
				"end that raise, and make it again after the restore", name)
		}
	}
	return nil
}

// prolongReplacedKey keeps the replaced key for the counters that were charged since planNaming. All members must have
// the new key by now, and no counter may have been restored yet.
func (b *Backups) prolongReplacedKey(ctx context.Context, change merging.NamingChange) error {
	if !change.ReplacesKey() {
		return nil
	}
	until, err := b.hashedCountersEnd(ctx)
	if err != nil {
		return err
	}
	change.To = &live.Naming{Key: change.To.Key, Former: []live.FormerKey{{Key: change.From, Until: until}}}
	change.From = change.To.Key
	_, err = b.Book.CommitRules(nil, func() error {
		_, err := b.Cluster.AdoptNaming(change)
		return err
	})
	return err
}
