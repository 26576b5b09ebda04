package history

import (
	"context"
	"log/slog"
	"slices"
	"time"

	"github.com/ringlimit/ringlimit/internal/collections/each"
	"github.com/ringlimit/ringlimit/internal/timing"
	"github.com/ringlimit/ringlimit/membership"
)

const (
	// roundPause is the least time between two rounds of a Keeper. A crash can lose the authors of that period.
	roundPause = 2 * time.Second
	// retryPause is how long a Keeper waits after a failure, unless the history or the members change.
	retryPause = 30 * time.Second
	// exchangeTimeout is how long a member may take to answer.
	exchangeTimeout = time.Second
)

// KeeperConfig is what a [Keeper] needs.
type KeeperConfig struct {
	Log *Log
	// Dir is the data directory, or "".
	Dir string
	// Following reports whether another process has Dir, so that nothing may be written yet. It may be nil.
	Following func() bool
	// Others lists the other members.
	Others func() []membership.Member
	// Exchange gives items to a member, and returns the member's items.
	Exchange func(ctx context.Context, with membership.Member, items []Item) ([]Item, error)
	Logger   *slog.Logger
}

// A Keeper makes a [Log] outlast its process. It writes the log to the data directory, and exchanges it with the
// other members: when the node starts, when it has made a change or reset, and when it leaves.
type Keeper struct {
	cfg            KeeperConfig
	file           *file // nil without a data directory
	membersChanged chan struct{}

	// Only Run uses these fields.
	saved      uint64             // the revision of the log that is in the file
	saveFailed bool               // the last save failed, and that was logged
	seen       map[process]bool   // the members at the last round
	told       map[process]uint64 // the news of the log that each member has; a member is missing until they have met
}

// A process is one run of a member.
type process struct {
	id   membership.NodeID
	boot membership.BootID
}

// NewKeeper returns a Keeper that has not read its file yet.
func NewKeeper(cfg KeeperConfig) *Keeper {
	k := &Keeper{cfg: cfg, membersChanged: make(chan struct{}, 1)}
	if cfg.Dir != "" {
		k.file = newFile(cfg.Dir, cfg.Log.hashed)
	}
	return k
}

// Load adds the items in the data directory to the log. Call it before Run. A node starts even if they are lost.
func (k *Keeper) Load() {
	if k.file == nil {
		return
	}
	items, err := k.file.load()
	if err != nil {
		k.cfg.Logger.Warn("cannot read the latest history of changes; the other nodes will supply what they have", "error", err)
	}
	k.cfg.Log.take(items)
	k.cfg.Log.HideKeys()
}

// MembersChanged tells the Keeper to look for new members. It never blocks.
func (k *Keeper) MembersChanged() { timing.Signal(k.membersChanged) }

// Run keeps the file and the other members up to date until ctx ends. It then saves the log for the last time.
func (k *Keeper) Run(ctx context.Context) {
	defer k.save()
	var retry <-chan time.Time
	for ctx.Err() == nil {
		select {
		case <-k.cfg.Log.changed:
		case <-k.membersChanged:
		case <-retry:
		case <-ctx.Done():
			return
		}
		k.save()
		allTold := k.tellMembers(ctx)
		retry = nil
		if !allTold || k.saveFailed {
			retry = time.After(retryPause)
		}
		k.pause(ctx)
	}
}

// pause waits between two rounds. A new member ends the pause, because the only node with the history may be about to
// leave. Other changes of the members do not: their gossip changes with each change of the rules.
func (k *Keeper) pause(ctx context.Context) {
	end := time.After(roundPause)
	for {
		select {
		case <-k.membersChanged:
			timing.Signal(k.cfg.Log.changed) // the next round follows the pause
			if k.seesNewMember() {
				return
			}
		case <-end:
			return
		case <-ctx.Done():
			return
		}
	}
}

// seesNewMember reports whether a member has appeared since the last round.
func (k *Keeper) seesNewMember() bool {
	return slices.ContainsFunc(k.cfg.Others(), func(m membership.Member) bool { return !k.seen[process{m.ID, m.Boot}] })
}

func (k *Keeper) save() {
	log := k.cfg.Log.snapshot()
	isFollowing := k.cfg.Following != nil && k.cfg.Following()
	if k.file == nil || isFollowing || log.revision == k.saved {
		return
	}
	err := k.file.save(log.items, log.hadKeys > k.saved)
	if err != nil && !k.saveFailed {
		k.cfg.Logger.Warn("cannot write the history of changes; retrying", "error", err)
	}
	k.saveFailed = err != nil
	if err == nil {
		k.saved = log.revision
	}
}

// tellMembers exchanges the log with the members that this node has not met, or that lack its news.
func (k *Keeper) tellMembers(ctx context.Context) (allTold bool) {
	log := k.cfg.Log.snapshot()
	told := map[process]uint64{}
	var due []membership.Member
	members := k.cfg.Others()
	k.seen = map[process]bool{}
	for _, m := range members {
		p := process{m.ID, m.Boot}
		k.seen[p] = true
		if news, met := k.told[p]; met && news == log.news {
			told[p] = news
		} else {
			due = append(due, m)
		}
	}
	for i, err := range k.exchange(ctx, due, log.items) {
		if err == nil {
			told[process{due[i].ID, due[i].Boot}] = log.news
		}
	}
	k.told = told
	return len(told) == len(members)
}

// HandOff gives the log to all members, before the node leaves.
func (k *Keeper) HandOff(ctx context.Context) {
	if items := k.cfg.Log.Items(); len(items) > 0 {
		k.exchange(ctx, k.cfg.Others(), items)
	}
}

// exchange exchanges items with all the members at once, and returns the error for each.
func (k *Keeper) exchange(ctx context.Context, members []membership.Member, items []Item) []error {
	ctx, cancel := context.WithTimeout(ctx, exchangeTimeout)
	defer cancel()
	return each.AtOnce(members, func(m membership.Member) error {
		theirs, err := k.cfg.Exchange(ctx, m, items)
		k.cfg.Log.Merge(theirs)
		return err
	})
}
