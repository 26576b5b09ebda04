package owner

import (
	"errors"
	"slices"
	"testing"
	"time"

	"pgregory.net/rapid"

	"github.com/ringlimit/ringlimit/internal/algorithm"
	"github.com/ringlimit/ringlimit/limit"
)

// exactLog is the model of a sliding window. It has every allowed request that was not refunded.
type exactLog []algorithm.Stamp

func (l exactLog) since(from int64) (used int64, requests int) {
	for _, request := range l {
		if request.At > from {
			used += request.Cost
			requests++
		}
	}
	return used, requests
}

// Law: no window of a SlidingWindow holds more than the limit, and a client is denied only above 90% of the limit. If the limit
// was lowered, the tenth is that of the earlier limit. Until a window has had more than MaxExact requests, the count is exact.
// Requests may expire late by the time that the counter has spent in transit.
func TestLawASlidingWindowKeepsBothPromises(t *testing.T) {
	rapid.Check(t, func(t *rapid.T) {
		window := rapid.SampledFrom([]time.Duration{time.Second, time.Minute, 30 * 24 * time.Hour}).Draw(t, "window")
		unit := rapid.SampledFrom([]int64{1, 1, 50, 1 << 40}).Draw(t, "unit") // large costs cannot be packed
		drawRule := func() *algorithm.Rule {
			return mustRule(t, per(unit*rapid.Int64Range(10, 120).Draw(t, "limit"), window, limit.SlidingWindow))
		}
		rule := drawRule()
		holder, replica := holding(Config{Partitions: 1}), NewTable(Config{Partitions: 1})
		replica.SetPhase(0, Replica)
		var allowed exactLog
		var limits []algorithm.Stamp // each earlier limit, and when it ended
		var transit int64
		mostRequests := 0
		now := start

		send := func() {
			cost := rapid.Int64Range(1, 2*unit).Draw(t, "cost")
			v := decide(t, holder, now, with(on(holder, "client", rule), algorithm.Take, cost))
			used, _ := allowed.since(now - int64(window))
			usedWithLate, requests := allowed.since(now - int64(window) - transit)
			tolerance := rule.Limit / 10
			for _, earlier := range limits {
				if now-earlier.At < int64(window)+transit {
					tolerance = max(tolerance, earlier.Cost/10)
				}
			}
			if mostRequests <= algorithm.MaxExact {
				tolerance = 0
			}
			switch {
			case v.Allowed && used+cost > rule.Limit:
				t.Fatalf("%d were allowed after %d of %d", cost, used, rule.Limit)
			case !v.Allowed && usedWithLate+cost <= rule.Limit-tolerance:
				t.Fatalf("%d were denied after %d of %d", cost, usedWithLate, rule.Limit)
			case v.Allowed:
				allowed = append(allowed, algorithm.Stamp{At: now, Cost: cost})
				mostRequests = max(mostRequests, requests+1)
			}
		}
		copyCounter := func(origin Origin) (delay int64) {
			entries := exported(t, holder, 0, now, 1)
			for i := range entries {
				entries[i].Origin = origin
			}
			delay = rapid.Int64Range(0, int64(window)/100_000).Draw(t, "delay")
			now += delay
			imported(t, replica, 0, now, entries)
			return delay
		}

		var longestDelay int64
		for range 60 {
			switch rapid.IntRange(0, 11).Draw(t, "step") {
			case 0:
				limits = append(limits, algorithm.Stamp{At: now, Cost: rule.Limit})
				rule = drawRule()
			case 1:
				if len(allowed) == 0 {
					break
				}
				i := len(allowed) - 1 - rapid.IntRange(0, min(30, len(allowed)-1)).Draw(t, "refunded request")
				now++
				refund := with(on(holder, "client", rule), algorithm.Refund, allowed[i].Cost)
				refund.Age = time.Duration(now - allowed[i].At)
				decide(t, holder, now, refund)
				if refund.Age < window {
					allowed = slices.Delete(allowed, i, i+1)
				}
			case 2, 3:
				longestDelay = max(longestDelay, copyCounter(Streamed))
			case 4: // a handoff to the replica
				replica.SetPhase(0, Acquiring)
				transit += max(longestDelay, copyCounter(HandedOff))
				longestDelay = 0
				replica.SetPhase(0, Holding)
				holder.SetPhase(0, None)
				holder.SetPhase(0, Replica)
				holder, replica = replica, holder
			case 5:
				now += rapid.Int64Range(0, int64(window)).Draw(t, "long pause")
			default:
				pause := rapid.Int64Range(1, int64(window)/40).Draw(t, "pause")
				for range rapid.IntRange(1, 25).Draw(t, "requests") {
					now += pause
					send()
				}
			}
		}
		check(t, holder)
		check(t, replica)
	})
}

