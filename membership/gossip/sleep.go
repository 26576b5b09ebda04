package gossip

import (
	"time"

	"github.com/hashicorp/memberlist"

	"github.com/ringlimit/ringlimit/internal/timing"
)

// awakeRounds is how many empty rounds of gossip follow a sign of news. memberlist may queue the news a moment later.
const awakeRounds = 3

// Sizes of the parts of a packet, in bytes.
const (
	checksumHead       = 1 + 4
	compoundHead       = 1 + 1
	encryptionOverhead = 1 + 12 + 16 // version, nonce and tag
)

// A sleeper stops memberlist's rounds of gossip while there is no news to spread. They would otherwise wake an idle
// process twenty times a second. memberlist has no setting for this, so the sleeper blocks the goroutine that runs
// the rounds. That goroutine holds no lock and has no other job. Probes continue as usual.
//
// Any change of a member wakes the sleeper, and so does any packet that is more than a probe. No news can be left
// behind, because memberlist also attaches it to the next probe.
type sleeper struct {
	emptyRoom   int // the room in a packet that has no message yet
	emptyRounds int // since the latest sign of news; only the goroutine of the rounds uses it
	news        chan struct{}
	stopped     chan struct{}
}

func newSleeper(mc *memberlist.Config) *sleeper {
	room := mc.UDPBufferSize - compoundHead
	if mc.Label != "" {
		room -= labelHead + len(mc.Label)
	}
	if mc.EncryptionEnabled() {
		room -= encryptionOverhead
	}
	return &sleeper{emptyRoom: room, news: make(chan struct{}, 1), stopped: make(chan struct{})}
}

// sleepIfEmpty takes the room that is left in a packet that memberlist is filling. Only a round without news
// has an empty packet, so no other caller is blocked.
func (s *sleeper) sleepIfEmpty(room int) {
	if room != s.emptyRoom {
		return
	}
	select {
	case <-s.news:
		s.emptyRounds = 0
	default:
	}
	s.emptyRounds++
	if s.emptyRounds < awakeRounds {
		return
	}
	select {
	case <-s.news:
		s.emptyRounds = 0
	case <-s.stopped:
	}
}

// wake never blocks.
func (s *sleeper) wake() {
	timing.Signal(s.news)
}

func (s *sleeper) stop() { close(s.stopped) }

// WriteTo implements memberlist.Transport.
func (g *gate) WriteTo(packet []byte, addr string) (time.Time, error) {
	g.watchForNews(packet)
	return g.Transport.WriteTo(packet, addr)
}

func (g *gate) watchForNews(packet []byte) {
	message := readPacket(packet, g.format.keys)
	isProbe := len(message) > 0 && (message[0] == pingMessage || message[0] == ackMessage)
	if !isProbe {
		g.sleeper.wake()
	}
}

// readPacket returns the message in a packet, or nil if the packet is invalid or does not use the primary key.
// The keys are nil for plain text.
func readPacket(packet []byte, keys *memberlist.Keyring) []byte {
	message, label, err := memberlist.RemoveLabelHeaderFromPacket(packet)
	if err != nil || len(message) == 0 {
		return nil
	}
	if keys != nil {
		aead, err := newCipher(keys.GetPrimaryKey())
		if err != nil {
			return nil
		}
		message, err = aead.Open(nil, nil, message[1:], []byte(label))
		if err != nil {
			return nil
		}
	}
	if len(message) >= checksumHead && message[0] == checksumMessage {
		return message[checksumHead:]
	}
	return message
}
