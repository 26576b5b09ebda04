package gossip

import (
	"bufio"
	"strings"
	"testing"
)

func TestOversizedStreams(t *testing.T) {
	state := func(nodes string) string {
		return "\x06\x83\xa4Join\xc3\xa5Nodes" + nodes + "\xacUserStateLen\x00" + strings.Repeat("\x00", peekedBytes)
	}
	for name, c := range map[string]struct {
		message   string
		oversized bool
	}{
		"a ping":              {"\x00\x80", false},
		"4 MiB, encrypted":    {"\x0a\x00\x40\x00\x00", false},
		"one byte more":       {"\x0a\x00\x40\x00\x01", true},
		"10,000 members":      {state("\xcd\x27\x10"), false},
		"10,001 members":      {state("\xcd\x27\x11"), true},
		"a compressed stream": {"\x09\x82", true},
	} {
		for _, label := range []string{"", "\xf4\x03abc"} {
			if got := oversizedStream(bufio.NewReader(strings.NewReader(label + c.message))); got != c.oversized {
				t.Errorf("%s with the label %q: oversized is %t", name, label, got)
			}
		}
	}
}

// A compressed message is found in any wrapping, and no packet makes the filter panic.
func FuzzCompressedPacket(f *testing.F) {
	f.Add([]byte("\x00ping"))
	f.Add([]byte("\x07\x02\x00\x09"))
	f.Fuzz(func(t *testing.T, other []byte) {
		compressedPacket(other)
		other = append([]byte{pingMessage}, other[:min(len(other), 100)]...)
		compound := func(last []byte) []byte {
			head := []byte{compoundMessage, 2, 0, byte(len(other)), 0, byte(len(last))}
			return append(append(head, other...), last...)
		}
		for first, want := range map[byte]bool{compressedMessage: true, pingMessage: false} {
			packet := append([]byte("\xf4\x03abc\x0cCRC!"), compound(compound([]byte{first, 0}))...)
			if compressedPacket(packet) != want {
				t.Errorf("%x: want %t", packet, want)
			}
		}
	})
}
