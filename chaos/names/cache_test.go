package names

import (
	"net/netip"
	"testing"
	"time"
)

func TestCacheKeepsEvenAnEmptyAnswer(t *testing.T) {
	var hosts []netip.Addr
	cache := Cache{TTL: 3 * time.Second, Source: func() []netip.Addr { return hosts }}
	for second, want := range []int{0, 0, 0, 3, 3, 3, 6} {
		if got := len(cache.Hosts(time.Unix(int64(second), 0))); got != want {
			t.Errorf("at second %d, the answer has %d hosts, want %d", second, got, want)
		}
		hosts = append(hosts, netip.AddrFrom4([4]byte{10, 0, 0, byte(second)}))
	}
}
