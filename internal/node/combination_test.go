package node

import (
	"flag"
	"fmt"
	"math/rand/v2"
	"slices"
	"strings"
	"sync"
	"testing"
	"time"

	"github.com/ringlimit/ringlimit/internal/rules"
	"github.com/ringlimit/ringlimit/internal/testkit/bubble"
)

// The combination test runs every pair of features through every event, on real nodes in virtual time.
//
//	combination_features_test.go  the table of features
//	combination_bundle_test.go    which features run together
//	combination_rules_test.go     the rule file
//	combination_events_test.go    the table of events, and what each may cost
//	combination_fleet_test.go     the nodes
//	combination_customer_test.go  the traffic of one key
//	combination_api_test.go       the ways to ask a node
//	combination_block_test.go     a key that block_for has blocked
//	combination_ledger_test.go    the perfect counter
//	combination_audit_test.go     the final comparison with the perfect counter
//
// A seed fixes the rules, the traffic and the times, but not the order in which goroutines run. To repeat a failure:
//
//	go test ./internal/node -run 'TestCombinations/seed=7$/crash' -combinations.seeds=7 -combinations.pair=leases+regions -count=20
var (
	combinationSeeds = flag.Int("combinations.seeds", 0, "run the combination test with the seeds from 1 to this number")
	combinationPair  = flag.String("combinations.pair", "", "run only the pairs that have these features, such as leases+regions")
)

func TestCombinations(t *testing.T) {
	t.Parallel()
	if *combinationSeeds == 0 {
		t.Skip("a seed takes over twenty CPU seconds; run it with -combinations.seeds=1")
	}
	for seed := 1; seed <= *combinationSeeds; seed++ {
		t.Run(fmt.Sprint("seed=", seed), func(t *testing.T) {
			for i, event := range clusterEvents {
				t.Run(event.name, func(t *testing.T) {
					t.Parallel()
					bubble.Test(t, func(t *testing.T) {
						runCombinations(t, event, rand.New(rand.NewPCG(uint64(seed), uint64(i))))
					})
				})
			}
		})
	}
}

// TestRefusedCombinations checks the pairs that TestCombinations leaves out.
func TestRefusedCombinations(t *testing.T) {
	t.Parallel()
	refused := 0
	random := rand.New(rand.NewPCG(1, 1))
	for first, second := range everyTwo(features) {
		p := newPair(random, "pair", first, second)
		words, wantError := refusedPairs[p.name]
		_, err := rules.Parse("rules.yaml", []byte(pairRules([]*featurePair{p}, fullQuota)))
		if (err != nil) != wantError {
			t.Errorf("%s: the error is %v", p.name, err)
			continue
		}
		if err == nil {
			continue
		}
		refused++
		for _, word := range words {
			if !strings.Contains(err.Error(), word) {
				t.Errorf("%s: %q does not mention %q", p.name, err, word)
			}
		}
	}
	if refused != len(refusedPairs) {
		t.Errorf("%d pairs are refused, want %d", refused, len(refusedPairs))
	}
}

// TestAllFeaturesMeet checks that bundles leave no pair out, whatever the seed.
func TestAllFeaturesMeet(t *testing.T) {
	t.Parallel()
	for seed := range uint64(10) {
		random := rand.New(rand.NewPCG(seed, 0))
		pairs := featurePairs(random)
		for first, second := range everyTwo(features) {
			met := slices.ContainsFunc(pairs, func(p *featurePair) bool { return p.uses(first.name, second.name) })
			if met == isRefused(first, second) {
				t.Errorf("seed %d: %s and %s meet: %t, want %t", seed, first.name, second.name, met, !met)
			}
		}
		if got := len(callerPairs(random)); got != len(callerPartners) {
			t.Errorf("seed %d: a caller's limit meets %d features, want %d", seed, got, len(callerPartners))
		}
	}
}

// runCombinations takes all pairs through one event. They share the nodes, but each has its own rules and keys.
func runCombinations(t *testing.T, event clusterEvent, random *rand.Rand) {
	var pairs []*featurePair
	for _, p := range append(featurePairs(random), callerPairs(random)...) {
		if *combinationPair != "" && !p.uses(strings.Split(*combinationPair, "+")...) {
			continue
		}
		if event.durability != "" {
			p.durability = event.durability
		}
		p.addsCounter = p.counter && event.changesRules
		pairs = append(pairs, p)
	}
	if len(pairs) == 0 {
		t.Fatalf("no pair has the features %s", *combinationPair)
	}

	f := startFleet(t, event, pairs, random)
	defer f.stop()
	var customers []*testCustomer
	for _, p := range pairs {
		for _, d := range p.demands {
			customers = append(customers, newCustomer(f, p, d))
		}
	}

	var traffic sync.WaitGroup
	for _, c := range customers {
		traffic.Go(c.getBlocked)
	}
	traffic.Wait()
	for _, c := range customers {
		traffic.Go(c.run)
	}
	f.sleepBeats(3 + random.IntN(3))
	f.begun.Store(true)
	f.sleepBeats(1)
	time.Sleep(eventDelays[random.IntN(len(eventDelays))])
	event.happen(f)
	f.sleepBeats(2)
	f.closing.Store(true)
	traffic.Wait()

	time.Sleep(time.Until(f.windowEnd))
	time.Sleep(event.recoveryTime())
	f.sleepBeats(1)
	f.quiet.Store(true)
	for _, c := range customers {
		traffic.Go(c.audit)
		traffic.Go(c.expectBlocked)
	}
	traffic.Wait()
	for _, p := range pairs {
		if len(p.unusedFeatures()) > 0 {
			traffic.Go(newCustomer(f, p, lateDemand).catchUp)
		}
	}
	traffic.Wait()
	for _, p := range pairs {
		if unused := p.unusedFeatures(); len(unused) > 0 {
			t.Errorf("%s: the traffic never used %v", p.name, unused)
		}
	}
}

// eventDelays are the times after a beat at which an event may begin: with the requests, or while leases are in use.
var eventDelays = []time.Duration{0, 0, time.Millisecond, 30 * time.Millisecond}
