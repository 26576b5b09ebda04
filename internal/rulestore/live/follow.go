package live

import (
	"errors"
	"log/slog"
	"sync"
	"sync/atomic"
	"time"

	"github.com/ringlimit/ringlimit/internal/advice/consequence"
	"github.com/ringlimit/ringlimit/internal/advice/diff"
	"github.com/ringlimit/ringlimit/internal/rules"
	"github.com/ringlimit/ringlimit/membership"
)

// What became of a node's configured rules; see [Rules.FileState].
const (
	FileBroken  = "broken"  // they cannot be read, or were refused
	FileWaiting = "waiting" // they take effect once all nodes have them
	FileApplied = "applied" // what they say has been applied
)

const (
	// followInterval is how often a node looks whether all nodes bring the same rules.
	followInterval = time.Second
	// turnTime is how much later than the one before it a node applies them, if that one does
	// not: enough for its changes to come.
	turnTime = 3 * time.Second
	// unevenTime is how long a node waits for the others to have the same rules in force. Where
	// somebody writes all the time, they never have.
	unevenTime = 10 * time.Second
	// waitingInterval is how often a node logs, at most, that it now waits for other nodes.
	waitingInterval = time.Minute
)

// follower applies the rules that its node was configured with: at once what changes in them
// while the node runs, and the rest once every node brings the same. Which nodes do is for
// votes to say.
type follower struct {
	store *Store
	log   *slog.Logger
	file  atomic.Uint64 // for membership.RulesSummary
	state atomic.Pointer[fileState]

	refusals refusals

	mu      sync.Mutex
	rules   *configured
	broken  bool
	votes   *votes
	agreed  time.Time // all have agreed since then; zero: they do not
	settled attempt   // nothing is to be done, or nothing can be
	done    uint64    // digest of the records when all of rules was applied; 0: it never was
	told    string    // what was logged last, and when
	toldAt  time.Time
}

type fileState struct {
	is       string
	waitsFor []string // names of nodes, sorted
}

// attempt is the rules to be applied, and the store that they met.
type attempt struct {
	file, digest uint64
	level        uint8 // the lowest of the members, because an upgrade can make the rules acceptable
}

func newFollower(store *Store, initial *rules.Set, v *votes, log *slog.Logger) *follower {
	f := &follower{store: store, log: log, votes: v}
	f.take(newConfigured(initial))
	store.startAdditions(f.rules)
	return f
}

// take puts next in the place of the rules before. What is left to do about them is seen with
// the next look. f.mu is held.
func (f *follower) take(next *configured) {
	if f.rules != nil && !f.rules.equal(next) {
		f.done = 0
		f.refusals.setPending(nil)
	}
	f.rules, f.broken, f.agreed, f.settled = next, false, time.Time{}, attempt{}
	f.store.setOwnFile(next.set)
	f.file.Store(next.file)
	if next.none() {
		f.setState("")
	} else if _, inForce, _ := f.store.applied(next); inForce {
		f.setState(FileApplied)
	} else {
		f.setState(FileWaiting)
	}
}

func (f *follower) setState(is string, objections ...objection) {
	if is != FileWaiting {
		f.refusals.setPending(nil)
	}
	next := &fileState{is: is}
	for _, o := range objections {
		next.waitsFor = append(next.waitsFor, string(o.by))
	}
	f.state.Store(next)
}

// configure takes rules in the place of those before, and writes what differs between the two,
// unless that was applied already. nil: they cannot be read. After an error that is not about
// the rules themselves they can be tried again.
func (f *follower) configure(set *rules.Set) ([]diff.Change, error) {
	f.mu.Lock()
	defer f.mu.Unlock()
	if set == nil {
		f.broken = true
		f.file.Store(membership.BrokenRuleFile)
		f.setState(FileBroken)
		f.refusals.setDropped(nil)
		return nil, nil
	}
	defer f.warnOfChangesSince(f.store.Rules())
	next, was := newConfigured(set), f.file.Load()
	f.file.Store(next.file) // first: nobody is to hear of the changes alone; see votes.even
	made, err := f.store.applyConfigured(next, f.rules)
	if _, bad := errors.AsType[*rules.Error](err); err != nil && !bad {
		f.file.Store(was)
		f.refusals.setDropped(err)
		return nil, err
	}
	f.take(next)
	if err != nil {
		f.refusals.setPending(err)
	} else {
		f.store.editAdditions(next)
	}
	f.refusals.setDropped(nil)
	return made, err
}

// begin updates the state when the node has the cluster's rules. Until then, any configured rules look changed.
func (f *follower) begin() {
	f.mu.Lock()
	defer f.mu.Unlock()
	if !f.isWaiting() {
		return
	}
	switch all, inForce, _ := f.store.applied(f.rules); {
	case all:
		f.setApplied()
	case inForce:
		f.setState(FileApplied)
	}
}

func (f *follower) isWaiting() bool { return f.state.Load().is == FileWaiting }

// replace takes rules in the place of those before, without writing anything.
func (f *follower) replace(set *rules.Set) {
	f.mu.Lock()
	defer f.mu.Unlock()
	f.take(newConfigured(set))
	f.store.startAdditions(f.rules)
	f.refusals.setDropped(nil)
}

