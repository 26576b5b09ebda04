package address

import (
	"net/netip"
	"testing"

	"pgregory.net/rapid"
)

func TestLawEachSpellingMeansItsAddress(t *testing.T) {
	rapid.Check(t, func(t *rapid.T) {
		size := rapid.SampledFrom([]int{4, 16}).Draw(t, "size")
		addr, _ := netip.AddrFromSlice(rapid.SliceOfN(rapid.Byte(), size, size).Draw(t, "bytes"))
		addr = Normal(addr)
		if addr.IsUnspecified() { // no client has it
			return
		}
		for _, text := range Spellings(addr) {
			if parsed, _ := Parse(text); parsed != addr {
				t.Fatalf("%s is spelled %s, which means %s", addr, text, parsed)
			}
		}
	})
}
