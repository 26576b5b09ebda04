package node

import (
	"math/rand/v2"
	"slices"
	"strings"

	"github.com/ringlimit/ringlimit/limit"
)

// callerFeature is the row for limits that the caller names. A request brings only one limit, which has only
// some fields of a rule, so this row meets only the features in callerPartners.
var callerFeature = feature{"caller_limits", func(p *featurePair) { p.caller = true }, saw("a caller's limit")}

var callerPartners = []string{
	"token_bucket", leakyQueue, "fixed_window", firstRequest, "sliding_window_log", "sliding_window_counter",
	"refunds", "resets", "go_holds", "id_holds", "leases", "lists", "hashed_names", "forwarder",
}

func callerPairs(random *rand.Rand) []*featurePair {
	var pairs []*featurePair
	for _, partner := range features {
		if !slices.Contains(callerPartners, partner.name) {
			continue
		}
		p := newPair(random, "caller_"+partner.name, partner, callerFeature)
		p.callerQuota.Store(fullQuota)
		pairs = append(pairs, p)
	}
	return pairs
}

// callerLimit returns the limit that the pair's requests bring along, or nil.
func (p *featurePair) callerLimit() *limit.CallerLimit {
	if !p.caller {
		return nil
	}
	l := &limit.CallerLimit{Name: costRules[0], Limit: p.callerQuota.Load(), Window: pairWindow, OnFailure: limit.FailDeny}
	l.Algorithm, _ = limit.ParseAlgorithm(strings.Replace(p.algorithms[0], leakyQueue, "leaky_bucket", 1))
	if p.algorithms[0] == firstRequest {
		l.Algorithm = limit.FixedWindow
		l.Starts = limit.StartsFirstRequest
	}
	l.Durability, _ = limit.ParseDurability(p.durability)
	if p.hasQueue() {
		l.Burst = l.Limit - 1
	}
	if p.holdsCosts() {
		l.Estimate = callEstimate
	}
	return l
}
