package node

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"sync/atomic"
	"time"

	"github.com/ringlimit/ringlimit/internal/base/countername"
	"github.com/ringlimit/ringlimit/internal/base/wait"
	"github.com/ringlimit/ringlimit/internal/region"
	"github.com/ringlimit/ringlimit/internal/rules"
	"github.com/ringlimit/ringlimit/membership"
	"github.com/ringlimit/ringlimit/membership/level"
	"github.com/ringlimit/ringlimit/owner"
	"github.com/ringlimit/ringlimit/owner/listing"
)

// This file converts a cluster's counters from their legacy names. docs/internals/keys.md describes the steps.

const (
	// conversionPause lies between two attempts at a step.
	conversionPause = 10 * time.Second
	// checksEndTime is how long the checks may take that a member had begun before it learned of the conversion.
	checksEndTime = time.Second
	// regionsTime is how long the conversion waits for other regions before it reports them.
	regionsTime = time.Minute
	// holdsEndTime is how long the conversion waits for the members' holds.
	holdsEndTime = 10 * time.Minute
)

var errOlderMember = errors.New("a node of an earlier version has joined")

// counterPhase returns under which names this node counts.
func (n *Node) counterPhase() countername.Phase {
	phase, known := n.rules.Store().CounterPhase()
	hasOlder := n.older.present.Load()
	switch {
	case !known && !hasOlder:
		return countername.Converted
	case hasOlder && phase != countername.LegacyOnly:
		return countername.Mixed
	}
	return phase
}

// conversionForRegions tells other regions how far the conversion is.
func (n *Node) conversionForRegions() region.Conversion {
	switch {
	case n.older.present.Load() || !level.Has(n.cfg.Level, level.HiddenKeys):
		return region.NotUpgraded
	case n.counterPhase() == countername.LegacyOnly:
		return region.Upgraded
	}
	return region.Begun
}

// olderMembers tracks the members that know only legacy names.
type olderMembers struct {
	present  atomic.Bool
	lastSeen atomic.Int64 // by the node's clock; 0 if there has never been one
}

func (o *olderMembers) note(members []membership.Member, now int64) {
	hasOlder := slices.ContainsFunc(members, func(m membership.Member) bool { return !level.Has(m.Level, level.HiddenKeys) })
	if o.present.Swap(hasOlder) || hasOlder {
		o.lastSeen.Store(now)
	}
}

// countsCredentials reports whether a key with a legacy name may be a credential.
func (n *Node) countsCredentials() bool {
	return n.cfg.KeysAreCredentials() || n.SawCredential() || n.converter.foundCredential.Load()
}

// legacySpelling returns the spelling for a legacy name, which does not say whether its key is a credential.
func (n *Node) legacySpelling() countername.Spelling {
	if n.countsCredentials() && n.cfg.Names != rules.HashedNames {
		return countername.Hidden
	}
	return countername.Readable
}

// hidesKey reports whether this node has a counter, or its replica, under a name that does not show the key.
func (n *Node) hidesKey(counter []byte) bool {
	id, partition := n.cluster.Locate(counter)
	return n.table.HidesKey(partition, id)
}

// converter takes this node's part in the conversion.
type converter struct {
	node    *Node
	serving int64     // since when the node serves, by its clock; 0 if it does not yet
	next    time.Time // no step is taken before then

	problem atomic.Pointer[string] // why the latest step has failed; the status reads it

	foundCredential atomic.Bool // see lookForCredentials

	mustRewrite bool // the files have counters that the table has dropped
	mustScan    bool // the tables may have quotas under their tiers' names, which only the rules can tell
}

// runConverter converts the counters whenever they have legacy names, until ctx ends.
func (n *Node) runConverter(ctx context.Context) {
	c := &n.converter
	c.node = n
	for {
		select {
		case <-wait.NextMultiple(time.Second):
		case <-ctx.Done():
			return
		}
		if n.whyNotServing() != nil || time.Now().Before(c.next) {
			continue
		}
		if c.serving == 0 {
			c.serving = n.clock.Now()
		}
		err := c.step(ctx)
		if err == nil {
			c.problem.Store(nil)
		} else if ctx.Err() == nil {
			c.fail(err)
		}
	}
}

func (c *converter) fail(err error) {
	c.next = time.Now().Add(conversionPause)
	problem := err.Error()
	if previous := c.problem.Swap(&problem); previous == nil || *previous != problem {
		c.node.cfg.Logger.Warn("cannot hide the keys in the stored counters yet; retrying", "error", err)
	}
}

