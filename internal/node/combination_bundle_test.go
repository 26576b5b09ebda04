package node

import (
	"fmt"
	"iter"
	"math/rand/v2"
	"slices"
)

// everyTwo yields each pair of the features once.
func everyTwo(all []feature) iter.Seq2[feature, feature] {
	return func(yield func(feature, feature) bool) {
		for i, first := range all {
			for _, second := range all[i+1:] {
				if !yield(first, second) {
					return
				}
			}
		}
	}
}

func isRefused(first, second feature) bool {
	_, refused := refusedPairs[first.name+"+"+second.name]
	return refused
}

// featurePairs returns pairs in which every two features meet, unless they are refused. A main feature meets the
// bundled features in a few bundles, which takes much less time than meeting them one by one.
func featurePairs(random *rand.Rand) []*featurePair {
	var pairs []*featurePair
	add := func(enabled ...feature) {
		pairs = append(pairs, newPair(random, fmt.Sprint("pair", len(pairs)), enabled...))
	}
	for first, second := range everyTwo(mainFeatures) {
		if !isRefused(first, second) {
			add(first, second)
		}
	}
	for _, main := range mainFeatures {
		for _, bundle := range bundlesFor(main, random) {
			add(append([]feature{main}, bundle...)...)
		}
	}
	for first, second := range everyTwo(bundledFeatures) {
		met := slices.ContainsFunc(pairs, func(p *featurePair) bool {
			return p.uses(first.name, second.name) && p.allTakeEffect()
		})
		if !met && !isRefused(first, second) {
			add(first, second)
		}
	}
	return pairs
}

// allTakeEffect reports whether no feature of a bundle is idle because of the main feature.
func (p *featurePair) allTakeEffect() bool {
	return !p.envoy && p.billingDay == p.usesBillingDay()
}

// bundlesFor divides the bundled features that work with a main feature. The seed chooses which of them run together.
// The rules of a bundle count by one thing, and some features take effect only if that is the client or the
// account. Those features always meet the main feature for clients, and sometimes for accounts too.
func bundlesFor(main feature, random *rand.Rand) [][]feature {
	const byAttribute, byEveryone, byAccount, byClient = 0, 1, 2, 3
	bundles := make([][]feature, byClient+1)
	if random.IntN(3) == 0 { // so that the features for clients sometimes run apart
		bundles = append(bundles, nil)
	}
	for _, f := range bundledFeatures {
		if isRefused(main, f) {
			continue
		}
		var i int
		switch f.name {
		case "attributes":
			i = byAttribute
		case "everyone":
			i = byEveryone
		case "accounts":
			i = byAccount
		case "hashed_names", "overrides", "billing_day":
			if random.IntN(2) == 0 {
				bundles[byAccount] = append(bundles[byAccount], f)
			}
			i = byClient + random.IntN(len(bundles)-byClient)
		default:
			i = random.IntN(len(bundles))
		}
		bundles[i] = append(bundles[i], f)
	}
	return slices.DeleteFunc(bundles, func(bundle []feature) bool { return len(bundle) == 0 })
}
