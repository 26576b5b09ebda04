package limiter

import (
	"fmt"
	"sync"
	"time"

	"github.com/ringlimit/ringlimit/internal/requests"
	"github.com/ringlimit/ringlimit/limit"
)

// mostDeclared bounds the remembered limits, in case a program computes their names.
const mostDeclared = 100_000

var errTooManyLimits = fmt.Errorf("a Limiter has at most %d limits with different names; put what varies by client into the key", mostDeclared)

// declaredLimits remembers the limits of a program, to catch two limits that have the same name by mistake.
type declaredLimits struct {
	mu       sync.RWMutex
	first    map[limitName]counting
	earliest *limit.CallerLimit
}

// limitName tells a rate from a concurrency limit, because it is reasonable to give both the name of what they protect.
type limitName struct {
	name        string
	concurrency bool
}

// counting is how a limit counts.
type counting struct {
	algorithm limit.Algorithm
	window    time.Duration
	calendar  limit.Calendar
}

func countingOf(l *limit.CallerLimit) counting {
	return counting{algorithm: requests.EffectiveAlgorithm(l), window: l.Window, calendar: l.Calendar}
}

// add records a limit, and returns how the first limit with its name counts.
func (d *declaredLimits) add(l *limit.CallerLimit) (counting, error) {
	name := limitName{name: l.Name, concurrency: l.Algorithm == limit.Concurrency}
	d.mu.RLock()
	first, known := d.first[name]
	d.mu.RUnlock()
	if known {
		return first, nil
	}
	d.mu.Lock()
	defer d.mu.Unlock()
	first, known = d.first[name]
	if known {
		return first, nil
	}
	if len(d.first) >= mostDeclared {
		return counting{}, errTooManyLimits
	}
	if d.first == nil {
		d.first = map[limitName]counting{}
		earliest := *l
		d.earliest = &earliest
	}
	d.first[name] = countingOf(l)
	return countingOf(l), nil
}

// has reports whether the program has used a limit with this name.
func (d *declaredLimits) has(name string) bool {
	d.mu.RLock()
	defer d.mu.RUnlock()
	_, isRate := d.first[limitName{name: name}]
	_, isConcurrency := d.first[limitName{name: name, concurrency: true}]
	return isRate || isConcurrency
}

// example returns a limit that the program has declared or used, or nil if there is none. Do not change the limit.
func (d *declaredLimits) example() *limit.CallerLimit {
	d.mu.RLock()
	defer d.mu.RUnlock()
	return d.earliest
}

// record remembers a valid policy, and warns if another limit has its name and period but another algorithm. That is no
// error, because a gateway may have reloaded its limits.
func (p *Policy) record() error {
	first, err := p.limiter.declared.add(&p.limit)
	if err != nil {
		return err
	}
	second := countingOf(&p.limit)
	hasSamePeriod := first.window == second.window && first.calendar == second.calendar
	name := p.limit.Name
	if hasSamePeriod && first.algorithm != second.algorithm && p.limiter.warnings.isNew(warning{limit: name, about: "algorithm"}) {
		p.options.log().Warn("two limits have the same name and different algorithms, so each allows its whole number; "+
			"to count them together, use one Policy", "limit", name)
	}
	return nil
}
