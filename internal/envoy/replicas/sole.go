package replicas

import (
	"context"
	"errors"
	"fmt"
	"log/slog"
	"maps"
	"slices"
	"sync"
	"time"

	"github.com/ringlimit/ringlimit/internal/timing"
)

// lookEvery is how often a Sole asks the load balancer.
const lookEvery = 2 * time.Second

var errLooking = errors.New("looking for other instances")

// A Sole keeps all but one of the replicas behind a load balancer unready. It is for replicas without a secret, which
// cannot share their counters, so that each would allow the whole of every limit. It is safe for concurrent use.
type Sole struct {
	finder *Finder
	host   string

	mu      sync.Mutex
	unready error
}

// NewSole returns a Sole for the replica at host. The replica is unready until Run has looked for others.
func NewSole(finder *Finder, host string) *Sole {
	return &Sole{finder: finder, host: host, unready: errLooking}
}

// Host returns the host by which the replica has to introduce itself; see [Register].
func (s *Sole) Host() string { return s.host }

// Ready returns nil if this replica is the one that serves.
func (s *Sole) Ready() error {
	s.mu.Lock()
	defer s.mu.Unlock()
	return s.unready
}

// Run looks for other replicas until ctx ends.
func (s *Sole) Run(ctx context.Context, log *slog.Logger) {
	var logged string
	for {
		rival := s.findRival(ctx)
		s.yieldTo(rival)
		if rival != "" && rival != logged {
			log.Error("this instance is not ready, because it has no secret and another instance is serving; set RINGLIMIT_SECRET_FILE on all of them", "instance", rival)
		}
		logged = rival
		if timing.Sleep(ctx, lookEvery) != nil {
			return
		}
	}
}

// findRival returns the host of a replica that serves in the place of this one, or "". If several have become ready
// together, the lowest host stays ready.
func (s *Sole) findRival(ctx context.Context) string {
	ctx, cancel := context.WithTimeout(ctx, 2*findTime)
	defer cancel()
	_, _ = s.finder.askService(ctx) // it fails while no replica is ready
	serves := s.Ready() == nil
	seen := s.finder.recent()
	for _, host := range slices.Sorted(maps.Keys(seen)) {
		if host == s.host || !seen[host].serves {
			continue
		}
		if !serves || host < s.host {
			return host
		}
	}
	return ""
}

func (s *Sole) yieldTo(rival string) {
	s.mu.Lock()
	defer s.mu.Unlock()
	s.unready = nil
	if rival != "" {
		s.unready = fmt.Errorf("this instance has no secret, so it cannot share limits with the instance at %s; set RINGLIMIT_SECRET_FILE on all of them", rival)
	}
}
