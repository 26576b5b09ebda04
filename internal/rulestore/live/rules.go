package live

import (
	"cmp"
	"context"
	"crypto/sha256"
	"errors"
	"fmt"
	"log/slog"
	"slices"
	"sync"
	"sync/atomic"
	"time"

	"github.com/ringlimit/ringlimit/internal/advice/diff"
	"github.com/ringlimit/ringlimit/internal/files/keptfile"
	"github.com/ringlimit/ringlimit/internal/overload/recovery"
	"github.com/ringlimit/ringlimit/internal/rules"
	"github.com/ringlimit/ringlimit/internal/status/history"
	"github.com/ringlimit/ringlimit/internal/timing"
	"github.com/ringlimit/ringlimit/membership"
)

// Peers are the nodes of the cluster, as far as rules travel between them.
type Peers interface {
	// Self is this node.
	Self() membership.Member
	// Others lists them. Each member says which rules it has.
	Others() []membership.Member
	// Rules asks a member for the rules that have lacks. Once they are merged, have
	// includes all that the member has, whose digest it returns. What comes with an
	// error can be merged, too, but is not all. The caller may change the list.
	Rules(ctx context.Context, from membership.Member, have *Store) (entries []Entry, digest uint64, err error)
}

// Config is what Rules need. All fields are required, but only [Rules.Commit] and [Rules.Confirm] use Push and Now.
type Config struct {
	Node    string     // its name
	Initial *rules.Set // what this node was configured with, and a cluster without rules begins with
	Empty   *rules.Set // no rules, but the options that all rules here are to have, including which keys are hidden
	// HidesConfigured says that the keys in the configured rules may be credentials.
	HidesConfigured bool
	// Remembered are the members that this node knew when it ran last, itself included; none
	// if it does not know.
	Remembered []membership.NodeID
	// Birth is what the cluster is born with if this node begins it.
	Birth func() Birth
	Peers Peers
	// Push has a member call [Rules.StoreFrom] for this node, and returns the result.
	Push func(ctx context.Context, to membership.Member) error
	// Retries limits the repeated attempts to get a member's rules.
	Retries recovery.Calls
	// Expect is the least number of nodes that the cluster should have, or 0.
	Expect int
	// Now is the clock that orders writes while a node cannot be reached.
	Now func() time.Time
	// Announce tells the other nodes which rules this one has. It is called once at a time.
	Announce func(membership.RulesSummary)
	// Prepare is called after other rules have come in force, once at a time and with the
	// latest ones last.
	Prepare func(*rules.Set)
	// History gets the changes of the rules. If it is nil, the store keeps a history of its own.
	History *history.Log
	Logger  *slog.Logger
}

// Rules are what one node enforces: the cluster's rules, of which it has a Store; or
// provisional ones until it has those.
type Rules struct {
	cfg         Config
	store       *Store
	puller      *puller
	follower    *follower
	roster      *roster
	commits     committer
	provisional atomic.Pointer[rules.Set] // the initial rules, until the store has the cluster's; else nil
	begun       atomic.Bool               // Begin has found the cluster's rules, or made them
	beginning   sync.Mutex                // held while provisional rules end or change
	behind      chan struct{}             // Begin has left provisional rules in force
	changed     chan struct{}             // other rules are in force, and were not prepared yet
	damage      atomic.Pointer[damage]    // see Damaged

	// spelling is held while the store is converted to hidden names, and while a write is derived from names. It also
	// guards nextConversion.
	spelling       sync.Mutex
	nextConversion time.Time // see retryConversion
}

