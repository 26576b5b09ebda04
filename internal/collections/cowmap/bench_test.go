package cowmap

import (
	"fmt"
	"math/rand/v2"
	"net/netip"
	"testing"
	"time"
)

// BenchmarkFind compares lookups with those in a built-in map. The two take turns, and the fastest
// turn of each counts, so other work on the machine matters little.
func BenchmarkFind(b *testing.B) {
	compare(b, "string", func(i int) string { return fmt.Sprint("cust_", i) })
	compare(b, "array", func(i int) [16]byte { return [16]byte{byte(i), byte(i >> 8), byte(i >> 16)} })
	compare(b, "prefix", func(i int) netip.Prefix {
		return netip.PrefixFrom(netip.AddrFrom4([4]byte{byte(i), byte(i >> 8), byte(i >> 16)}), 24)
	})
}

func compare[K comparable](b *testing.B, name string, keyOf func(int) K) {
	for _, size := range []int{1, 6, 40, 1000, 10_000, 100_000} {
		b.Run(fmt.Sprint(name, "/", size), func(b *testing.B) {
			var ours Map[K, [6]int]
			builtin, edit := map[K][6]int{}, new(Edit)
			for i := range size {
				Put(&ours, edit, keyOf(i), [6]int{1})
				builtin[keyOf(i)] = [6]int{1}
			}
			keys := make([]K, 2000)
			fastestOurs, fastestBuiltin, balance := time.Hour, time.Hour, 0
			for b.Loop() {
				for i := range keys {
					keys[i] = keyOf(rand.IntN(2 * size)) // half of them are missing
				}
				start := time.Now()
				for _, key := range keys {
					if ours.Find(key) != nil {
						balance++
					}
				}
				between := time.Now()
				for _, key := range keys {
					balance -= builtin[key][0]
				}
				fastestBuiltin = min(fastestBuiltin, time.Since(between))
				fastestOurs = min(fastestOurs, between.Sub(start))
			}
			if balance != 0 {
				b.Fatal("the maps differ")
			}
			b.ReportMetric(0, "ns/op")
			b.ReportMetric(float64(fastestOurs)/float64(len(keys)), "ns/ours")
			b.ReportMetric(float64(fastestBuiltin)/float64(len(keys)), "ns/builtin")
		})
	}
}
