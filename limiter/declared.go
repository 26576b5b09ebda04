package limiter

import (
	"fmt"
	"sync"
	"time"

	"github.com/ringlimit/ringlimit/internal/base/oversize"
	"github.com/ringlimit/ringlimit/limit"
	"github.com/ringlimit/ringlimit/rules"
)

// mostDurations bounds the remembered durations, in case a program computes the names of its limits.
const mostDurations = 1024

// durations remembers the duration of each limit, to catch two limits that would share their counters by mistake.
type durations struct {
	mu        sync.RWMutex
	byCounter map[counterName]time.Duration
}

// counterName has the fields of a limit that select its counters.
type counterName struct {
	name      string
	algorithm limit.Algorithm
}

func (d *durations) find(l limit.CallerLimit) (duration time.Duration, known bool) {
	d.mu.RLock()
	defer d.mu.RUnlock()
	duration, known = d.byCounter[counterName{l.Name, l.Algorithm}]
	return duration, known
}

func (d *durations) add(l limit.CallerLimit) {
	if _, known := d.find(l); known {
		return
	}
	d.mu.Lock()
	defer d.mu.Unlock()
	if d.byCounter == nil {
		d.byCounter = map[counterName]time.Duration{}
	}
	if len(d.byCounter) < mostDurations {
		d.byCounter[counterName{l.Name, l.Algorithm}] = l.Window
	}
}

// has reports whether the program has used a limit with this name.
func (d *durations) has(name string) bool {
	d.mu.RLock()
	defer d.mu.RUnlock()
	for counter := range d.byCounter {
		if counter.name == name {
			return true
		}
	}
	return false
}

// isEmpty reports whether the program has neither declared nor used a limit.
func (d *durations) isEmpty() bool {
	d.mu.RLock()
	defer d.mu.RUnlock()
	return len(d.byCounter) == 0
}

// check returns an error if l would share its counters with a limit that has another duration.
func (d *durations) check(l limit.CallerLimit) error {
	other, exists := d.find(l)
	if !exists || other == l.Window {
		return nil
	}
	return fmt.Errorf("limiter: two limits are named %q, one per %v and one per %v; they would share a counter, so rename one of them",
		l.Name, other, l.Window)
}

// mustDeclare records a limit, and panics if it is invalid.
func (l *Limiter) mustDeclare(callerLimit limit.CallerLimit) {
	fitted := callerLimit
	oversize.Fit(&fitted) // as each check does
	if _, err := rules.CompileCallerLimit(fitted); err != nil {
		panic(fmt.Sprintf("limiter: the limit %q is invalid: %v", callerLimit.Name, err))
	}
	mustSucceed(l.durations.check(callerLimit))
	l.durations.add(callerLimit)
}

func mustSucceed(err error) {
	if err != nil {
		panic(err.Error())
	}
}