// New makes Rules that have none yet; see Load, Begin and Run.
func New(cfg Config) *Rules {
	store := NewStore(cfg.Node)
	store.peers = cfg.Peers
	store.hiding = cmp.Or(cfg.Empty.Keys().Hiding, store.hiding)
	store.hidesFile = cfg.HidesConfigured
	store.history.log = cmp.Or(cfg.History, store.history.log)
	store.setRules(cfg.Empty) // what comes later has its options
	r := &Rules{
		cfg: cfg, store: store,
		follower: newFollower(store, cfg.Initial, newVotes(time.Now(), cfg.Remembered), cfg.Logger),
		behind:   make(chan struct{}, 1), changed: make(chan struct{}, 1),
	}
	r.roster = newRoster(membership.NodeID(cfg.Node), cfg.Remembered, time.Now())
	r.commits = committer{turn: make(chan struct{}, 1), timedOut: map[membership.NodeID]time.Time{}}
	r.puller = newPuller(store, cfg.Peers, r.rulesCame, cfg.Logger)
	r.puller.retries = cfg.Retries
	r.puller.merge = r.merge
	r.provisional.Store(cfg.Initial)
	timing.Signal(r.changed)
	return r
}

// ErrNoRules is the answer to a change of rules at a node that could not get those
// of its cluster: the change would be taken for an earlier one than theirs.
var ErrNoRules = errors.New("ringlimit: this node has not received the cluster's rules yet; change them on another node")

// Store is this node's copy of the cluster's rules.
func (r *Rules) Store() *Store { return r.store }

// Clusters returns the ids of the cluster, sorted; see [Store.Clusters]. There is one at
// least after Begin, unless the rules are provisional.
func (r *Rules) Clusters() []string { return r.store.Clusters() }

// Summary tells the others which rules this node has.
func (r *Rules) Summary() membership.RulesSummary {
	is := r.store.Summary()
	return membership.RulesSummary{Version: is.Version, Digest: is.Digest, File: r.follower.file.Load()}
}

// Set returns what this node enforces: the shared rules, and the tiers and rules that its configured rules add to them.
func (r *Rules) Set() *rules.Set {
	if s := r.provisional.Load(); s != nil {
		return withoutEndedOverrides(s)
	}
	return withoutEndedOverrides(r.store.enforced.Load())
}

// Shared returns the rules that changes apply to: those of the cluster, or provisional ones until this node has them.
func (r *Rules) Shared() *rules.Set {
	if s := r.provisional.Load(); s != nil {
		return withoutEndedOverrides(s)
	}
	return withoutEndedOverrides(r.store.Rules())
}

// ETag is an entity tag of all that Shared has, quotes included.
func (r *Rules) ETag() string {
	if s := r.provisional.Load(); s != nil { // the summary is of the store
		sum := sha256.Sum256(s.LimitsJSON())
		return fmt.Sprintf(`"own-%x"`, sum[:8])
	}
	is := r.store.Summary()
	return fmt.Sprintf(`"%d-%016x"`, is.Version, is.Digest)
}

// Entity is a tier or client of Shared as it was written, and its entity tag.
func (r *Rules) Entity(name rules.EntityName) (body []byte, etag string, ok bool) {
	if s := r.provisional.Load(); s != nil {
		if body, ok = s.Entity(name); !ok {
			return nil, "", false
		}
		return body, initialEntry(name, body).ETag(), true
	}
	e, ok := r.store.Get(name)
	if !ok {
		return nil, "", false
	}
	return e.Body, e.ETag(), true
}

// Put is the store's, or ErrNoRules.
func (r *Rules) Put(name rules.EntityName, body []byte, p Precondition) (was, is Entry, err error) {
	if r.provisional.Load() != nil {
		return Entry{}, Entry{}, ErrNoRules
	}
	return r.store.Put(name, body, p)
}

// Delete is the store's, or ErrNoRules.
func (r *Rules) Delete(name rules.EntityName, p Precondition) (was, is Entry, err error) {
	if r.provisional.Load() != nil {
		return Entry{}, Entry{}, ErrNoRules
	}
	return r.store.Delete(name, p)
}

