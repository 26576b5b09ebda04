package hungdisk

import (
	"errors"
	"io"
	"testing"
	"testing/synctest"
	"time"

	"github.com/ringlimit/ringlimit/internal/testkit/bubble"
)

func TestWritesTakeTurnsAndTimeOut(t *testing.T) {
	bubble.Test(t, func(t *testing.T) {
		var g Guard
		write := func(size int, takes, wantTime time.Duration, want error) {
			t.Helper()
			began := time.Now()
			err := g.Write(size, func() error {
				time.Sleep(takes)
				return io.ErrShortWrite
			})
			if !errors.Is(err, want) || time.Since(began) != wantTime {
				t.Errorf("got %v after %v, want %v after %v", err, time.Since(began), want, wantTime)
			}
		}
		go write(0, time.Second, time.Second, io.ErrShortWrite)
		synctest.Wait()
		write(0, time.Second, 2*time.Second, io.ErrShortWrite)
		write(0, time.Hour, Timeout, ErrHung)
		write(0, 0, 0, ErrHung)
		time.Sleep(time.Hour)
		write(100<<20, time.Minute, time.Minute, io.ErrShortWrite)
	})
}
