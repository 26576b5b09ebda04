package stats

import (
	"context"
	"fmt"
	"log/slog"
	"maps"
	"net"
	"slices"
	"strings"
	"time"
)

// Statsd is a server to which counters are sent.
type Statsd struct {
	Network, Address string // as for net.Dial
	Every            time.Duration
	Tags             map[string]string
	Datadog          bool // tags are written as DogStatsD has them, and not into the names
}

// Push sends what was counted to a server at intervals, and once more when ctx ends. What cannot be sent
// waits for the next time.
func (s *Stats) Push(ctx context.Context, to Statsd, log *slog.Logger) {
	p := &pusher{stats: s, to: to, sent: map[*counter]uint64{}}
	p.name, p.end = to.tags()
	ticker := time.NewTicker(to.Every)
	defer ticker.Stop()
	for failing := false; ctx.Err() == nil; {
		select {
		case <-ticker.C:
		case <-ctx.Done():
		}
		err := p.push()
		if err != nil && !failing {
			log.Warn("statsd gets no metrics; without one set USE_STATSD=false", "error", err)
		}
		failing = err != nil
	}
}

// tags returns what is added to each name, and to each line.
func (to *Statsd) tags() (name, line string) {
	for i, tag := range slices.Sorted(maps.Keys(to.Tags)) {
		switch value := clean(to.Tags[tag]); {
		case !to.Datadog:
			name += ".__" + clean(tag) + "=" + strings.ReplaceAll(value, ".", "_")
		case i == 0:
			line += "|#" + clean(tag) + ":" + value
		default:
			line += "," + clean(tag) + ":" + value
		}
	}
	return name, line
}

type pusher struct {
	stats     *Stats
	to        Statsd
	name, end string // see Statsd.tags
	sent      map[*counter]uint64
}

const pushTime = 2 * time.Second

// push connects anew each time, so that it never writes to a server that has gone meanwhile. Each line is
// one write, and so one datagram.
func (p *pusher) push() error {
	conn, err := net.DialTimeout(p.to.Network, p.to.Address, pushTime)
	if err != nil {
		return err
	}
	defer conn.Close()
	if err := conn.SetDeadline(time.Now().Add(pushTime)); err != nil {
		return err
	}
	timings, calls := len(p.stats.timings), p.stats.calls.Load()-p.sent[p.stats.calls]
	for _, c := range p.stats.all() {
		if now := c.Load(); now != p.sent[c] {
			if _, err := fmt.Fprintf(conn, "%s%s:%d|c%s\n", c.name, p.name, now-p.sent[c], p.end); err != nil {
				return err
			}
			p.sent[c] = now
		}
	}
	rate := min(1, float64(timings)/float64(max(calls, 1)))
	for range timings {
		if _, err := fmt.Fprintf(conn, "%s%s:%.3f|ms|@%f%s\n", responseTime, p.name, (<-p.stats.timings).Seconds()*1000, rate, p.end); err != nil {
			return err
		}
	}
	return nil
}
