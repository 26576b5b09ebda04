// Package rival holds the contenders, one file each: ringlimit by its doors, other
// limiters, and what the wire alone costs.
package rival

import (
	"context"
	"time"

	"github.com/ringlimit/ringlimit/bench/load"
)

// Rival is one contender. A worker process starts it once, puts loads on it one
// after the other, and stops it.
type Rival interface {
	// Start makes it ready to answer; an error says why it cannot be had. What it
	// starts through env is ended with env.
	Start(ctx context.Context, env *Env) error
	// Caller is what caller number i asks with.
	Caller(i int) Ask
	// Stop ends what runs in this process.
	Stop()
}

// Ask takes one unit of a key. One caller uses it.
type Ask func(ctx context.Context, key string) (allowed bool, err error)

// Limit is what every counter has: a token bucket of Count in Window, burst Count.
type Limit struct {
	Count  int64
	Window time.Duration
}

// forLoad is so large that no run uses it up. A token takes about a second to come back, so
// counters stay in use. A bucket that is already full again would not be replicated.
var forLoad = Limit{1_000_000_000, 30 * 365 * 24 * time.Hour}

// Entry is a line of the list of contenders.
type Entry struct {
	Name string // short, for the table and --only
	What string // one line for people
	// Kind sorts the table: what is compared is done at the same distance.
	Kind Kind
	// Refused says that the load is on a counter that is used up.
	Refused bool
	// Only lists the cells that it runs in; nil: those of the plan.
	Only []load.Cell
	// Also lists cells that it runs in besides those of the plan.
	Also []load.Cell

	make func(Limit) Rival
}

// Kind is how far away the counter is.
type Kind string

// The kinds.
const (
	InProcess     Kind = "in process"            // the limiter is in the caller's process
	OneServer     Kind = "one hop to one server" // the caller's process asks another one, which decides
	TwoOwners     Kind = "one hop to two owners" // … or two, which share the counters
	Service       Kind = "service"               // a client asks a cluster or server, which may ask on
	EnvoyProtocol Kind = "Envoy's protocol"      // a client asks a service as Envoy does
	BehindEnvoy   Kind = "behind Envoy"          // a client sends requests through Envoy, which asks
	BehindGateway Kind = "behind a gateway"      // … or through another gateway
)

// ForLoad makes the rival for the loads.
func (e *Entry) ForLoad() Rival { return e.make(forLoad) }

// Timed is every how many questions the load times one: to time takes about a quarter of
// a microsecond, longer than the fastest limiters and a tenth of a hop in full frames.
func (e *Entry) Timed() int {
	switch e.Kind {
	case InProcess:
		return 64
	case Service, EnvoyProtocol, BehindEnvoy, BehindGateway:
		return 1
	}
	return 4
}