// Configure takes set in the place of Config.Initial, and writes what differs between the two
// and was not applied yet. nil: this node's rules cannot be read, and it leaves it to the others
// which are to be applied.
func (r *Rules) Configure(set *rules.Set) ([]diff.Change, error) {
	r.beginning.Lock()
	defer r.beginning.Unlock()
	defer timing.Signal(r.store.changed) // the others are told which rules this node has now
	set = r.store.spelled(set)
	before := r.provisional.Load()
	if before == nil || set == nil {
		return r.follower.configure(set)
	}
	r.follower.replace(set)
	r.provisional.Store(set)
	return changesBetween(before, set), nil
}

// Rename takes set in the place of the configured rules, which say the same and have other names for
// some clients. It writes nothing: whether they are to be applied is decided as before.
func (r *Rules) Rename(set *rules.Set) {
	r.beginning.Lock()
	defer r.beginning.Unlock()
	set = r.store.spelled(set)
	r.follower.rename(set)
	if r.provisional.Load() != nil {
		r.provisional.Store(set)
	}
	timing.Signal(r.store.changed) // the others are told which rules this node has now
}

// FileState says what became of the configured rules: FileBroken, FileWaiting, FileApplied, or
// nothing if there are none. waitsFor names the nodes that keep them from being applied.
func (r *Rules) FileState() (state string, waitsFor []string) {
	is := r.follower.state.Load()
	waitsForOthers := slices.ContainsFunc(is.waitsFor, func(name string) bool { return name != r.cfg.Node })
	if r.follower.refusals.broken(waitsForOthers) {
		return FileBroken, is.waitsFor
	}
	return is.is, is.waitsFor
}

// Load reads the rules that dir has, and keeps them there from now on. If there are any, they
// take effect. If they are damaged, Load succeeds, and leaves the decision to [Rules.Recover].
func (r *Rules) Load(dir string) error {
	warnings, err := r.store.keepIn(dir)
	if lost, ok := errors.AsType[*keptfile.LostError](err); ok {
		r.cfg.Logger.Warn("the stored rules are damaged; this node serves only if another node has the rules", "error", lost.Unwrap())
		r.damage.Store(&damage{dir, err})
		return nil
	}
	warn(r.cfg.Logger, warnings)
	r.beginning.Lock()
	r.respellConfigured()
	r.beginning.Unlock()
	if r.store.Empty() {
		return err
	}
	r.endProvisional()
	r.spelling.Lock()
	defer r.spelling.Unlock()
	r.convertIfDue(time.Now()) // the node may be stopped before it has a cluster
	return err
}

func warn(log *slog.Logger, warnings []string) {
	for _, w := range warnings {
		log.Warn("rules", "problem", w)
	}
}

// Run exchanges rules with the other nodes, and tells of changed ones, until ctx ends.
func (r *Rules) Run(ctx context.Context) {
	var running sync.WaitGroup
	running.Go(func() { r.puller.run(ctx) })
	running.Go(func() { r.beginLate(ctx) })
	running.Go(func() { onSignal(ctx, r.store.Changed(), r.announce) })
	running.Go(func() { onSignal(ctx, r.changed, func() { r.cfg.Prepare(r.Set()) }) })
	running.Go(func() { r.follow(ctx) })
	running.Go(func() { r.expire(ctx) })
	running.Go(func() { onSignal(ctx, r.roster.changed, r.recordMembers) })
	running.Wait()
}

// MembersChanged says that Others gives other members now. It never blocks.
func (r *Rules) MembersChanged() {
	r.roster.see(r.cfg.Peers.Others(), time.Now())
	timing.Signal(r.puller.news)
}

