package main

import (
	"io"
	"net"
	"testing"
	"time"

	"github.com/ringlimit/ringlimit/internal/testkit/launch"
)

func TestDelayedConnectionsLoseNothingAndAreNeverEarly(t *testing.T) {
	echo, err := net.Listen("tcp", launch.AnyPort)
	if err != nil {
		t.Fatal(err)
	}
	defer echo.Close()
	go func() {
		if c, err := echo.Accept(); err == nil {
			_, _ = io.Copy(c, c)
			_ = c.Close()
		}
	}()
	s := &side{roundTrip: 20 * time.Millisecond}
	defer s.stop()
	if err := s.delayConnections(echo.Addr().String()); err != nil {
		t.Fatal(err)
	}

	c := s.newConn(net.JoinHostPort(farHost, launch.Port(echo.Addr().String())))
	began := time.Now()
	var line string
	err = c.Exchange([]byte("hello\n"), func() (err error) {
		line, err = c.In.ReadString('\n')
		return err
	})
	if took := time.Since(began); err != nil || line != "hello\n" || took < s.roundTrip {
		t.Errorf("got %q after %v, %v; want the same line after at least %v", line, took, err, s.roundTrip)
	}
}
