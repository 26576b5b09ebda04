package listen

import (
	"bytes"
	"log/slog"
	"net"
	"strings"
	"syscall"
	"testing"
	"time"

	"github.com/ringlimit/ringlimit/internal/testkit/bubble"
)

// full is a listener of a process without file descriptors.
type full struct {
	net.Listener
	err error
}

func (f *full) Addr() net.Addr            { return &net.TCPAddr{Port: 7700} }
func (f *full) Accept() (net.Conn, error) { return nil, f.err }

// The log says that there are no file descriptors left, but not for each attempt. It says
// nothing about a closed listener.
func TestNoFilesAreTold(t *testing.T) {
	bubble.Test(t, func(t *testing.T) {
		var log bytes.Buffer
		inner := &full{err: net.ErrClosed}
		l := LogErrors(inner, slog.New(slog.NewTextHandler(&log, nil)))
		if _, err := l.Accept(); err != net.ErrClosed || log.Len() > 0 {
			t.Errorf("closed: %v, told %q", err, &log)
		}
		inner.err = &net.OpError{Op: "accept", Net: "tcp", Err: syscall.EMFILE}
		for range 300 { // as often as net/http tries in five minutes
			if _, err := l.Accept(); err != inner.err {
				t.Errorf("%v", err)
			}
			time.Sleep(time.Second)
		}
		if got := strings.Count(log.String(), "level=ERROR"); got != 5 || !strings.Contains(log.String(), "too many open files") || !strings.Contains(log.String(), "addr=:7700") {
			t.Errorf("told %d times in five minutes:\n%s", got, &log)
		}
	})
}