// addBusyClients gives new clients a full log each, until one is refused or there are so many.
func addBusyClients(t *testing.T, tab *Table, rule *algorithm.Rule, most int) (clients int) {
	t.Helper()
	for ; clients < most; clients++ {
		for i := range int64(algorithm.MaxExact) {
			_, err := answer(tab, start+i, on(tab, key(clients), rule))
			if errors.Is(err, ErrFull) {
				return clients
			}
		}
	}
	return clients
}

func TestAStampTakesAboutEightBytes(t *testing.T) {
	const clients = 2000
	bytesOf := func(algorithm limit.Algorithm) int64 {
		tab := holding(Config{Partitions: 16})
		addBusyClients(t, tab, mustRule(t, per(100, 24*time.Hour, algorithm)), clients)
		return tab.Stats().Bytes
	}
	perStamp := float64(bytesOf(limit.SlidingWindow)-bytesOf(limit.FixedWindow)) / clients / algorithm.MaxExact
	if perStamp > 9.6 { // including the block's header
		t.Errorf("a stamp takes %.1f bytes", perStamp)
	}
}

func TestAFullTableShortensItsLogsBeforeItRefusesAClient(t *testing.T) {
	for _, alg := range []limit.Algorithm{limit.SlidingWindow, limit.SlidingWindowLog} {
		rule := mustRule(t, per(100, time.Hour, alg))
		tab := holding(Config{Partitions: 16, Memory: 256 << 10})
		clients := addBusyClients(t, tab, rule, 10_000)
		check(t, tab)
		for i := range tab.partitions {
			if class := tab.partitions[i].logs.longestClass(); class != noClass {
				t.Errorf("%v: client %d was refused while logs had room for %d stamps", alg, clients, block(class).capacity())
			}
		}
		for i := range clients {
			if v := decide(t, tab, start+algorithm.MaxExact, on(tab, key(i), rule)); v.Remaining != 100-algorithm.MaxExact-1 {
				t.Fatalf("%v: client %d has lost its count: %+v", alg, i, v)
			}
		}
	}
}

// A replica gets its counters whatever the bound is, and no new client ever asks it for room.
func TestTheSweepShortensLogsUntilThereIsRoom(t *testing.T) {
	const clients = 500
	holder := holding(Config{Partitions: 1})
	addBusyClients(t, holder, mustRule(t, per(100, time.Hour, limit.SlidingWindow)), clients)
	replica := NewTable(Config{Partitions: 1, Memory: holder.Stats().Bytes * 3 / 4})
	replica.SetPhase(0, Replica)
	now := start + algorithm.MaxExact
	imported(t, replica, 0, now, exported(t, holder, 0, now, clients))
	replica.Sweep(now, 5)
	check(t, replica)
	if stats := replica.Stats(); stats.Bytes > stats.MaxBytes || stats.Bytes < stats.MaxBytes*9/10 || stats.Counters != clients {
		t.Errorf("after the sweep: %+v", stats)
	}
}
