package gossip

import (
	"io"
	"log"
	"net"
	"testing"

	"github.com/hashicorp/memberlist"
)

func TestEachPacketHasABufferOfItsOwnSize(t *testing.T) {
	s, err := listen(&memberlist.Config{BindAddr: "127.0.0.1", Logger: log.New(io.Discard, "", 0)})
	if err != nil {
		t.Fatal(err)
	}
	defer s.Shutdown()
	texts := []string{"first", "second"}
	var packets []*memberlist.Packet
	for _, text := range texts {
		if _, err := s.WriteTo([]byte(text), s.addr().String()); err != nil {
			t.Fatal(err)
		}
		packets = append(packets, <-s.PacketCh())
	}
	for i, packet := range packets {
		if string(packet.Buf) != texts[i] || cap(packet.Buf) > 64 || packet.From.(*net.UDPAddr).Port != s.addr().Port {
			t.Errorf("packet %d is %q from %v, in a buffer of %d bytes", i, packet.Buf, packet.From, cap(packet.Buf))
		}
	}
}
