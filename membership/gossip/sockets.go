package gossip

import (
	"bytes"
	"errors"
	"fmt"
	"log"
	"net"
	"net/netip"
	"sync"
	"time"

	"github.com/hashicorp/memberlist"
)

const (
	// maxPacket is the size of the largest UDP packet.
	maxPacket = 1 << 16
	// receiveBuffer is how many bytes of packets the kernel is asked to keep while the process waits for a CPU.
	receiveBuffer = 2 << 20
	// The pause after a failed Accept grows from firstAcceptPause to longestAcceptPause.
	firstAcceptPause   = 5 * time.Millisecond
	longestAcceptPause = time.Second
)

// sockets is a memberlist.Transport with one port for TCP and UDP. It replaces memberlist.NetTransport, which allocates
// 64 KiB for every packet that it receives. In a rollout, that was a third of the memory that a node allocated.
type sockets struct {
	tcp     *net.TCPListener
	udp     *net.UDPConn
	log     *log.Logger
	streams chan net.Conn
	packets chan *memberlist.Packet
	readers sync.WaitGroup
}

// openSockets listens on an address. With port 0, UDP gets the port that the system has chosen for TCP.
func openSockets(ip net.IP, port int, log *log.Logger) (*sockets, error) {
	tcp, err := net.ListenTCP("tcp", &net.TCPAddr{IP: ip, Port: port})
	if err != nil {
		return nil, err
	}
	s := &sockets{tcp: tcp, log: log, streams: make(chan net.Conn), packets: make(chan *memberlist.Packet)}
	s.udp, err = net.ListenUDP("udp", &net.UDPAddr{IP: ip, Port: s.addr().Port})
	if err != nil {
		_ = tcp.Close() // nothing has used it
		return nil, err
	}
	for size := receiveBuffer; size > 0; size /= 2 { // some systems refuse a size above their limit
		if s.udp.SetReadBuffer(size) == nil {
			break
		}
	}
	s.readers.Go(s.acceptStreams)
	s.readers.Go(s.readPackets)
	return s, nil
}

func (s *sockets) addr() *net.TCPAddr { return s.tcp.Addr().(*net.TCPAddr) }

func (s *sockets) acceptStreams() {
	pause := firstAcceptPause
	for {
		conn, err := s.tcp.Accept()
		switch {
		case errors.Is(err, net.ErrClosed):
			return
		case err != nil:
			s.log.Printf("[ERR] memberlist: Error accepting TCP connection: %v", err)
			<-time.After(pause)
			pause = min(2*pause, longestAcceptPause)
		default:
			pause = firstAcceptPause
			s.streams <- conn
		}
	}
}

func (s *sockets) readPackets() {
	buffer := make([]byte, maxPacket)
	for {
		n, from, err := s.udp.ReadFrom(buffer)
		switch {
		case errors.Is(err, net.ErrClosed):
			return
		case err != nil:
			s.log.Printf("[ERR] memberlist: Error reading UDP packet: %v", err)
		case n > 0:
			s.packets <- &memberlist.Packet{Buf: bytes.Clone(buffer[:n]), From: from, Timestamp: time.Now()}
		}
	}
}

// FinalAdvertiseAddr implements memberlist.Transport. Without an address to advertise, it returns the address of the
// sockets. Config.memberlistConfig has made sure that this is not the wildcard address.
func (s *sockets) FinalAdvertiseAddr(ip string, port int) (net.IP, int, error) {
	if ip == "" {
		return s.addr().IP, s.addr().Port, nil
	}
	advertised, err := netip.ParseAddr(ip)
	if err != nil {
		return nil, 0, fmt.Errorf("cannot advertise %q: %w", ip, err)
	}
	return advertised.Unmap().AsSlice(), port, nil
}

// WriteTo implements memberlist.Transport.
func (s *sockets) WriteTo(packet []byte, addr string) (time.Time, error) {
	to, err := net.ResolveUDPAddr("udp", addr)
	if err != nil {
		return time.Time{}, err
	}
	_, err = s.udp.WriteTo(packet, to)
	return time.Now(), err
}

// PacketCh implements memberlist.Transport.
func (s *sockets) PacketCh() <-chan *memberlist.Packet { return s.packets }

// DialTimeout implements memberlist.Transport.
func (s *sockets) DialTimeout(addr string, timeout time.Duration) (net.Conn, error) {
	dialer := net.Dialer{Timeout: timeout}
	return dialer.Dial("tcp", addr)
}

// StreamCh implements memberlist.Transport.
func (s *sockets) StreamCh() <-chan net.Conn { return s.streams }

// Shutdown implements memberlist.Transport. The caller must read both channels until it returns.
func (s *sockets) Shutdown() error {
	_ = s.tcp.Close() // fails only if it is closed already
	_ = s.udp.Close()
	s.readers.Wait()
	return nil
}
