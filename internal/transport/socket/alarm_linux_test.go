package socket

import (
	"testing"
	"time"

	"golang.org/x/sys/unix"
)

func TestAlarm(t *testing.T) {
	rung := make(chan struct{})
	a, err := NewAlarm(func() { rung <- struct{}{} })
	if err != nil {
		t.Fatal(err)
	}
	defer a.Close()
	for _, in := range []time.Duration{time.Millisecond, 0, -time.Second} {
		a.Set(time.Hour)
		a.Set(in)
		<-rung
	}

	a.Set(time.Hour)
	a.Stop()
	var left unix.ItimerSpec
	if err := unix.TimerfdGettime(a.fd, &left); err != nil || left != (unix.ItimerSpec{}) {
		t.Errorf("a stopped alarm has %+v left, error %v", left, err)
	}
}
