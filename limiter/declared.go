package limiter

import (
	"cmp"
	"fmt"
	"maps"
	"slices"
	"strings"
	"sync"

	"github.com/ringlimit/ringlimit/internal/base/sorting"
	"github.com/ringlimit/ringlimit/limit"
	"github.com/ringlimit/ringlimit/rules"
)

// mostDeclared bounds the remembered limits, in case a program computes their names. A node accepts
// no more than this at a time.
const mostDeclared = 1024

// declaredLimits remembers the limits that the program uses, so that an operator can look up and
// reset a client without spelling them out.
type declaredLimits struct {
	mu     sync.RWMutex
	limits map[counterName]limit.CallerLimit
}

// counterName has the fields of a limit that select its counters.
type counterName struct {
	name      string
	algorithm limit.Algorithm
}

// find returns the latest limit that shares its counters with l.
func (d *declaredLimits) find(l limit.CallerLimit) (latest limit.CallerLimit, known bool) {
	d.mu.RLock()
	defer d.mu.RUnlock()
	latest, known = d.limits[counterName{l.Name, l.Algorithm}]
	return latest, known
}

func (d *declaredLimits) add(l limit.CallerLimit) {
	latest, known := d.find(l)
	if known && latest == l {
		return
	}

	d.mu.Lock()
	defer d.mu.Unlock()
	if d.limits == nil {
		d.limits = map[counterName]limit.CallerLimit{}
	}
	if known || len(d.limits) < mostDeclared {
		d.limits[counterName{l.Name, l.Algorithm}] = l
	}
}

// all returns the limits, sorted by name.
func (d *declaredLimits) all() []limit.CallerLimit {
	d.mu.RLock()
	defer d.mu.RUnlock()
	return sorting.Sorted(maps.Values(d.limits), func(a, b limit.CallerLimit) int {
		return cmp.Or(cmp.Compare(a.Name, b.Name), cmp.Compare(a.Algorithm, b.Algorithm))
	})
}

// names lists the limits for an error message.
func (d *declaredLimits) names() string {
	var names []string
	for _, l := range d.all() {
		names = append(names, l.Name)
	}
	return cmp.Or(strings.Join(slices.Compact(names), ", "), "none")
}

// mustDeclare records a limit, and panics if it is invalid.
func (l *Limiter) mustDeclare(callerLimit limit.CallerLimit) {
	if _, err := rules.CompileCallerLimit(callerLimit); err != nil {
		panic(fmt.Sprintf("limiter: the limit %q is invalid: %v", callerLimit.Name, err))
	}
	mustSucceed(l.declared.checkDuration(callerLimit))
	l.declared.add(callerLimit)
}

func mustSucceed(err error) {
	if err != nil {
		panic(err.Error())
	}
}

// checkDuration returns an error if l would share its counters with a limit that has another duration.
func (d *declaredLimits) checkDuration(l limit.CallerLimit) error {
	other, exists := d.find(l)
	if !exists || other.Window == l.Window {
		return nil
	}
	return fmt.Errorf("limiter: two limits are named %q, one per %v and one per %v; they would share a counter, so rename one of them",
		l.Name, other.Window, l.Window)
}
