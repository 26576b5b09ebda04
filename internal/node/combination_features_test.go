package node

import (
	"math/rand/v2"
	"slices"
	"strings"
	"sync"
	"sync/atomic"
	"time"
)

// A feature is a row of the combination test.
type feature struct {
	name string
	// enable turns the feature on for a pair.
	enable func(*featurePair)
	// happened reports whether the pair's traffic really used the feature.
	happened func(*featurePair) bool
}

// mainFeatures change how units are counted, or what an event may cost. Each pair of them runs by itself.
var mainFeatures = []feature{
	algorithmFeature("token_bucket"),
	algorithmFeature("leaky_bucket"),
	algorithmFeature(leakyQueue),
	algorithmFeature("fixed_window"),
	algorithmFeature(firstRequest),
	algorithmFeature("sliding_window_log"),
	algorithmFeature("sliding_window_counter"),
	{"several_limits", func(p *featurePair) { p.several = true }, saw("a charge of two limits")},
	{"refunds", func(p *featurePair) { p.refunds = true }, saw("a refund")},
	{"resets", func(p *featurePair) { p.resets = true }, saw("a reset")},
	{"go_holds", func(p *featurePair) { p.goHolds = true }, saw("held units")},
	{"id_holds", func(p *featurePair) { p.idHolds = true }, saw("a settle by id")},
	{"concurrency", func(p *featurePair) { p.concurrency = true }, saw("a held slot")},
	{"leases", func(p *featurePair) { p.leases = true }, func(p *featurePair) bool {
		return p.has("a lease") || p.hasQueue() // a queue never gets leases
	}},
	{"regions", func(p *featurePair) { p.global = true }, saw("borrowed units")},
	{"envoy", func(p *featurePair) { p.envoy = true }, saw("a descriptor")},
}

// bundledFeatures excuse nothing in the ledger, so several of them can meet a main feature at once.
var bundledFeatures = []feature{
	{"shadow", func(p *featurePair) { p.shadow = true }, saw("a denial by the shadow limit")},
	{"lists", func(p *featurePair) { p.lists = true }, saw("a listed request")},
	{"hashed_names", func(p *featurePair) { p.hashed = true }, saw("a hashed name")},
	{"forwarder", func(p *featurePair) { p.forwarder = true }, saw("an answer of the forwarder")},
	{"block_for", func(p *featurePair) { p.blocks = true }, saw("a block")},
	{"overrides", func(p *featurePair) { p.overrides = true }, sawInTier("more than the tier's limit")},
	{"billing_day", func(p *featurePair) { p.billingDay = true }, func(p *featurePair) bool {
		return p.has("a month with a billing day") || !p.usesBillingDay()
	}},
	{"shared_counter", func(p *featurePair) { p.counter = true }, func(p *featurePair) bool {
		return p.addsCounter || sawInTier("a charge in the twin tier")(p)
	}},
	{"always", func(p *featurePair) { p.always = true }, sawInTier("a charge on the unlimited route")},
	{"attributes", func(p *featurePair) { p.by = append(p.by, "attribute org") }, sawInTier("a charge of a colleague")},
	{"everyone", func(p *featurePair) { p.by = append(p.by, "everyone") }, sawInTier("a charge of a colleague")},
	{"accounts", func(p *featurePair) { p.by = append(p.by, "account") }, sawInTier("a charge of a colleague")},
}

var features = slices.Concat(mainFeatures, bundledFeatures)

// refusedPairs are the pairs that cannot work, each with the words by which the error names its two features.
var refusedPairs = map[string][]string{
	"leaky_queue+regions": {"leaky_bucket", "regions"},
	"concurrency+regions": {"concurrency", "regions"},
	"regions+envoy":       {"regions", "Envoy"},

	"first_request+regions": {"first_request", "regions"},
	"first_request+envoy":   {"starts"},
	"envoy+block_for":       {"block_for"},

	"overrides+attributes": {"overrides", "does not count by client"},
	"overrides+everyone":   {"overrides", "does not count by client"},
	"attributes+everyone":  {"everyone", "other entries"},
	"everyone+accounts":    {"everyone", "other entries"},
}

// leakyQueue is a leaky_bucket that delays requests.
const leakyQueue = "leaky_queue"

// firstRequest is a fixed_window that starts at the first request.
const firstRequest = "first_request"

func algorithmFeature(name string) feature {
	return feature{
		name:     name,
		enable:   func(p *featurePair) { p.algorithms = append(p.algorithms, name) },
		happened: saw("a charge of " + name),
	}
}

