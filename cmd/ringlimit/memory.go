package main

import (
	"context"
	"errors"
	"log/slog"
	"math"
	"sync"

	"github.com/KimMachineGun/automemlimit/memlimit"

	"github.com/ringlimit/ringlimit/internal/server/headroom"
	"github.com/ringlimit/ringlimit/internal/server/settings"
)

// overhead is the memory that a node needs in addition to its counters; see docs/reference/configuration.md.
const overhead = 32 << 20

// limitMemory makes the garbage collector keep the process below the memory limit of its
// cgroup, unless GOMEMLIMIT is set. Otherwise the heap could grow to twice what is in use, and
// the kernel would kill a node whose counters are well below --memory.
func limitMemory(counters settings.Size, log *slog.Logger) {
	bytes, err := memlimit.Set()
	limit := settings.Size(bytes)
	switch {
	case errors.Is(err, memlimit.ErrNoCgroup), errors.Is(err, memlimit.ErrCgroupsNotSupported), err == nil && limit == math.MaxInt64:
		return // there is no limit
	case err != nil:
		log.Warn("cannot detect the memory limit of this process; if there is a limit, set GOMEMLIMIT below it", "error", err)
	case limit-overhead < counters:
		log.Warn("counters may need more memory than this process is allowed; lower --memory or raise the memory limit", "memory", counters.String(), "limit", limit.String())
	default:
		log.Info("detected a memory limit for this process", "limit", limit.String())
	}
}

// tuneCollector makes the garbage collector run less often while requests are being queued, unless GOGC is set.
func (c *command) tuneCollector(queued func() uint64) (stop func()) {
	if value, _ := c.env("GOGC"); value != "" {
		return func() {}
	}
	ctx, cancel := context.WithCancel(context.Background())
	var tuning sync.WaitGroup
	tuning.Go(func() { headroom.Tune(ctx, queued) })
	return func() {
		cancel()
		tuning.Wait()
	}
}
