package holds

import (
	"context"
	"errors"
	"log/slog"
	"maps"
	"slices"
	"sync"
	"time"

	"github.com/ringlimit/ringlimit/forward/peerrpc"
	"github.com/ringlimit/ringlimit/internal/envoy/descriptor"
	"github.com/ringlimit/ringlimit/internal/requests"
	"github.com/ringlimit/ringlimit/internal/timing"
	"github.com/ringlimit/ringlimit/limit"
)

const (
	// retrySettleFor is how long the node that keeps a hold is asked. After that the hold ends when its ttl does.
	retrySettleFor = time.Minute
	settlePause    = 500 * time.Millisecond
	// While more than maxSettling settlements are under way, each has only minSettleAttempts. Clients can make up
	// ids, and each of those would otherwise take a goroutine for a minute while a member is silent.
	maxSettling       = 10_000
	minSettleAttempts = 4
)

// Envoy keeps and settles holds for the Envoy proxy. It implements engine.HoldStore. The proxy reports the end of a
// request only once, and waits for a few milliseconds, so settling goes on in the background if it takes longer.
type Envoy struct {
	keeper *Keeper
	relay  *relay
	logger *slog.Logger

	mu      sync.Mutex
	running map[chan struct{}]context.CancelFunc // each channel is closed when its goroutine is done
	closed  bool
}

func newEnvoy(keeper *Keeper, relay *relay, logger *slog.Logger) *Envoy {
	return &Envoy{keeper: keeper, relay: relay, logger: logger, running: map[chan struct{}]context.CancelFunc{}}
}

// Keep is [Keeper.Keep].
func (e *Envoy) Keep(h *limit.Hold, ttl time.Duration) (id string) { return e.keeper.Keep(h, ttl) }

// SettleAll returns when all holds are settled or ctx ends.
func (e *Envoy) SettleAll(ctx context.Context, all []descriptor.Settlement) {
	awaitAll(ctx, e.start(context.WithoutCancel(ctx), all))
}

// start starts a goroutine for each settlement, unless the node has stopped.
func (e *Envoy) start(ctx context.Context, all []descriptor.Settlement) []chan struct{} {
	e.mu.Lock()
	defer e.mu.Unlock()
	if e.closed {
		return nil
	}
	var started []chan struct{}
	for _, s := range all {
		ctx, cancel := context.WithCancel(ctx)
		done := make(chan struct{})
		e.running[done] = cancel
		started = append(started, done)
		go func() {
			defer e.finish(done)
			e.settleWithRetries(ctx, s)
		}()
	}
	return started
}

func (e *Envoy) finish(done chan struct{}) {
	e.mu.Lock()
	defer e.mu.Unlock()
	e.running[done]()
	delete(e.running, done)
	close(done)
}

// settleWithRetries returns when the node that keeps the hold has the cost; it does not wait for the owners.
// It treats an unknown id as settled: the hold has ended, or a client has made the id up.
func (e *Envoy) settleWithRetries(ctx context.Context, s descriptor.Settlement) {
	began := time.Now()
	for attempt := 1; ; attempt++ {
		err := e.relay.settle(ctx, peerrpc.HoldUpdate{IDs: []string{s.ID}, Cost: s.Cost})
		if err == nil || errors.Is(err, requests.ErrNoHold) {
			return
		}
		if time.Since(began) >= retrySettleFor || attempt >= minSettleAttempts && e.isCrowded() {
			e.logger.Debug("cannot settle the hold of an Envoy request", "error", err)
			return
		}
		if timing.Sleep(ctx, settlePause) != nil {
			return
		}
	}
}

func (e *Envoy) isCrowded() bool {
	e.mu.Lock()
	defer e.mu.Unlock()
	return len(e.running) > maxSettling
}

// flush gives the costs that the proxy has reported a last chance to reach their holds.
func (e *Envoy) flush(ctx context.Context) {
	ctx, cancel := context.WithTimeout(ctx, settleTime)
	defer cancel()
	e.await(ctx)
}

// await waits until the settlements that are under way have ended, or ctx ends.
func (e *Envoy) await(ctx context.Context) {
	e.mu.Lock()
	running := slices.Collect(maps.Keys(e.running))
	e.mu.Unlock()
	awaitAll(ctx, running)
}

// Close cancels the settlements that are under way, waits for their goroutines, and drops later ones.
func (e *Envoy) Close() {
	e.mu.Lock()
	e.closed = true
	for _, cancel := range e.running {
		cancel()
	}
	e.mu.Unlock()
	e.await(context.Background())
}
