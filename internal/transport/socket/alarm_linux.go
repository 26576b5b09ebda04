package socket

import (
	"os"
	"time"

	"golang.org/x/sys/unix"
)

// An Alarm is a timer of the kernel, for a wait that usually ends early. Setting and stopping it wakes no thread. One of
// Go's timers wakes an idle thread when it is set, and two when its time comes, even if it has been stopped.
type Alarm struct {
	fd   int
	file *os.File // owns fd
	done chan struct{}
}

// NewAlarm returns an alarm that is not set. It calls ring in a goroutine of its own.
func NewAlarm(ring func()) (*Alarm, error) {
	fd, err := unix.TimerfdCreate(unix.CLOCK_MONOTONIC, unix.TFD_NONBLOCK|unix.TFD_CLOEXEC)
	if err != nil {
		return nil, err
	}
	file := os.NewFile(uintptr(fd), "alarm")
	// Deadlines work only for a file that Go's poller watches.
	if err := file.SetDeadline(time.Time{}); err != nil {
		_ = file.Close()
		return nil, err
	}
	a := &Alarm{fd: fd, file: file, done: make(chan struct{})}
	go a.run(ring)
	return a, nil
}

func (a *Alarm) run(ring func()) {
	defer close(a.done)
	var expirations [8]byte
	for {
		if _, err := a.file.Read(expirations[:]); err != nil {
			return // the alarm is closed
		}
		ring()
	}
}

// Set replaces the time at which the alarm rings.
func (a *Alarm) Set(in time.Duration) { a.set(max(in, 1)) }

// Stop keeps the alarm from ringing, unless its time has just come.
func (a *Alarm) Stop() { a.set(0) }

func (a *Alarm) set(in time.Duration) {
	spec := unix.ItimerSpec{Value: unix.NsecToTimespec(int64(in))}
	_ = unix.TimerfdSettime(a.fd, 0, &spec, nil) // fails only for a bad descriptor or a negative time
}

// Close waits until ring has returned. No other method may be called during or after Close.
func (a *Alarm) Close() {
	_ = a.file.Close() // fails only when called twice
	<-a.done
}
