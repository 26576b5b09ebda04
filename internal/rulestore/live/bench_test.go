package live

import (
	"fmt"
	"testing"
)

// withClients returns entries for a tier and n clients that each have a limit of their own.
func withClients(n int) []Entry {
	entries := []Entry{{Name: tier("pro"), Version: Version{Count: 1, Node: "z"}, Body: limits(1)}}
	for i := range n {
		entries = append(entries, Entry{Name: client(fmt.Sprint("c", i)), Version: Version{Count: 1, Node: "z"}, Body: limits(i + 1)})
	}
	return entries
}

// BenchmarkStore measures a store with a data directory: a restart, and a change.
func BenchmarkStore(b *testing.B) {
	for _, clients := range []int{1000, 10_000, 99_000} {
		dir := b.TempDir()
		s, _ := keptIn(b, dir)
		if _, _, err := s.Merge(withClients(clients)); err != nil {
			b.Fatal(err)
		}
		b.Run(fmt.Sprint("restart/", clients), func(b *testing.B) {
			for b.Loop() {
				s, _ = keptIn(b, dir)
			}
		})
		s, _ = keptIn(b, dir)
		b.Run(fmt.Sprint("put/", clients), func(b *testing.B) {
			b.ReportAllocs()
			limit := clients
			for b.Loop() {
				limit++
				put(b, s, client(fmt.Sprint("c", limit%clients)), limits(limit))
			}
		})
	}
}
