package batch

import (
	"math"
	"time"

	"github.com/ringlimit/ringlimit/internal/transport/socket"
)

// Traffic is light if fewer than MaxUnread frames have been sent within lightSpan. In heavier traffic, so many calls share
// one of Go's timers that it costs less than setting and stopping an alarm for each of them.
const lightSpan = 5 * time.Millisecond

// An alarm is a *socket.Alarm.
type alarm interface {
	Set(in time.Duration)
	Stop()
}

// UseAlarm lets a timer of the kernel watch the deadlines in light traffic, where Go's timers would wake more threads
// than the calls do. It needs real time. Call stop before the next UseAlarm.
func (b *Batcher) UseAlarm() (stop func()) {
	a, err := socket.NewAlarm(func() { b.wake(0) }) // scan itself may have to wait for the stream
	if err != nil {
		return func() {}
	}
	b.replaceAlarm(a)
	return func() {
		b.replaceAlarm(nil)
		a.Close()
	}
}

func (b *Batcher) replaceAlarm(a alarm) {
	b.mu.Lock()
	defer b.mu.Unlock()
	b.alarm = a
	if b.alarmIsSet {
		b.alarmIsSet = false
		b.wake(0)
	}
}

// due has scan called at that time. b.mu is held.
func (b *Batcher) due(deadline int64) {
	if deadline >= b.scanAt {
		return
	}
	b.scanAt = deadline
	now := b.cfg.Now()
	if b.alarm != nil && b.hasLightTraffic(now) {
		b.alarmIsSet = true
		b.alarm.Set(time.Duration(deadline - now))
	} else {
		b.wake(time.Duration(deadline - now))
	}
}

func (b *Batcher) hasLightTraffic(now int64) bool {
	oldest := b.sentAt[(b.sent+1)%MaxUnread]
	return time.Duration(now-oldest) >= lightSpan
}

// stopIdleAlarm stops the alarm if scan would have nothing to do. b.mu is held.
func (b *Batcher) stopIdleAlarm() {
	if b.alarmIsSet && b.pending == 0 && len(b.followed.ends) == 0 {
		b.alarmIsSet = false
		b.alarm.Stop()
		b.scanAt = math.MaxInt64
	}
}