// step does what is due.
func (c *converter) step(ctx context.Context) error {
	n := c.node
	recorded, known := n.rules.Store().CounterPhase()
	c.mustScan = c.mustScan || known && recorded != countername.Converted
	switch {
	case !known:
		return nil
	case recorded == countername.Converted && n.older.present.Load(): // that member adds usage under legacy names
		_, err := c.record(n.rules.Clusters(), countername.Converting)
		return err
	case recorded == countername.Converted:
		return c.removeOutdated(ctx)
	case c.isMyTurn():
		return c.convert(ctx, recorded)
	}
	return nil
}

// isMyTurn reports whether the cluster is ready for the conversion, and this node is the one to lead it.
func (c *converter) isMyTurn() bool {
	n := c.node
	members := n.faults.WithUnseen(n.Members())
	if n.older.present.Load() {
		return false
	}
	if first := slices.IndexFunc(members, membership.Member.Owns); first < 0 || members[first].ID != n.id() {
		return false
	}
	if len(members) == 1 && n.tenancy.follows.Load() { // the other process still counts under legacy names
		return false
	}
	olderSeen := n.older.lastSeen.Load()
	isAlone := len(members) == 1 && len(n.cfg.Join) == 0 && len(n.remembered()) <= 1 && olderSeen == 0
	return isAlone || time.Duration(n.clock.Now()-max(c.serving, olderSeen)) >= n.rules.ConversionDelay()
}

// convert has all members count under both names, copies the counters, and has the members drop the legacy names.
func (c *converter) convert(ctx context.Context, recorded countername.Phase) error {
	n := c.node
	clusters, olderSeen := n.rules.Clusters(), n.older.lastSeen.Load()
	if recorded == countername.LegacyOnly {
		if err := n.regions.CheckConversion(region.Upgraded); err != nil {
			return err
		}
		if err := c.checkRoom(ctx); err != nil {
			return err
		}
	}
	unreached, err := c.record(clusters, countername.Converting)
	if err != nil {
		return err
	}
	if len(unreached) > 0 {
		return fmt.Errorf("these nodes do not answer: %v", unreached)
	}
	if err := c.waitForRegions(ctx); err != nil {
		return err
	}
	if err := wait.Sleep(ctx, checksEndTime+n.cfg.Deadline); err != nil {
		return err
	}
	if err := c.waitForHolds(ctx); err != nil {
		return err
	}
	if err := c.lookForCredentials(ctx); err != nil {
		return err
	}
	if err := c.copyTwice(ctx); err != nil {
		return err
	}
	if err := (backupCounters{n}).Flush(ctx); err != nil {
		return err
	}
	if n.older.lastSeen.Load() != olderSeen {
		return errOlderMember
	}
	if _, err := c.record(clusters, countername.Converted); err != nil {
		return err
	}
	n.cfg.Logger.Info("the counters have been converted to hide API keys; a rollback to an earlier version would lose their usage")
	return nil
}

// lookForCredentials learns from the records of aliases whether other nodes have counted credentials. A record would
// otherwise become readable with its counter, and no later request would hide it.
func (c *converter) lookForCredentials(ctx context.Context) error {
	if c.node.countsCredentials() {
		return nil
	}
	return c.node.listHeldCounters(ctx, func(page *listing.Page) error {
		if slices.ContainsFunc(page.Entries, func(e owner.Entry) bool { return countername.IsLegacyAlias(e.Name) }) {
			c.foundCredential.Store(true)
		}
		return nil
	})
}

// copyTwice copies the counters to their new names. The second copy repairs those that were charged or refunded while
// the first copy was on its way.
func (c *converter) copyTwice(ctx context.Context) error {
	n := c.node
	if err := n.Backups().CopyOutdated(ctx); err != nil {
		return err
	}
	if err := wait.Sleep(ctx, checksEndTime+n.cfg.Deadline); err != nil {
		return err
	}
	return n.Backups().CopyOutdated(ctx)
}

// waitForRegions waits until all regions count under both names. A loan to any other region is charged only under the
// legacy name. The wait also makes the regions end their conversions together, so that their loans pause only briefly.
func (c *converter) waitForRegions(ctx context.Context) error {
	end := time.Now().Add(regionsTime)
	for {
		err := c.node.regions.CheckConversion(region.Begun)
		if err == nil || time.Now().After(end) {
			return err
		}
		if err := wait.Sleep(ctx, time.Second); err != nil {
			return err
		}
	}
}

