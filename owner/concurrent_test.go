package owner

import (
	"math/rand/v2"
	"testing"
	"time"

	"github.com/ringlimit/ringlimit/internal/testkit/longtest"
)

// The follower reads every copy of the old process, and then all of them again, as when it inherits the directory.
func TestLawAFollowerEndsWithTheChargesAndRefundsOfBothProcesses(t *testing.T) {
	for seed := range uint64(longtest.Size(600, 20_000)) {
		random := rand.New(rand.NewPCG(seed, 0))
		r := newApartRun(t, lineSpecs[seed%uint64(len(lineSpecs))])
		old, follower := r.tables[0], r.tables[1]
		read := func(c storedCopy) {
			for _, e := range c.entries {
				e.Origin = Concurrent
				if !e.Age(c.at, r.now) {
					continue
				}
				if err := follower.Import(0, r.now, []Entry{e}); err != nil {
					t.Fatal(err)
				}
			}
		}
		var written []storedCopy
		var refundable [2]int64
		var refunded int64
		for range 20 {
			r.now += int64(time.Millisecond)
			who, cost := random.IntN(2), 1+random.Int64N(5)
			switch action := random.IntN(3); {
			case action == 0:
				written = append(written, r.export(old))
				read(written[len(written)-1])
			case action == 1 && cost <= refundable[who]:
				refundable[who] -= cost
				refunded += r.refund(r.tables[who], cost)
			case r.take(r.tables[who], cost):
				refundable[who] += cost
			}
		}
		read(r.export(old))
		for _, c := range written {
			read(c)
		}
		least := r.allowed()
		if keepsLog(r.rule) { // a refund takes the newest units of a log, and the two processes may disagree on which those are
			least -= refunded
		}
		if used := r.used(follower); used < least || used > r.allowed() {
			t.Fatalf("seed %d, %v: the follower has %d, want %d", seed, r.rule.Algorithm, used, r.allowed())
		}
	}
}
