package engine

import (
	"strings"
	"sync"
	"sync/atomic"
	"time"

	"github.com/ringlimit/ringlimit/internal/requests"
	"github.com/ringlimit/ringlimit/internal/rules/match"
	"github.com/ringlimit/ringlimit/limit"
)

const (
	// cachedCallerLimits is how many compiled limits a node keeps. Limits that differ only in their numbers count as one.
	cachedCallerLimits = 4096

	// callerLimitIdle is how long a limit counts as in use after its last request.
	callerLimitIdle = time.Minute
)

// callerLimits keeps the compiled limits that callers have named. It never refuses a limit for lack of room, because
// one service's limits would then make the requests of another fail.
type callerLimits struct {
	cfg      *Config
	variants *variantCache

	mu     sync.RWMutex
	inUse  map[limit.CallerLimit]*callerLimit // by slotOf
	byName map[string]int                     // counts inUse
	swept  int64
}

type callerLimit struct {
	compiled       *match.CallerRule
	numbers        callerNumbers // of compiled
	name, timezone string        // copies, because the caller's may be part of a large message
	used           atomic.Int64  // the time of the last request, to within a second
	isDropped      atomic.Bool   // it has left inUse, but the cache may still have its variants
	samples        sampler
}

func newCallerLimits(cfg *Config) *callerLimits {
	return &callerLimits{
		cfg:      cfg,
		variants: newVariantCache(),
		inUse:    map[limit.CallerLimit]*callerLimit{},
		byName:   map[string]int{},
	}
}

// compile is match.CompileCallerLimit for the limits that this node accepts. It does not allocate if l was used
// recently.
func (c *callerLimits) compile(l limit.CallerLimit, key string) (*match.CallerRule, error) {
	if err := c.checkAvailable(); err != nil {
		return nil, err
	}
	l.Label = ""
	now := c.cfg.Now()
	found := c.variants.find(&l)
	if found == nil || found.of.isDropped.Load() {
		var err error
		found, err = c.variantOf(l, now)
		if err != nil {
			return nil, err
		}
		c.variants.put(found)
	}
	c.sample(found, key, now)
	return found.compiled, nil
}

// variantOf compiles l, with the help of a known limit that differs only in its numbers.
func (c *callerLimits) variantOf(l limit.CallerLimit, now int64) (*variant, error) {
	fitted := l
	requests.FitLimit(&fitted)
	known := c.find(&fitted)
	if known == nil {
		compiled, err := match.CompileCallerLimit(fitted)
		if err != nil {
			return nil, err
		}
		known = c.add(now, fitted, compiled)
	}
	return known.variant(l, &fitted)
}

// find returns the known limit for l, or nil. It may round l's window.
func (c *callerLimits) find(l *limit.CallerLimit) *callerLimit {
	c.mu.RLock()
	defer c.mu.RUnlock()
	known := c.inUse[slotOf(*l)]
	if known == nil && c.needsRounding(l) {
		l.Window = roundWindow(l.Window)
		known = c.inUse[slotOf(*l)]
	}
	return known
}

// touch records a request.
func (l *callerLimit) touch(now int64) {
	if now-l.used.Load() > int64(time.Second) {
		l.used.Store(now)
	}
}

// slotOf returns the key under which l is kept.
func slotOf(l limit.CallerLimit) limit.CallerLimit {
	l.Limit, l.Burst, l.Estimate, l.NominalLimit = 0, 0, 0, 0
	l.Label = ""
	return l
}

// needsRounding reports whether a new limit should share its rule with limits that have similar windows. Its requests
// then carry the exact length. The caller holds mu.
func (c *callerLimits) needsRounding(l *limit.CallerLimit) bool {
	isValid := l.Window >= limit.MinWindow && l.Window <= limit.MaxWindow
	return l.Starts == limit.StartsFirstRequest && isValid && c.byName[l.Name] >= exactWindows
}

func (c *callerLimits) checkAvailable() error {
	if c.cfg.NoCallerLimits {
		return &limit.InputError{Field: "limit", Problem: "is not accepted, because this node has caller_limits: false; remove it to use the node's rules"}
	}
	return nil
}

func (c *callerLimits) add(now int64, l limit.CallerLimit, compiled *match.CallerRule) *callerLimit {
	c.mu.Lock()
	defer c.mu.Unlock()
	slot := slotOf(l)
	if known := c.inUse[slot]; known != nil {
		return known
	}
	c.sweep(now)
	c.makeRoom()
	slot.Name = strings.Clone(l.Name)
	slot.Timezone = strings.Clone(l.Timezone)
	added := &callerLimit{compiled: compiled, numbers: numbersOf(&l), name: slot.Name, timezone: slot.Timezone}
	added.used.Store(now)
	c.inUse[slot] = added
	c.byName[slot.Name]++
	return added
}

// any reports whether a caller has named a limit.
func (c *callerLimits) any() bool {
	c.mu.RLock()
	defer c.mu.RUnlock()
	return len(c.inUse) > 0
}

// makeRoom drops a random limit if the cache is full. Its next request compiles it again. The caller holds mu.
func (c *callerLimits) makeRoom() {
	for slot := range c.inUse {
		if len(c.inUse) < cachedCallerLimits {
			return
		}
		c.drop(slot)
	}
}

func (c *callerLimits) drop(slot limit.CallerLimit) {
	c.inUse[slot].isDropped.Store(true)
	delete(c.inUse, slot)
	c.byName[slot.Name]--
	if c.byName[slot.Name] == 0 {
		delete(c.byName, slot.Name)
	}
}

// sweep frees the limits that are no longer used, at most once a second. The caller holds mu.
func (c *callerLimits) sweep(now int64) {
	if time.Duration(now-c.swept).Abs() < time.Second {
		return
	}
	c.swept = now
	for slot, known := range c.inUse {
		if now-known.used.Load() >= int64(callerLimitIdle) {
			c.drop(slot)
		}
	}
}

// newMatches returns Matches that accept only the callers' limits that this Engine accepts.
func (e *Engine) newMatches() match.Matches {
	return match.Matches{CompileLimit: e.callers.compile}
}

// newCheckMatches is like newMatches, for requests whose keys visitors may choose.
func (e *Engine) newCheckMatches() match.Matches {
	m := e.newMatches()
	m.Customer.DistrustsKeys = true
	return m
}
