// Package scenario is a part of the test harness that reads the limits, faults and bounds of a run from a YAML file.
//
// This package is part of the test harness: programs should use the packages ringlimit (to embed a node),
// client (to call a cluster) and ringlimittest (in tests) instead.
package scenario

import (
	"fmt"
	"slices"
	"time"
)

// A Scenario is one experiment.
type Scenario struct {
	Name   string // of its file
	About  string // one sentence for the reader
	Nodes  int    // how many to begin with, unless the caller says otherwise
	Needs  int    // fewer make no sense
	Start  Start
	From   string // git revision of the program that the nodes begin with; a restart upgrades them. Empty: the one under test
	Net    Net
	Serve  []string // flags of every node, beside the harness's own
	Secret bool     // clients say that their keys are secrets
	Files  int      // how many file descriptors a node may have; 0: as many as we
	Memory int64    // how many bytes of memory a node gets, by a cgroup; 0: as many as we
	Data   bool     // each node has a data directory, which it finds again after a restart
	Disk   int64    // how many bytes the file system of that directory has; 0: it is this machine's
	Join   JoinBy
	Client Client
	Holds  Holds
	Counts []Class
	Rules  map[string]map[string]int64 // further rule files: by name, then by class, the limit in place of its own
	Steps  []Step
	Bounds Bounds

	Throttles bool // a step limits CPU time, so each node needs a cgroup
	Overloads bool // a step overloads the nodes, so they need the rules for that
	Audits    bool // a step audits the usage, so the clients record the decision of each rule

	Regions   []Region      // none: there is one cluster
	LinkDelay time.Duration // between regions, each way

	Zones []string // assigned to the nodes in turn; empty: the nodes have no zone

	Platform *Platform // nil: the nodes are servers

	// Instances is how many instances of a service use the nodes through RINGLIMIT_SERVERS. They get the load, and are
	// frozen between requests. With 0, the nodes get the load.
	Instances int
}

// Start says how the first nodes come up.
type Start string

// OneByOne starts one node alone and then all others, which join it. Together
// starts all at once, each with all as --join. BySteps leaves it to a step.
const (
	OneByOne Start = "one_by_one"
	Together Start = "together"
	BySteps  Start = "by_steps"
)

// JoinBy says which join addresses a node is told.
type JoinBy string

// ByRunning tells a node of those that run or start with it. ByAddresses tells each of
// all that there are, whether they run or not, as a fixed configuration does. ByName tells
// each one name, which the harness resolves; see Names.
const (
	ByRunning   JoinBy = "running"
	ByAddresses JoinBy = "addresses"
	ByName      JoinBy = "name"
)

// Net says where the nodes live.
type Net string

// On Loopback the nodes share this machine's network. With Namespaces each has
// one of its own, which takes privileges, and only there links can be cut.
// Switched is the same with a switch of ours in between, which costs more, and
// only there links can be slow.
const (
	Loopback   Net = "loopback"
	Namespaces Net = "namespaces"
	Switched   Net = "switch"
)

// Client is how the load behaves.
type Client struct {
	Patience time.Duration // it gives up waiting for an answer after this
	Hot      int           // percent of the load that goes to the first key
}

// OnDisk is the durability of rules whose charges are on disk before they are answered.
const OnDisk = "disk"

// Async is the durability of rules whose answers never wait for the replica. A crash loses their latest charges.
const Async = "async"

// Class is a rule of the run and how many keys it limits. Times and limits are
// as in a rule file.
type Class struct {
	Name       string
	Algorithm  string
	Limit      int64
	Window     time.Duration
	Burst      int64 // as the rule says it; see Capacity
	OnFailure  string
	Durability string
	Scope      string // Global, or another word for a count in each cluster
	Keys       int
	Once       bool  // for Flood: each key is asked for once, by nothing else
	NeverFull  bool  // the load never reaches the limit: Fill skips the keys, and every denial is wrong
	Reserve    int64 // what each request holds of a rule with a window; 0: its keys are checked

	Costs       []int    // each request costs one of these, chosen at random; empty: 1
	With        []string // each request also counts toward a random key of each of these classes
	ByAttribute bool     // another class names it in With, so its keys are values of an attribute with its name
}