// Begin puts the cluster's rules in force, or the initial ones where there are none. A
// node that cannot get what others have never makes the initial rules the cluster's: an
// old file must not win over what was written since. Without any rules the node enforces
// the initial ones by itself, provisionally. Run has to be running. Begin may be called again.
func (r *Rules) Begin(ctx context.Context) {
	caught := r.puller.catchUp(ctx)
	if ctx.Err() != nil {
		return
	}
	if caught || !r.store.Empty() { // a store that has rules keeps them
		r.initialize()
		return
	}
	r.cfg.Logger.Error("cannot get the rules from any member; this node enforces only its configured rules, rejects rule changes, and keeps retrying")
	timing.Signal(r.behind)
}

// beginLate goes on where Begin has given up: it waits for the cluster's rules to come after
// all, or for there to be no member that has any.
func (r *Rules) beginLate(ctx context.Context) {
	select {
	case <-r.behind:
	case <-ctx.Done():
		return
	}
	if r.puller.await(ctx, progress.even) {
		r.initialize()
		r.cfg.Logger.Info("the cluster's rules are active")
	}
}

// initialize makes the configured rules those of a cluster that has none.
func (r *Rules) initialize() {
	r.spelling.Lock()
	defer r.spelling.Unlock()
	r.convertIfDue(time.Now())
	r.beginning.Lock()
	defer r.beginning.Unlock()
	began, err := r.store.Initialize(r.follower.configured(), r.cfg.Birth())
	if err != nil {
		r.cfg.Logger.Error("the rules are active, but will be lost when this node restarts", "error", err)
	}
	if began {
		freeLists(r.store.size())
	}
	r.provisional.Store(nil)
	r.follower.begin()
	if tiers := r.store.tiersWithAdditions(); len(tiers) > 0 {
		r.cfg.Logger.Info("the configured rules add tiers or rules that the cluster does not have yet; this node enforces them now", "tiers", tiers)
	}
	r.begun.Store(true)
	r.store.keepHistory(time.Now)
	timing.Signal(r.roster.changed)
	timing.Signal(r.changed)
}

// rulesCame is called when the store has the rules of the other members.
func (r *Rules) rulesCame() {
	r.endProvisional()
	r.repairLists(time.Now())
}

// endProvisional puts the store's rules in force.
func (r *Rules) endProvisional() {
	r.beginning.Lock()
	defer r.beginning.Unlock()
	if r.provisional.Swap(nil) != nil {
		timing.Signal(r.changed)
	}
}

// follow applies the configured rules when it is time to, until ctx ends.
func (r *Rules) follow(ctx context.Context) {
	// Wait a whole interval at first, to give nodes that start together time to find each other.
	due := time.After(followInterval)
	for {
		select {
		case <-due:
			due = timing.NextMultiple(followInterval)
			r.store.expireFormerCounters(time.Now())
			r.store.endOverrides(time.Now())
			r.store.saveAfterHang()
			self := r.cfg.Peers.Self()
			self.Rules = r.Summary()
			r.follower.hear(time.Now(), append(r.cfg.Peers.Others(), self))
			if r.begun.Load() {
				r.repairLists(time.Now())
				r.applyIfDue(self)
				if err := r.store.forgetCustomers(time.Now()); err != nil {
					r.cfg.Logger.Warn("cannot save the rules after dropping the records of deleted clients and accounts", "error", err)
				}
			}
		case <-ctx.Done():
			return
		}
	}
}

// applyIfDue applies the configured rules, and converts the cluster to hidden names, if it is time to.
func (r *Rules) applyIfDue(self membership.Member) {
	r.spelling.Lock()
	defer r.spelling.Unlock()
	r.follower.look(time.Now(), self)
	r.convertIfDue(time.Now())
}

// announce tells the others of changed rules. Nothing else does, so that the latest is
// announced last; and what takes longer is done beside it.
func (r *Rules) announce() {
	timing.Signal(r.changed)
	r.cfg.Announce(r.Summary())
}

// onSignal calls do each time that the channel receives, until ctx ends.
func onSignal(ctx context.Context, signal <-chan struct{}, do func()) {
	for {
		select {
		case <-signal:
			do()
		case <-ctx.Done():
			return
		}
	}
}
