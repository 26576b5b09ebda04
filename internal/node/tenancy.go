package node

import (
	"context"
	"errors"
	"fmt"
	"io"
	"io/fs"
	"os"
	"sync/atomic"
	"time"

	"github.com/ringlimit/ringlimit/internal/rulestore/live"
	"github.com/ringlimit/ringlimit/internal/timing"
	"github.com/ringlimit/ringlimit/owner/disk"
)

// A deploy tool may stop the old process only when the new process is ready, so a node that runs alone cannot wait for
// its data directory. It serves from what the old process writes, and writes nothing itself until that process has ended.

const (
	// answerEvery is how often the node that has the directory looks whether another process follows it.
	answerEvery = time.Second
	// answerTime is how long a follower waits for an answer before it reads what there is.
	answerTime = answerEvery + answerEvery/2
	// usualOverlap is how long a node may follow before its status says so.
	usualOverlap = time.Minute
)

// tenancy says whether a node may write to its data directory.
type tenancy struct {
	claim     io.Closer     // nil unless the node runs alone and has the directory
	follows   atomic.Bool   // another process has the directory
	caughtUp  chan struct{} // closed when a follower has that process's counters; nil if the node has never followed
	stopping  chan struct{} // closed when a follower has to stop following
	followed  chan struct{} // closed when it has the directory, or has given up
	ambiguous atomic.Bool   // see ambiguousFile
	isOverdue atomic.Bool   // the node has followed for longer than usualOverlap

	cannotAdopt atomic.Bool // the latest adoptLeftRules has failed
}

func (t *tenancy) isStopping() bool {
	select {
	case <-t.stopping:
		return true
	default:
		return false
	}
}

func (t *tenancy) release() error {
	if t.claim == nil {
		return nil
	}
	return t.claim.Close()
}

// runsAlone reports whether the node looks for no other nodes. Others may still join it.
func (c *Config) runsAlone() bool { return len(c.Join) == 0 && c.Expect <= 1 && !c.Forwarder }

// claimDataDir finds out whether another process has the directory. The parts that write report all other problems.
func (n *Node) claimDataDir() {
	if n.cfg.DataDir == "" || !n.cfg.runsAlone() {
		return
	}
	t := &n.tenancy
	_ = os.MkdirAll(n.cfg.DataDir, 0o700)
	claim, err := disk.LockDataDir(n.cfg.DataDir)
	t.claim = claim
	n.life.OnClose(t.release)
	if errors.Is(err, disk.ErrInUse) {
		t.follows.Store(true)
		t.caughtUp = make(chan struct{})
		t.stopping = make(chan struct{})
		t.followed = make(chan struct{})
		n.cfg.Logger.Info("another process has the data directory, as in an overlapping restart; this node continues from its counters, "+
			"and takes the directory when it ends", "directory", n.cfg.DataDir)
	}
}

// loadRules reads the rules in the data directory.
func (n *Node) loadRules() error {
	switch {
	case n.cfg.DataDir == "":
		return nil
	case n.tenancy.follows.Load():
		return n.rules.Read(n.cfg.DataDir)
	}
	if err := n.rules.Load(n.cfg.DataDir); err != nil {
		return err
	}
	if n.rules.Damaged() && n.cfg.hasDefaultDataDir() && n.cfg.knowsNoOthers() {
		return errors.New(live.FileIn(n.cfg.DataDir).Path() + " is damaged, or was written by a later version")
	}
	n.adoptLeftRules()
	return nil
}

// adoptLeftRules merges the bans and raises of followers that have stopped.
func (n *Node) adoptLeftRules() {
	if n.tenancy.claim == nil {
		return
	}
	err := n.rules.AdoptLeft(n.cfg.DataDir)
	failedBefore := n.tenancy.cannotAdopt.Swap(err != nil)
	if err != nil && !failedBefore {
		n.cfg.Logger.Warn("cannot take over the bans and raises that another process has left in the data directory", "error", err)
	}
}

// applyRulesAlone applies the rule file before a node that runs alone starts to serve. A node with ports and a
// configured data directory waits as usual. It may be the first node of a cluster, killed before it had recorded the others.
func (n *Node) applyRulesAlone() {
	mayBeSeed := !n.cfg.NoPorts && !n.cfg.hasDefaultDataDir()
	if n.cfg.DataDir == "" || mayBeSeed || !n.cfg.knowsNoOthers() || len(n.others()) > 0 {
		return
	}
	n.rules.ApplyAlone()
	if !n.cfg.hasDefaultDataDir() {
		return
	}
	if err := n.rules.DropFormerFile(); err != nil {
		n.cfg.Logger.Warn("cannot delete the rules of an earlier rule file", "error", err)
	}
}

// follow returns true when the node has inherited the directory.
func (n *Node) follow(ctx context.Context) bool {
	defer close(n.tenancy.followed)
	if !n.awaitDataDir(ctx) {
		return false
	}
	n.inheritDataDir(ctx)
	return true
}