// Slack is U, what a crash of the owner may let through beyond the limit: what
// the rule allows to be admitted before the standby has a copy. The loss of an Async rule is bounded by time instead.
func (c *Class) Slack() int64 {
	if c.Durability == "sync" || c.Durability == OnDisk || c.Durability == Async {
		return 0
	}
	if c.Window == 0 || c.Scope == Global { // a concurrency limit has no window
		return c.Limit / 100
	}
	inFiveSeconds := c.Limit * 5000 / max(1, c.Window.Milliseconds())
	return max(c.Limit/100, inFiveSeconds)
}

// Step is one thing to do; exactly one field is set. Steps run one after the
// other, beside the load.
type Step struct {
	Line int // in the file

	Load    *Load
	Fill    *Fill
	Flood   *Fill // each key that is for once
	Wait    time.Duration
	Fresh   bool          // go on with new keys
	Settle  time.Duration // wait until all nodes see each other, at most so long
	Join    *Join
	Signal  *Signal
	Pause   *Pause
	Start   Target // those that are down
	Restart *Restart
	Setup   *Setup
	Await   *Await
	Names   Names
	Disk    *Disk
	Begin   Target // they are told to serve with those that are there
	Forget  bool   // the keys are new from here on, under the same names
	Resets  Resets
	Limit   *Limit
	Cut     *Cut
	Heal    bool
	Attack  *Attack
	Random  *Random
	Repeat  *Repeat
	Expect  *Expect
	Region  *RegionStep
	Links   Links

	Throttle    *Throttle
	Overload    *Overload
	Deploy      *Deploy
	KillClients int // so many of Holds.Clients die, and others take their places

	Freeze    Target        // gets SIGSTOP, and stays stopped during the following steps
	Resume    Target        // gets SIGCONT
	ResetKeys time.Duration // reset the usage of every key, within this time

	// Audit ends the load, and compares the usage of every key with its allowed requests. Reports and refunds may
	// take this long to arrive.
	Audit time.Duration
}

// Load is checks a second from here on; nothing ends it.
type Load struct {
	Steady, Bursty int
	Regions        map[string]int // how much of it each region gets, by weight; empty: all nodes get the same
}

// Fill asks for every key until its owner refuses it.
type Fill struct {
	Within   time.Duration
	EachNode bool // through each node in turn
}

// Join adds new nodes.
type Join struct {
	Count int
	Ready bool          // wait until they are
	Clock time.Duration // by which its monotonic clock is ahead of the others'
	Alien bool          // with another secret: it must find no way in
	Build string        // the fault that its program is built with, if not as the others'
	// Refused is what it must say as it ends by itself, none of the cluster;
	// empty: it is welcome.
	Refused string
}

// Signal ends processes. Wait is how long the harness waits for their exit; 0
// does not wait.
type Signal struct {
	Kill  bool // SIGKILL; else SIGTERM
	Nodes Target
	Wait  time.Duration
}

// Pause stops a process and lets it go on.
type Pause struct {
	Nodes Target
	For   time.Duration
}

// Throttle limits the CPU time of each of the nodes.
type Throttle struct {
	Nodes   Target
	Percent int           // of one core
	For     time.Duration // 0: the limit stays during the following steps
}

// Restart ends and starts each of the nodes in turn, under its old name and
// addresses.
type Restart struct {
	Nodes  Target
	Kill   bool
	Down   time.Duration // how long it stays away
	Settle time.Duration // before the next; 0: do not wait
	Back   bool          // as the program that the nodes began with; see Scenario.From
}

// Setup is what changes in how nodes are started, from their next start on.
type Setup struct {
	Nodes       Target
	Clock       *time.Duration // by which the wall clock is ahead of this machine's, or behind
	Serve       []string       // further flags, in the place of those that an earlier Setup has given; nil: no change
	Rules       string         // their rule file: OwnRules, or the name of one of the scenario's
	Data        string         // their data directory: OwnData, NewData, or the number of the node whose it is
	CountersOf  string         // the number of the node from whose own data directory their counters are copied; empty: they keep theirs
	Secrets     []string       // names of the cluster's secrets that they accept, the latest first; also those that run follow it
	Certificate *Certificate   // for the connections between nodes; also those that run follow it
	Back        *bool          // whether they are the program that the nodes began with; see Scenario.From
}