// rename is replace for the same rules with other names. If they cannot be read at present, that stays so.
func (f *follower) rename(set *rules.Set) {
	f.mu.Lock()
	defer f.mu.Unlock()
	if next := newConfigured(set); f.broken {
		f.rules = next
	} else {
		f.take(next)
	}
}

// respell gives the configured rules the names of a store that has just been converted, and returns them.
func (f *follower) respell() *rules.Set {
	f.mu.Lock()
	defer f.mu.Unlock()
	set := f.store.ownRules() // the store has renamed them already
	switch {
	case f.broken:
		f.rules = newConfigured(f.store.spelled(f.rules.set))
	case set != f.rules.set:
		f.take(newConfigured(set))
	}
	return f.rules.set
}

// configured is the rules that the node was configured with, and that could be read.
func (f *follower) configured() *rules.Set {
	f.mu.Lock()
	defer f.mu.Unlock()
	return f.rules.set
}

// warnOfChangesSince logs what the author of the configured rules may have overlooked. It ignores long lists, which
// take seconds to compare.
func (f *follower) warnOfChangesSince(before *rules.Set) {
	report := consequence.Of(withoutTables(before), withoutTables(f.store.Rules()), time.Now())
	consequence.LogWarnings(f.log, "the configured rules", report.Warnings)
}

// hear takes all members that there are now, this node included.
func (f *follower) hear(now time.Time, members []membership.Member) {
	f.mu.Lock()
	defer f.mu.Unlock()
	f.votes.hear(now, members)
}

// look applies the configured rules if it is time to, and returns what changed.
func (f *follower) look(now time.Time, self membership.Member) []diff.Change {
	f.mu.Lock()
	defer f.mu.Unlock()
	at := attempt{f.rules.file, f.store.Summary().Digest, f.store.lowestMember().Level}
	if f.broken || f.rules.none() || at == f.settled {
		return nil
	}
	all, inForce, records := f.store.applied(f.rules)
	if all {
		f.settled, f.agreed, f.done = at, time.Time{}, records
		f.setApplied()
		return nil
	}
	if f.done != 0 && f.done != records && !f.rules.onlyDomains() {
		// Another node has applied later ones. It may go, but that is no reason to take them back:
		// this node has brought nothing new. With domains it is: they are to be what all replicas have.
		f.settled, f.agreed = at, time.Time{}
		f.setState(FileApplied)
		return nil
	}
	objections := f.votes.against(now, self)
	if inForce {
		f.setState(FileApplied)
	} else {
		f.setState(FileWaiting, objections...)
	}
	if len(objections) > 0 {
		f.agreed = time.Time{}
		if !inForce && f.store.tracks() && objections[0].by != self.ID {
			f.tellWaiting(now, listed(objections))
		}
		return nil
	}
	if f.agreed.IsZero() {
		f.agreed = now
	}
	agreed := now.Sub(f.agreed)
	if !f.votes.even(at.digest) && agreed < unevenTime || agreed < time.Duration(f.votes.turn(self))*turnTime {
		return nil
	}
	return f.applyAgreed(at)
}

// setApplied notes that the configured rules have been applied: by a node of this run, or
// earlier. f.mu is held.
func (f *follower) setApplied() {
	was := f.state.Load().is
	f.setState(FileApplied)
	switch {
	case f.told != "":
		f.told = ""
		f.log.Info("the configured rules have been applied")
	case was != FileApplied && f.store.Differs(f.rules.set):
		f.log.Info("the active rules differ from the configured rules because they were changed later; keeping the active rules; " +
			"to undo those changes and apply the rule file again, use ringlimit rules put --all")
	}
}

// tellWaiting logs whom this node waits for: at once, and then not with each of them.
func (f *follower) tellWaiting(now time.Time, objections string) {
	if objections == f.told || f.told != "" && now.Sub(f.toldAt) < waitingInterval {
		return
	}
	f.told, f.toldAt = objections, now
	f.log.Info("the configured rules have changed and will take effect once all nodes have the same rules; to apply the rule file now, use ringlimit rules put --all",
		"waiting", objections)
}

// applyAgreed applies the rules that all nodes bring. f.mu is held.
func (f *follower) applyAgreed(at attempt) []diff.Change {
	defer f.warnOfChangesSince(f.store.Rules())
	began := f.store.tracks()
	made, err := f.store.applyConfigured(f.rules, nil)
	if err != nil {
		if f.isWaiting() {
			f.refusals.setPending(err)
		}
		if _, bad := errors.AsType[*rules.Error](err); bad {
			f.settled = at // until something changes
		}
		if f.told != err.Error() {
			f.told = err.Error()
			f.log.Error("all nodes have the same configured rules, but they cannot be applied; keeping the active rules",
				"error", f.store.hiding.LoggedText(err.Error()))
		}
		return nil
	}
	diff.LogChanges(f.log, "the configured rules, which all nodes have", diff.ForLog(f.store.Rules().Keys(), made))
	if began {
		f.setApplied()
		return made
	}
	f.setState(FileApplied)
	if f.store.Differs(f.rules.set) {
		f.log.Warn("the configured rules differ from the cluster's rules and were not applied: " +
			"an earlier version started the cluster and did not record which rules were changed later; " +
			"future changes to the configured rules will take effect; to apply the whole rule file, use ringlimit rules put --all")
	}
	return made
}
