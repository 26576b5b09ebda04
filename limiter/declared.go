package limiter

import (
	"cmp"
	"fmt"
	"maps"
	"slices"
	"sync"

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

func (d *declaredLimits) add(l limit.CallerLimit) {
	name := counterName{l.Name, l.Algorithm}
	d.mu.RLock()
	latest, known := d.limits[name]
	d.mu.RUnlock()
	if known && latest == l {
		return
	}

	d.mu.Lock()
	defer d.mu.Unlock()
	if d.limits == nil {
		d.limits = map[counterName]limit.CallerLimit{}
	}
	if known || len(d.limits) < mostDeclared {
		d.limits[name] = l
	}
}

// all returns the limits, sorted by name.
func (d *declaredLimits) all() []limit.CallerLimit {
	d.mu.RLock()
	defer d.mu.RUnlock()
	return slices.SortedFunc(maps.Values(d.limits), func(a, b limit.CallerLimit) int {
		return cmp.Or(cmp.Compare(a.Name, b.Name), cmp.Compare(a.Algorithm, b.Algorithm))
	})
}

// mustDeclare records a limit, and panics if it is invalid.
func (l *Limiter) mustDeclare(callerLimit limit.CallerLimit) {
	if _, err := rules.CompileCallerLimit(callerLimit); err != nil {
		panic(fmt.Sprintf("limiter: the limit %q is invalid: %v", callerLimit.Name, err))
	}
	l.declared.add(callerLimit)
}
