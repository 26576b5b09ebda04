package node

import (
	"fmt"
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

var features = []feature{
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
	{"shadow", func(p *featurePair) { p.shadow = true }, saw("a denial by the shadow limit")},
	{"go_holds", func(p *featurePair) { p.goHolds = true }, saw("held units")},
	{"id_holds", func(p *featurePair) { p.idHolds = true }, saw("a settle by id")},
	{"concurrency", func(p *featurePair) { p.concurrency = true }, saw("a held slot")},
	{"leases", func(p *featurePair) { p.leases = true }, func(p *featurePair) bool {
		return p.has("a lease") || p.hasQueue() // a queue never gets leases
	}},
	{"regions", func(p *featurePair) { p.global = true }, saw("borrowed units")},
	{"lists", func(p *featurePair) { p.lists = true }, saw("a listed request")},
	{"hashed_names", func(p *featurePair) { p.hashed = true }, saw("a hashed name")},
	{"overrides", func(p *featurePair) { p.overrides = true }, charged},
	{"envoy", func(p *featurePair) { p.envoy = true }, saw("a descriptor")},
	{"shared_counter", func(p *featurePair) { p.counter = true }, func(p *featurePair) bool {
		return p.envoy || p.has("a charge of "+p.algorithms[0]) // a domain has no tiers to share with
	}},
	{"forwarder", func(p *featurePair) { p.forwarder = true }, saw("an answer of the forwarder")},
	{"block_for", func(p *featurePair) { p.blocks = true }, saw("a block")},
}

// refusedPairs are the pairs that cannot work, each with the words by which the error names its two features.
var refusedPairs = map[string][]string{
	"leaky_queue+regions": {"leaky_bucket", "regions"},
	"concurrency+regions": {"concurrency", "regions"},
	"regions+envoy":       {"regions", "Envoy"},

	"first_request+regions": {"first_request", "regions"},
	"first_request+envoy":   {"starts"},
	"envoy+block_for":       {"block_for"},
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

// charged reports whether the first rule was charged. A domain has no clients to override it.
func charged(p *featurePair) bool { return p.envoy || p.has("a charge of "+p.algorithms[0]) }

func saw(evidence string) func(*featurePair) bool {
	return func(p *featurePair) bool { return p.has(evidence) }
}

// A featurePair has the rules and the kind of traffic that use two features at once.
type featurePair struct {
	name     string
	tier     string // also the name of its Envoy domain
	features [2]feature
	random   *rand.Rand // for its traffic, which is then the same whichever other pairs run

	algorithms []string // of the limits that count costs; the second limit is smaller
	durability string

	several, refunds, shadow, goHolds, idHolds, concurrency, leases, global, hashed, envoy, forwarder bool

	caller      bool // requests bring their own limit
	callerQuota atomic.Int64
	counter     bool // the rules that count costs get `counter` when an event changes the quota

	lists     bool // see askListed
	resets    bool
	overrides bool // the tier has other limits than its customers, and always: true

	blocks bool // see combination_block_test.go

	evidence sync.Map // of what happened
}

// featurePairs returns all pairs. The seed chooses the settings that neither feature determines.
func featurePairs(random *rand.Rand) []*featurePair {
	anyAlgorithm := []string{"token_bucket", "leaky_bucket", "fixed_window", "sliding_window_log", "sliding_window_counter"}
	anyDurability := []string{"auto", "sync", "disk"}
	var pairs []*featurePair
	for i, first := range features {
		for _, second := range features[i+1:] {
			p := &featurePair{
				name:       first.name + "+" + second.name,
				tier:       fmt.Sprint("pair", len(pairs)),
				features:   [2]feature{first, second},
				random:     rand.New(rand.NewPCG(random.Uint64(), 0)),
				durability: anyDurability[random.IntN(len(anyDurability))],
			}
			first.enable(p)
			second.enable(p)
			for len(p.algorithms) == 0 || p.several && len(p.algorithms) == 1 {
				p.algorithms = append(p.algorithms, anyAlgorithm[random.IntN(len(anyAlgorithm))])
			}
			pairs = append(pairs, p)
		}
	}
	return pairs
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

// A pairRule is a rule that can be written for a tier or for an Envoy domain.
type pairRule struct {
	name      string
	algorithm string
	limit     int64
	shadow    bool
}

func (p *featurePair) rules(quota int64) []pairRule {
	var all []pairRule
	for i, algorithm := range p.algorithms {
		all = append(all, pairRule{name: costRules[i], algorithm: algorithm, limit: quotaOf(i, quota)})
	}
	if p.concurrency {
		all = append(all, pairRule{name: "slots", algorithm: "concurrency", limit: pairSlots})
	}
	if p.shadow {
		all = append(all, pairRule{name: "trial", algorithm: p.algorithms[0], limit: shadowQuota, shadow: true})
	}
	return all
}

// fields returns the fields that are the same in a tier and in a domain. With on_failure: deny, only owners admit.
func (p *featurePair) fields(r pairRule) string {
	fields := "on_failure: deny, algorithm: " + strings.Replace(r.algorithm, leakyQueue, "leaky_bucket", 1)
	fields = strings.Replace(fields, firstRequest, "fixed_window, starts: first_request", 1)
	if p.global {
		fields += ", scope: global"
	}
	if r.algorithm == "concurrency" {
		return fields
	}
	fields += fmt.Sprintf(", window: %v, durability: %s", pairWindow, p.durability)
	if strings.HasPrefix(r.algorithm, "leaky") {
		fields += fmt.Sprint(", burst: ", r.limit-1)
	}
	if p.holdsCosts() {
		fields += fmt.Sprint(", estimate: ", callEstimate)
	}
	return fields
}

// tierQuota is the limit of a rule that the customers override. It would deny most of their calls.
const tierQuota = fullQuota / 10

// overridden reports whether the customers get the rule's limit from an override.
func (p *featurePair) overridden(r pairRule) bool { return p.overrides && r.name == costRules[0] }

// writeOverrides writes the entries of the pair's customers. A domain has no clients.
func (p *featurePair) writeOverrides(clients *strings.Builder, quota int64) {
	if !p.overrides {
		return
	}
	for _, d := range []demand{modestDemand, greedyDemand, idleDemand, lateDemand} {
		fmt.Fprintf(clients, "  %s-%s: {tier: %[1]s, overrides: {%[3]s: {limit: %d}}}\n", p.tier, d.name, costRules[0], quota)
	}
}

// pairRules returns the rule file for the pairs.
func pairRules(pairs []*featurePair, quota int64) string {
	var tiers, clients, domains strings.Builder
	for _, p := range pairs {
		if p.envoy {
			fmt.Fprintf(&domains, "  %s:\n    descriptors:\n", p.tier)
			for _, r := range p.rules(quota) {
				fmt.Fprintf(&domains, "      - {key: %s, shadow_mode: %t, rate_limit: {requests_per_unit: %d, %s}}\n",
					r.name, r.shadow, r.limit, p.fields(r))
			}
			if p.blocks {
				domains.WriteString("      - {key: attempts, rate_limit: {requests_per_unit: 1, unit: second, block_for: 1h}}\n")
			}
			continue
		}
		p.writeOverrides(&clients, quota)
		fmt.Fprintf(&tiers, "  %s:\n", p.tier)
		if p.blocks {
			tiers.WriteString(p.blockingRule())
		}
		for _, r := range p.rules(quota) {
			fields := p.fields(r)
			if r.algorithm == "leaky_bucket" {
				fields += ", delay: false"
			}
			if p.counter && quota != fullQuota && slices.Contains(costRules, r.name) {
				fields += ", counter: " + p.tier + r.name
			}
			if r.name == "second" && p.several {
				fields += ", by: [attribute org]"
			}
			if p.overridden(r) {
				fields += ", always: true"
				r.limit = tierQuota
			}
			fmt.Fprintf(&tiers, "    - {name: %s, shadow: %t, limit: %d, %s}\n", r.name, r.shadow, r.limit, fields)
		}
	}
	return listRules + fmt.Sprintf(`
regions:
  near: {connect: ["%s:7705", "%s:7705", "%s:7705"]}
  far: {connect: ["%s:7705"]}
tiers:
  default:
    - {name: hoard, algorithm: fixed_window, limit: 1000000, window: month, on_failure: deny}
%s
clients:
%s
domains:
  unused: {descriptors: [{key: unused}]}
%s`, host(0), host(1), host(2), host(farHost), &tiers, &clients, &domains)
}
