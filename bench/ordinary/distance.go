package main

import (
	"bytes"
	"net"
	"time"

	"github.com/ringlimit/ringlimit/bench/internal/traffic"
	"github.com/ringlimit/ringlimit/internal/testkit/launch"
)

// farHost is the loopback address at which servers are far away. See delayConnections.
const farHost = "127.0.0.2"

// delayConnections listens on the target's port at farHost, and passes each connection on to the target. Data takes
// half of the side's round trip in each direction. It needs no privileges, unlike a delay in the kernel.
func (s *side) delayConnections(target string) error {
	listener, err := net.Listen("tcp", net.JoinHostPort(farHost, launch.Port(target)))
	if err != nil {
		return err
	}
	s.cleanups = append(s.cleanups, func() { _ = listener.Close() })
	go func() {
		for {
			near, err := listener.Accept()
			if err != nil {
				return
			}
			far, err := net.Dial("tcp", target)
			if err != nil {
				_ = near.Close()
				continue
			}
			go copyLate(far, near, s.roundTrip/2)
			go copyLate(near, far, s.roundTrip/2)
		}
	}()
	return nil
}

// copyLate writes what it reads after a delay. It keeps reading meanwhile, so delays do not add up. When the source
// ends, it closes the destination.
func copyLate(to, from net.Conn, delay time.Duration) {
	type chunk struct {
		data []byte
		due  time.Time
	}
	underway := make(chan chunk, 1024)
	go func() {
		defer close(underway)
		buffer := make([]byte, 64<<10)
		for {
			n, err := from.Read(buffer)
			if err != nil {
				return
			}
			underway <- chunk{bytes.Clone(buffer[:n]), time.Now().Add(delay)}
		}
	}()
	for c := range underway {
		for time.Now().Before(c.due) {
			traffic.SleepPrecisely(time.Until(c.due))
		}
		_, _ = to.Write(c.data) // if the destination has ended, the other direction closes the source
	}
	_ = to.Close()
}