// sawInTier is saw for a feature of tiers and clients. An Envoy domain has neither.
func sawInTier(evidence string) func(*featurePair) bool {
	return func(p *featurePair) bool { return p.envoy || p.has(evidence) }
}

func saw(evidence string) func(*featurePair) bool {
	return func(p *featurePair) bool { return p.has(evidence) }
}

// A featurePair has the rules and the kind of traffic that use two features at once, or a feature and a bundle.
type featurePair struct {
	name     string
	tier     string // also the name of its Envoy domain
	features []feature
	random   *rand.Rand // for its traffic, which is then the same whichever other pairs run

	algorithms []string // of the limits that count costs; the second limit is smaller
	durability string
	demands    []demand // of its customers

	several, refunds, shadow, goHolds, idHolds, concurrency, leases, global, hashed, envoy, forwarder bool

	caller      bool // requests bring their own limit
	callerQuota atomic.Int64

	lists  bool // see askListed
	resets bool
	blocks bool // see combination_block_test.go

	overrides   bool     // the tier has a smaller limit than its customers
	billingDay  bool     // fixed windows are months, and only the customers' months end during a run
	always      bool     // requests take a route with an unlimited rule, which must not replace the other rules
	by          []string // what the rules count by, if not by client; each customer then alternates between two keys
	counter     bool     // customers alternate between two tiers that share their counters, unless addsCounter is set
	addsCounter bool     // there is one tier, and the event adds `counter` to its rules

	evidence sync.Map // of what happened
}

// newPair turns the features on. The seed chooses the settings that no feature determines.
func newPair(random *rand.Rand, tier string, enabled ...feature) *featurePair {
	anyAlgorithm := []string{"token_bucket", "leaky_bucket", "fixed_window", "sliding_window_log", "sliding_window_counter"}
	anyDurability := []string{"auto", "sync", "disk"}
	p := &featurePair{
		tier:       tier,
		features:   enabled,
		random:     rand.New(rand.NewPCG(random.Uint64(), 0)),
		durability: anyDurability[random.IntN(len(anyDurability))],
	}
	var names []string
	for _, f := range enabled {
		names = append(names, f.name)
		f.enable(p)
	}
	p.name = strings.Join(names, "+")
	if p.billingDay && len(p.algorithms) == 0 {
		p.algorithms = []string{"fixed_window"}
	}
	if p.caller { // a caller's leaky_bucket is always a queue
		anyAlgorithm = slices.DeleteFunc(anyAlgorithm, func(name string) bool { return name == "leaky_bucket" })
	}
	for len(p.algorithms) == 0 || p.several && len(p.algorithms) == 1 {
		p.algorithms = append(p.algorithms, anyAlgorithm[random.IntN(len(anyAlgorithm))])
	}
	p.demands = p.chooseDemands()
	return p
}

// uses reports whether the pair has all the features with these names.
func (p *featurePair) uses(names ...string) bool {
	for _, name := range names {
		if !slices.ContainsFunc(p.features, func(f feature) bool { return f.name == name }) {
			return false
		}
	}
	return true
}

func (p *featurePair) note(evidence string) { p.evidence.Store(evidence, true) }

func (p *featurePair) has(evidence string) bool {
	_, found := p.evidence.Load(evidence)
	return found
}

// unusedFeatures returns the names of the features that the traffic has not used.
func (p *featurePair) unusedFeatures() []string {
	var unused []string
	for _, f := range p.features {
		if !f.happened(p) {
			unused = append(unused, f.name)
		}
	}
	return unused
}

func (p *featurePair) hasQueue() bool { return slices.Contains(p.algorithms, leakyQueue) }

// holdsCosts reports whether a call holds an estimate, and is charged when it ends.
func (p *featurePair) holdsCosts() bool { return p.goHolds || p.idHolds }

// reserves reports whether a call holds anything.
func (p *featurePair) reserves() bool { return p.holdsCosts() || p.concurrency }

const (
	// pairWindow is so long that less than one unit refills during a run. A perfect counter is then a sum. One
	// window ends during each run.
	pairWindow = 8760 * time.Hour
	// fullQuota is the limit of a pair's first rule, until an event changes it.
	fullQuota    = 100_000
	callEstimate = 15_000
	pairSlots    = 3
	shadowQuota  = 400
)

// costRules are the names of the rules that count costs.
var costRules = []string{"first", "second"}

// quotaOf returns the limit of the rule costRules[i].
func quotaOf(i int, quota int64) int64 { return quota - int64(i)*quota/5 }