// Certificate has a node trust an authority, and show a certificate of it.
type Certificate struct {
	Authority string        // any name
	For       time.Duration // how long the certificate lasts; 0: the node gets none
}

// What a Setup can name beside the scenario's rule files and the nodes.
const (
	OwnRules = "own" // the file with the limits of the classes
	OwnData  = "own"
	NewData  = "new" // an empty one
)

// Await waits until each node shows a text.
type Await struct {
	Nodes  Target
	In     View
	Text   string
	Within time.Duration
}

// View is where a node shows something.
type View string

// InReady is status and text of /readyz. InLog is what the node's process has printed.
// InRules are the rules of the default tier, as the node has them.
const (
	InReady   View = "readyz"
	InLog     View = "log"
	InMetrics View = "metrics"
	InRules   View = "rules"
)

// Names is how the nodes' name is resolved from here on; see ByName.
type Names string

// AllNames are all nodes that run, ReadyNames those of them that are ready. NoNames is the
// answer that there is no such host, FailingNames one that something is wrong, and SilentNames none.
const (
	AllNames     Names = "running"
	ReadyNames   Names = "ready"
	NoNames      Names = "nobody"
	FailingNames Names = "failing"
	SilentNames  Names = "silent"
)

// Disk uses up all room on the nodes' disks, or gives it back.
type Disk struct {
	Nodes Target
	Full  bool
}

// Limit changes the limit of a rule at one node, which tells the others.
type Limit struct {
	Node  Target
	Class string
	To    int64
}

// Resets notes when every key's budget is back, or compares it with the note.
type Resets string

// The two uses of Resets.
const (
	NoteResets    Resets = "note"
	CompareResets Resets = "compare"
)

// Cut harms the network between two groups of nodes.
type Cut struct {
	From, To []int
	Both     bool // also from To to From
	Only     Traffic
	Percent  int  // of the packets that are lost
	Reject   bool // answer like a dead process instead of dropping

	// A Cut with a Delay loses nothing: each way, every packet takes so long, give
	// or take Jitter at most.
	Delay, Jitter time.Duration
}

// Traffic is a kind of packets; empty is all.
type Traffic string

// The kinds of traffic that can be cut alone.
const (
	UDP    Traffic = "udp"
	TCP    Traffic = "tcp"
	Gossip Traffic = "gossip" // both of the gossip port
	Peer   Traffic = "peer"   // checks and hand-overs between nodes
	// ToPeer is what is sent to the peer port, but not what comes from it: the lot of a node
	// behind a firewall.
	ToPeer Traffic = "to_peer"
	// Large is every packet of more than 1,200 bytes, as on a path whose MTU is set wrongly.
	Large Traffic = "large"
)

// Attack sends what is no request to nodes' ports.
type Attack struct {
	Kind        AttackKind
	Nodes       Target
	Connections int // of SlowHeaders
	For         time.Duration
}

// AttackKind says how.
type AttackKind string

// Garbage sends nonsense to every port, TCP and UDP. SlowHeaders opens HTTP
// connections and never comes to the end of a request.
const (
	Garbage     AttackKind = "garbage"
	SlowHeaders AttackKind = "slow_headers"
)

// Random does one harm after another, as the seed has it.
type Random struct {
	For   time.Duration
	Pause time.Duration // between them
	Kinds []string      // of RandomKinds
}

// RandomKinds lists what Random can do: end a node by a signal and replace it,
// stop one for a while, add one and take another away, or cut one off.
func RandomKinds() []string { return []string{"kill", "terminate", "pause", "join", "cut"} }

// Repeat does its steps several times.
type Repeat struct {
	Times int
	Steps []Step
}

// ClockBuild is the program whose wall clock the harness sets; see package fault.
const ClockBuild = "clock"

// Builds lists, each once, the builds that nodes run beside the one under test.
func Builds(steps []Step) (names []string) {
	for i := range steps {
		switch s := &steps[i]; {
		case s.Repeat != nil:
			names = append(names, Builds(s.Repeat.Steps)...)
		case s.Join != nil && s.Join.Build != "":
			names = append(names, s.Join.Build)
		case s.Setup != nil && s.Setup.Clock != nil:
			names = append(names, ClockBuild)
		}
	}
	slices.Sort(names)
	return slices.Compact(names)
}

