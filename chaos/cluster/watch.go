package cluster

import (
	"context"
	"io"
	"net/http"
	"sync"
	"time"

	"github.com/ringlimit/ringlimit/chaos/history"
	"github.com/ringlimit/ringlimit/internal/testkit/promtext"
	"github.com/ringlimit/ringlimit/internal/timing"
)

// How often the nodes are looked at, and how long one may take to answer: a node
// that is stopped shows as a gap.
const (
	watchEvery   = 500 * time.Millisecond
	watchTimeout = 400 * time.Millisecond
	// Pods may have so little CPU time that frequent scrapes would take a large part of it.
	watchPodsEvery = 10 * time.Second
)

// Watch samples the nodes' own metrics until ctx ends.
func (c *Cluster) Watch(ctx context.Context) {
	interval := watchEvery
	if c.Service != nil {
		interval = watchPodsEvery
	}
	timing.Every(ctx, interval, func() { c.sampleAll(ctx) })
}

func (c *Cluster) sampleAll(ctx context.Context) {
	ctx, cancel := context.WithTimeout(ctx, watchTimeout)
	defer cancel()
	var asked sync.WaitGroup
	for _, n := range c.Running() {
		asked.Go(func() {
			if s, err := n.sample(ctx); err == nil { // one that does not answer has no sample
				c.History.Sample(s)
			}
		})
	}
	asked.Wait()
}

func (n *Node) sample(ctx context.Context) (history.Sample, error) {
	metrics, err := n.scrape(ctx)
	s := sampleOf(metrics)
	s.Node, s.At = n.Number, n.cluster.History.Now()
	return s, err
}

// Checks returns the series of ringlimit_checks_total of all nodes that run.
func (c *Cluster) Checks(ctx context.Context) (all promtext.Metrics, err error) {
	for _, n := range c.Running() {
		metrics, err := n.scrape(ctx)
		if err != nil {
			return nil, err
		}
		all = append(all, metrics.Named("ringlimit_checks_total")...)
	}
	return all, nil
}

func (n *Node) scrape(ctx context.Context) (metrics promtext.Metrics, err error) {
	err = n.get(ctx, adminPort, "/metrics", func(r *http.Response) error {
		metrics, err = promtext.Parse(io.LimitReader(r.Body, answerBytes))
		return err
	})
	return metrics, err
}

// sampleOf picks the few figures that are watched.
func sampleOf(metrics promtext.Metrics) history.Sample {
	return history.Sample{
		Members:    int(metrics.Named("ringlimit_members").Sum()),
		Owners:     int(metrics.Named("ringlimit_members_owning").Sum()),
		Counters:   int(metrics.Named("ringlimit_counters").Sum()),
		Memory:     metrics.Named("process_resident_memory_bytes").Sum(),
		Goroutines: int(metrics.Named("go_goroutines").Sum()),
		Files:      int(metrics.Named("process_open_fds").Sum()),
	}
}
