package stats

import (
	"context"
	"fmt"
	"io"
	"log/slog"
	"maps"
	"slices"
	"strings"
	"time"

	"github.com/ringlimit/ringlimit/internal/transport/dial"
)

// Statsd is a server to which counters are sent.
type Statsd struct {
	Network, Address string // as for net.Dial
	Every            time.Duration
	Tags             map[string]string
	Datadog          bool        // tags are written as DogStatsD has them, and not into the names
	Mogrifiers       []Mogrifier // apply only with Datadog
}

// Push sends what was counted to a server at intervals, and once more when ctx ends. What cannot be sent
// waits for the next time.
func (s *Stats) Push(ctx context.Context, to Statsd, log *slog.Logger) {
	p := &pusher{stats: s, to: to, sent: map[*counter]uint64{}}
	ticker := time.NewTicker(to.Every)
	defer ticker.Stop()
	for failing := false; ctx.Err() == nil; {
		select {
		case <-ticker.C:
		case <-ctx.Done():
		}
		err := p.push()
		if err != nil && !failing {
			log.Warn("cannot send metrics to statsd; if you do not use statsd, set USE_STATSD=false", "error", err)
		}
		failing = err != nil
	}
}

// line returns the line for one sample of a metric, such as "3|c".
func (to *Statsd) line(name, sample string) string {
	tagNames := slices.Sorted(maps.Keys(to.Tags))
	if !to.Datadog {
		for _, tag := range tagNames {
			name += ".__" + clean(tag) + "=" + strings.ReplaceAll(clean(to.Tags[tag]), ".", "_")
		}
		return name + ":" + sample + "\n"
	}
	var tags []string
	for _, tag := range tagNames {
		tags = append(tags, datadogTag(tag, to.Tags[tag]))
	}
	name, more := mogrify(to.Mogrifiers, name)
	tags = append(tags, more...)
	if len(tags) > 0 {
		sample += "|#" + strings.Join(tags, ",")
	}
	return name + ":" + sample + "\n"
}

// datadogTag replaces commas in the value, which may come from a request and would start another tag.
func datadogTag(name, value string) string {
	return clean(name) + ":" + strings.ReplaceAll(clean(value), ",", "_")
}

type pusher struct {
	stats *Stats
	to    Statsd
	sent  map[*counter]uint64

	dialer dial.Dialer
}

const pushTime = 2 * time.Second

// push connects anew each time, so that it never writes to a server that has gone meanwhile. Each line is
// one write, and so one datagram.
func (p *pusher) push() error {
	ctx, cancel := context.WithTimeout(context.Background(), pushTime)
	defer cancel()
	conn, err := p.dialer.DialContext(ctx, p.to.Network, p.to.Address)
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
			if _, err := io.WriteString(conn, p.to.line(c.name, fmt.Sprintf("%d|c", now-p.sent[c]))); err != nil {
				return err
			}
			p.sent[c] = now
		}
	}
	rate := min(1, float64(timings)/float64(max(calls, 1)))
	for range timings {
		sample := fmt.Sprintf("%.3f|ms|@%f", (<-p.stats.timings).Seconds()*1000, rate)
		if _, err := io.WriteString(conn, p.to.line(responseTime, sample)); err != nil {
			return err
		}
	}
	return nil
}
