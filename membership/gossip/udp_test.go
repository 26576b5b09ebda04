package gossip

import (
	"fmt"
	"strings"
	"sync/atomic"
	"testing"
	"time"

	"github.com/hashicorp/memberlist"
)

// packetFilter is a transport whose outgoing packets go through a function.
type packetFilter struct {
	memberlist.Transport
	send func(packet []byte, to string)
}

func (f packetFilter) WriteTo(packet []byte, to string) (time.Time, error) {
	f.send(packet, to)
	return time.Now(), nil
}

func TestBlockedUDP(t *testing.T) {
	withWorld(t, func(w *world) {
		var repaired atomic.Bool
		first := w.start(1)
		for i, send := range map[int]func([]byte, string){
			2: func(packet []byte, to string) { // blocked toward the first node
				if to != addr(1) || repaired.Load() {
					w.net.Send(addr(2), to, packet)
				}
			},
			3: func(packet []byte, to string) { // too slow for every probe
				time.AfterFunc(time.Second, func() { w.net.Send(addr(3), to, packet) })
			},
			4: func(packet []byte, to string) { // behind NAT
				w.net.Send("10.0.0.99:40000", to, packet)
			},
		} {
			w.join(w.start(i, func(c *Config) { c.Transport = packetFilter{c.Transport, send} }))
		}
		time.Sleep(40 * time.Second)
		if got := fmt.Sprint(first.BlockedUDP()); got != "[n2]" {
			w.t.Errorf("blocked: %s, want [n2]", got)
		}
		if got := strings.Count(first.log.all(), "no UDP packets arrive"); got != 1 {
			w.t.Errorf("logged %d times, want once", got)
		}
		repaired.Store(true)
		w.eventually(10*time.Second, "UDP works", func() bool { return len(first.BlockedUDP()) == 0 })
	})
}