// awaitDataDir follows the other process until it has ended, and then claims the directory. It returns false if this
// node stops first, or if the other process turns out to be another deployment.
func (n *Node) awaitDataDir(ctx context.Context) bool {
	t := &n.tenancy
	counters := n.disk.Follow()
	var rulesFile fs.FileInfo
	began := time.Now()
	for isFirst := true; ; isFirst = false {
		isSpare := n.cfg.firstProcess != "" || len(n.others()) > 0 // the cluster has the counters and the rules
		hasClaimed := false
		n.table.CountApart(!isSpare)
		if !isSpare {
			counters.Ask()
			hasClaimed = n.claimWithin(ctx, answerTime, counters.IsAnswered)
			rulesFile = n.followRules(rulesFile)
			counters.Read(ctx)
		}
		if isFirst {
			close(t.caughtUp)
		}
		if isSpare {
			began = time.Now()
			hasClaimed = n.claimWithin(ctx, answerTime, func() bool { return false })
		}
		n.noteOverdue(!hasClaimed && time.Since(began) > usualOverlap)
		switch {
		case hasClaimed:
			return true
		case ctx.Err() != nil || t.isStopping():
			return false
		case n.cfg.hasDefaultDataDir() && time.Since(began) > longestOverlap:
			n.noteAmbiguity(markAmbiguous(n.cfg.DataDir))
			return false
		}
	}
}

// claimWithin tries to claim the directory until the timeout, or until isOver returns true.
func (n *Node) claimWithin(ctx context.Context, timeout time.Duration, isOver func() bool) bool {
	ctx, cancel := context.WithTimeout(ctx, timeout)
	defer cancel()
	for timing.Sleep(ctx, pollEvery) == nil {
		claim, err := disk.LockDataDir(n.cfg.DataDir)
		if err == nil {
			n.tenancy.claim = claim
			return true
		}
		if isOver() || n.tenancy.isStopping() {
			break
		}
	}
	return false
}

// followRules merges the other process's rules if their file has changed, and returns the state of the file.
func (n *Node) followRules(last fs.FileInfo) fs.FileInfo {
	info, err := os.Stat(live.FileIn(n.cfg.DataDir).Path())
	if err != nil || last != nil && info.Size() == last.Size() && info.ModTime().Equal(last.ModTime()) {
		return last
	}
	if err := n.rules.Read(n.cfg.DataDir); err != nil {
		return last // the other process may be replacing the file
	}
	return info
}

// inheritDataDir merges what the other process has left, and makes all parts write from now on.
func (n *Node) inheritDataDir(ctx context.Context) {
	if err := n.rules.Inherit(n.cfg.DataDir); err != nil {
		n.cfg.Logger.Warn("cannot save the rules in the data directory", "error", err)
	}
	n.adoptLeftRules()
	n.disk.Load(ctx)
	n.table.CountApart(false)
	n.historyKeeper.Load()
	n.tenancy.follows.Store(false)
	n.historyKeeper.MembersChanged() // it then saves
	n.files.Review()
	n.cfg.Logger.Info("the other process has ended, and this node has taken over the data directory")
}

// stopFollowing gives a follower that stops a last chance to inherit the directory. Call it while the table still takes
// counters.
func (n *Node) stopFollowing(ctx context.Context) {
	t := &n.tenancy
	if !t.follows.Load() {
		return
	}
	ctx, cancel := atLeast(ctx, lastMoment)
	defer cancel()
	ctx, cancel = context.WithTimeout(ctx, answerTime)
	defer cancel()
	close(t.stopping)
	select {
	case <-t.followed:
	case <-ctx.Done():
	}
}

// leaveToTenant saves what a follower knows, for the process that has the directory or gets it next.
func (n *Node) leaveToTenant(ctx context.Context) error {
	if n.tenancy.ambiguous.Load() {
		return nil
	}
	rulesLeft := make(chan error, 1)
	go func() { rulesLeft <- n.rules.Leave(n.cfg.DataDir) }()
	err := n.disk.Leave(ctx)
	select {
	case rulesErr := <-rulesLeft:
		err = errors.Join(err, rulesErr)
	case <-ctx.Done(): // the disk may never answer
		err = ctx.Err()
	}
	if err != nil {
		return fmt.Errorf("cannot leave this process's usage and bans in the data directory: %w", err)
	}
	return nil
}

// answerFollowers runs until ctx ends.
func (n *Node) answerFollowers(ctx context.Context) {
	for {
		select {
		case <-timing.NextMultiple(answerEvery):
		case <-ctx.Done():
			return
		}
		answered := make(chan struct{})
		go func() {
			defer close(answered)
			n.adoptLeftRules()
			n.disk.AnswerFollowers(ctx)
			if n.cfg.hasDefaultDataDir() && checkUnambiguous(n.cfg.DataDir) != nil {
				n.noteAmbiguity(nil)
			}
		}()
		select {
		case <-answered:
		case <-ctx.Done(): // the disk may never answer
			return
		}
	}
}

// noteOverdue warns when the overlap begins to last longer than that of a restart.
func (n *Node) noteOverdue(isOverdue bool) {
	wasOverdue := n.tenancy.isOverdue.Swap(isOverdue)
	if isOverdue && !wasOverdue {
		n.cfg.Logger.Warn(overdueWarning(n.cfg.DataDir))
	}
}

func overdueWarning(dir string) string {
	return fmt.Sprintf("this process keeps its usage only in memory until it stops, because another process has had %s for more than a minute; "+
		"if they are two deployments, give each its own RINGLIMIT_DATA_DIR", dir)
}

// noteAmbiguity warns once that another deployment has the same default directory.
func (n *Node) noteAmbiguity(markErr error) {
	if !n.tenancy.ambiguous.Swap(true) {
		n.cfg.Logger.Warn(forgetsWarning(errors.Join(ambiguity(n.cfg.DataDir), markErr)))
	}
}
