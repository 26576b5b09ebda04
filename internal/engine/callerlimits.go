package engine

import (
	"fmt"
	"strings"
	"sync"
	"sync/atomic"
	"time"

	"github.com/ringlimit/ringlimit/internal/algorithm"
	"github.com/ringlimit/ringlimit/internal/base/oversize"
	"github.com/ringlimit/ringlimit/internal/rules"
	"github.com/ringlimit/ringlimit/limit"
)

const (
	// maxCallerLimits is how many different limits any caller may use at one node. Limits that differ only in their
	// numbers count as one.
	maxCallerLimits = 1024
	// callerLimitIdle is how long a limit counts as in use after its last request.
	callerLimitIdle = time.Minute
	// maxWithShares bounds the limits that are in use. Beyond maxCallerLimits, a node accepts only the limits of
	// applications that are within their shares.
	maxWithShares = 4096
	// refusalShown is how long the node's status reports a limit for which there was no room.
	refusalShown = 10 * time.Minute
)

// callerLimits keeps the compiled limits that callers have named, and bounds their number.
type callerLimits struct {
	cfg      *Config
	variants variantCache

	mu        sync.RWMutex
	inUse     map[limit.CallerLimit]*callerLimit // by slotOf
	shares    callerShares
	swept     int64
	refusal   error // the latest error of checkRoom
	refusedAt int64
}

type callerLimit struct {
	compiled *rules.CallerRule
	numbers  callerNumbers // of compiled
	used     atomic.Int64  // the time of the last request, to within a second
}

func newCallerLimits(cfg *Config) *callerLimits {
	return &callerLimits{
		cfg:      cfg,
		variants: newVariantCache(),
		inUse:    map[limit.CallerLimit]*callerLimit{},
		shares:   newCallerShares(),
	}
}

// compile is rules.CompileCallerLimit for the limits that this node accepts. It does not allocate if l is in use
// and its numbers are cached.
func (c *callerLimits) compile(l limit.CallerLimit) (*rules.CallerRule, error) {
	if err := c.checkAvailable(); err != nil {
		return nil, err
	}
	oversize.Fit(&l)
	now := c.cfg.Now()
	c.mu.RLock()
	known := c.inUse[slotOf(l)]
	if known == nil && c.needsRounding(&l) {
		l.Window = roundWindow(l.Window)
		known = c.inUse[slotOf(l)]
	}
	if known != nil && now-known.used.Load() > int64(time.Second) {
		known.used.Store(now)
	}
	c.mu.RUnlock()
	if known != nil {
		return c.variants.get(known, &l)
	}
	compiled, err := rules.CompileCallerLimit(l)
	if err != nil {
		return nil, err
	}
	known, err = c.add(now, l, compiled)
	if err != nil {
		return nil, err
	}
	return c.variants.get(known, &l)
}

// slotOf returns the key under which l counts toward the bounds.
func slotOf(l limit.CallerLimit) limit.CallerLimit {
	l.Limit, l.Burst, l.Estimate, l.NominalLimit = 0, 0, 0, 0
	l.Label = ""
	return l
}

// needsRounding reports whether a new limit should share its rule with limits that have similar windows. Its requests
// then carry the exact length. The caller holds mu.
func (c *callerLimits) needsRounding(l *limit.CallerLimit) bool {
	isValid := l.Window >= limit.MinWindow && l.Window <= limit.MaxWindow
	return l.Starts == limit.StartsFirstRequest && isValid && c.shares.byName[l.Name] >= exactWindows
}

func (c *callerLimits) checkAvailable() error {
	if c.cfg.NoCallerLimits {
		return refuseLimit("is not accepted, because this node has caller_limits: false; remove it to use the node's rules")
	}
	return nil
}

func (c *callerLimits) add(now int64, l limit.CallerLimit, compiled *rules.CallerRule) (*callerLimit, error) {
	c.mu.Lock()
	defer c.mu.Unlock()
	slot := slotOf(l)
	if known := c.inUse[slot]; known != nil {
		return known, nil
	}
	c.sweep(now)
	if err := c.checkRoom(l.Name, compiled.Rule().ID()); err != nil {
		c.refusal, c.refusedAt = err, now
		return nil, err
	}
	slot.Name = strings.Clone(l.Name) // it may be part of a large message
	slot.Timezone = strings.Clone(l.Timezone)
	added := &callerLimit{compiled: compiled, numbers: numbersOf(&l)}
	added.used.Store(now)
	c.inUse[slot] = added
	c.shares.add(slot.Name, compiled.Rule().ID())
	return added, nil
}

// RefusedLimit returns the error of the latest caller's limit for which there was no room, or nil if there has been no
// such limit for some minutes.
func (e *Engine) RefusedLimit() error {
	c := e.callers
	c.mu.RLock()
	defer c.mu.RUnlock()
	if c.cfg.Now()-c.refusedAt > int64(refusalShown) {
		return nil
	}
	return c.refusal
}

// any reports whether a caller has named a limit.
func (c *callerLimits) any() bool {
	c.mu.RLock()
	defer c.mu.RUnlock()
	return len(c.inUse) > 0
}

// checkRoom returns an error if there is no room for a new limit. The caller holds mu.
func (c *callerLimits) checkRoom(name string, rule algorithm.RuleID) error {
	if len(c.inUse) < maxCallerLimits {
		return nil
	}
	cause := c.shares.excess(name, rule)
	if cause == "" {
		if len(c.inUse) < maxWithShares {
			return nil
		}
		cause = "several applications have too many limits; put what varies by client into the key"
	}
	return refuseLimit("is one too many; this node accepts %d different limits, and frees a limit after a minute without requests; %s",
		maxCallerLimits, cause)
}

// sweep frees the limits that are no longer used, at most once a second. The caller holds mu.
func (c *callerLimits) sweep(now int64) {
	if time.Duration(now-c.swept).Abs() < time.Second {
		return
	}
	c.swept = now
	c.shares = newCallerShares()
	for l, known := range c.inUse {
		if now-known.used.Load() >= int64(callerLimitIdle) {
			delete(c.inUse, l)
			continue
		}
		c.shares.add(l.Name, known.compiled.Rule().ID())
	}
}

func refuseLimit(format string, args ...any) error {
	return &limit.InputError{Field: "limit", Problem: fmt.Sprintf(format, args...)}
}

// newMatches returns Matches that accept only the callers' limits that this Engine accepts.
func (e *Engine) newMatches() rules.Matches {
	return rules.Matches{CompileLimit: e.callers.compile}
}

// newCheckMatches is like newMatches, for requests whose keys visitors may choose.
func (e *Engine) newCheckMatches() rules.Matches {
	m := e.newMatches()
	m.DistrustKeys()
	return m
}
