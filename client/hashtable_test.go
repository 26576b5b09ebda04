package client

import (
	"math/rand/v2"
	"testing"
)

func TestHashTableKeepsManyKeys(t *testing.T) {
	for _, test := range []struct{ keys, maxLost int }{
		{10_000, 0},
		{100_000, 200},
		{500_000, 240_000}, // nearly every slot is in use
	} {
		random := rand.New(rand.NewPCG(1, 2))
		table := new(hashTable)
		hashes := make([]uint64, test.keys)
		for i := range hashes {
			hashes[i] = random.Uint64()
			table.set(hashes[i], uint8(i%255+1))
		}
		lost := 0
		for i, hash := range hashes {
			if table.get(hash) != uint8(i%255+1) {
				lost++
			}
		}
		if lost > test.maxLost {
			t.Errorf("%d of %d entries were lost, want at most %d", lost, test.keys, test.maxLost)
		}
	}
}

func TestHashTableChangesOneEntry(t *testing.T) {
	const one, neighbor = 0, 1 << 40 // they share a bucket
	table := new(hashTable)
	expect := func(want uint8) {
		t.Helper()
		if got := table.get(one); got != want {
			t.Errorf("got %d, want %d", got, want)
		}
		if got := table.get(neighbor); got != 9 {
			t.Errorf("the neighbor has %d, want 9", got)
		}
	}
	table.set(neighbor, 9)
	expect(0)
	for value := uint8(1); value < 100; value++ {
		table.set(one, value)
		expect(value)
	}
	table.delete(one)
	expect(0)
}