// Count is how many steps there are, repetitions included.
func Count(steps []Step) (n int) {
	for i := range steps {
		if r := steps[i].Repeat; r != nil {
			n += r.Times * Count(r.Steps)
		} else {
			n++
		}
	}
	return n
}

// Target chooses nodes.
type Target string

// What a target can be, besides one or several numbers of nodes.
const (
	Any     Target = "any" // one that runs, by the seed
	All     Target = "all" // all that run
	AllButA Target = "all_but_one"
	OwnerOf Target = "owner"   // of the first key
	Standby Target = "standby" // of the first key
	Pair    Target = "owner_and_standby"
	Newest  Target = "newest" // the last that joined
	Down    Target = "down"   // all that do not run
)

// Bounds is what the run must keep. A nil or zero bound is not judged, except
// that Extra and Fallback always are.
type Bounds struct {
	Extra      Share         // admissions by owners beyond A, for one key, of its limit
	Slack      int           // … plus the rule's U so many times: crashes
	Recent     time.Duration // … plus what the key was charged so long before a SIGKILL
	Stopping   bool          // … plus what it was charged while nodes ended after SIGTERM, and Recent before
	Unanswered Share         // checks without an owner's verdict, of all
	Homeless   Share         // checks that found no node ready, of all
	Missing    Share         // by which one key is refused below its limit, of that
	Dark       time.Duration // after a SIGKILL, for the dead node's keys
	Exit       time.Duration // from SIGTERM to exit code 0
	Resets     time.Duration // by which a reset may move
	Ready      time.Duration // from a node's start to its readiness
	Thawed     bool          // what a paused process found on waking is not charged
	Counted    bool          // the usage of each key equals the requests that were allowed, but for calls in flight
	Growth     Share         // of memory, goroutines and files from the second to the last quarter of the run; a percentage, or 0: not judged

	StaysUsedUp bool          // a node that has seen an owner refuse a key admits it from no source
	EveryWindow bool          // Extra holds in every window of a sliding log, and not only over the life of a key
	Latency     time.Duration // of 999 checks in 1,000
	Free        time.Duration // for which a slot of a concurrency limit is taken by nobody
	KeepsUsage  bool          // no more usage is lost than Extra and Slack allow, by the answers of owners and by the final counters

	NoNewLimit bool          // after an owner has denied a key, no owner allows it, and on_failure allows less than its limit
	Unowned    time.Duration // for which no node gets an owner's decision for a key

	NeverTwice   bool          // no key's usage may exceed its allowed requests, whatever Counted tolerates
	Miscounted   Share         // of the allowed requests; if set, Counted tolerates this difference instead of the calls in flight
	WrongDenials Share         // checks that on_failure denied although their key had room, of its decisions; always judged
	Ownerless    time.Duration // for which a node gets no owner's decision for a key while the network is intact
	Local        Local

	UnansweredInRollout *Share // as Unanswered, of the checks during each rollout
}

// Local selects the bound for on_failure: local.
type Local string

// The bounds for each window, with a limit of L on N nodes.
const (
	OneFault      Local = "one_fault"      // L extra; one node is slow or cut off, or the network splits in two
	SeveralFaults Local = "several_faults" // L and N - 2 shares extra
	OnlyShares    Local = "only_shares"    // L in all, because the nodes that fall back reach no copy
)

// Share is a number, a percentage, or no bound.
type Share struct {
	Unbounded bool
	ByEvents  bool // of Extra: what the events in the life of each key excuse
	Percent   float64
	Count     int64
}

// Of is the bound in units of whole.
func (s Share) Of(whole int64) int64 {
	return s.Count + int64(s.Percent*float64(whole)/100)
}

func (s Share) String() string {
	switch {
	case s.Unbounded:
		return "any"
	case s.ByEvents:
		return "by_events"
	case s.Percent != 0:
		return fmt.Sprintf("%g%%", s.Percent)
	}
	return fmt.Sprint(s.Count)
}