// waitForHolds waits until each member has been without holds once, or for holdsEndTime. A hold from before the
// conversion charges its cost only under the legacy name, so it should end before the counters are copied.
func (c *converter) waitForHolds(ctx context.Context) error {
	end := time.Now().Add(holdsEndTime)
	for _, m := range c.node.Members() {
		for time.Now().Before(end) {
			hasHolds, err := c.hasHolds(ctx, m)
			if err != nil {
				return err
			}
			if !hasHolds {
				break
			}
			if err := wait.Sleep(ctx, conversionPause); err != nil {
				return err
			}
		}
	}
	return nil
}

func (c *converter) hasHolds(ctx context.Context, m membership.Member) (bool, error) {
	ctx, cancel := context.WithTimeout(ctx, reportTime)
	defer cancel()
	report, err := c.node.reportOf(ctx, m)
	if err != nil {
		return false, fmt.Errorf("node %s: %w", m.Name(), err)
	}
	return report.Health.Holds > 0 || report.Health.Held > 0, nil
}

// record writes the phase, and returns the members that have not confirmed it.
func (c *converter) record(clusters []string, phase countername.Phase) (unreached []string, err error) {
	confirmation, err := c.node.rules.Commit(nil, func() error { return c.node.rules.SetCounterPhase(clusters, phase) })
	return confirmation.UnreachedNodes, err
}

// checkRoom returns an error if the outdated counters would not fit into memory twice. Counters are spread evenly, so
// this node stands for all.
func (c *converter) checkRoom(ctx context.Context) error {
	stats := c.node.table.Stats()
	if 2*stats.Bytes <= stats.MaxBytes {
		return nil
	}
	var all, outdated float64
	err := c.node.listHeldCounters(ctx, func(page *listing.Page) error {
		for i := range page.Entries {
			all++
			if c.node.Rules().IsOutdated(page.Entries[i].Name) {
				outdated++
			}
		}
		return nil
	})
	if err == nil && float64(stats.Bytes)*(all+outdated) > float64(stats.MaxBytes)*all {
		return errors.New("the conversion needs room for a copy of each counter; raise the setting memory")
	}
	return err
}

// removeOutdated drops this node's counters with legacy names, and deletes the files that have them. It copies them
// once more, because they may have been charged late, or have come from the disk of a node that was away.
func (c *converter) removeOutdated(ctx context.Context) error {
	n := c.node
	if n.table.HasOutdated() || c.mustScan {
		c.next = time.Now().Add(conversionPause)
		backups := n.Backups()
		spelling := countername.Hidden // this node must not reveal a key that the leader has hidden
		dropped, err := n.table.DropOutdated(n.Rules().IsOutdated, func(entries []owner.Entry) error {
			if err := backups.CopyToNewNames(ctx, entries, spelling); !errors.Is(err, owner.ErrFull) {
				return err
			}
			return nil // only dropping them makes room
		})
		c.mustRewrite = c.mustRewrite || dropped > 0 || !n.table.HasOutdated()
		if err != nil {
			return err
		}
	}
	n.convertFallback(c.mustScan)
	c.mustScan = false
	if !c.mustRewrite || n.disk == nil {
		return nil
	}
	if err := (backupCounters{n}).Flush(ctx); err != nil { // the old files may have the only other copy
		return err
	}
	err := n.disk.Rewrite(ctx)
	c.mustRewrite = err != nil
	return err
}

// convertFallback gives the counters of on_failure: local their new names, unless the node counts under legacy names.
func (n *Node) convertFallback(mustScan bool) {
	kept := n.fallback.Kept()
	if n.counterPhase().CountsLegacy() || !mustScan && !kept.HasOutdated() {
		return
	}
	_, _ = kept.DropOutdated(n.Rules().IsOutdated, func(entries []owner.Entry) error { // the entries are valid, and the table always receives
		for i := range entries {
			e := &entries[i]
			e.Name = countername.Spell(n.Rules().CurrentName(e.Name, &e.Rule.Spec), countername.Hidden)
			e.ID = n.place.ID(e.Name)
		}
		return kept.Import(0, n.clock.Now(), entries)
	})
}
