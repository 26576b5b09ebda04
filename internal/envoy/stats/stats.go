// Package stats is internal machinery that counts what Envoy's rate limit service counts, under its names, so that
// dashboards made for it go on working. Those are names of statsd; Prometheus gets them through a mapping.
package stats

import (
	"cmp"
	"regexp"
	"strings"
	"sync"
	"sync/atomic"
	"time"

	"github.com/prometheus/client_golang/prometheus"

	"github.com/ringlimit/ringlimit/internal/envoy/descriptor"
)

// DefaultNear is the share of a limit above which hits are near it.
const DefaultNear = 0.8

// maxNames bounds how many limits are counted under names that requests have chosen, and maxName the bytes
// of each. The rest is counted as "other".
const (
	maxNames = 10_000
	maxName  = 512
)

const (
	service      = "ratelimit.service."
	responseTime = "ratelimit_server.ShouldRateLimit.response_time"
)

// Stats is safe for concurrent use.
type Stats struct {
	// These options must be set before the first use.
	SanitizeDots bool // replace dots in keys and values with _, so that they do not look like levels of a name
	Milliseconds bool // the histogram of response times has milliseconds, although its name says seconds

	near                                     float32 // as the service has it: its rounding decides at the border
	calls, errors, shadowed, loads, badLoads *counter
	durations                                prometheus.Histogram
	timings                                  chan time.Duration // a sample for statsd

	mu       sync.RWMutex
	counters []*counter // only ever appended to
	limits   map[limitName]*hits
	chosen   int // how many of those requests have named
}

type counter struct {
	name string
	atomic.Uint64
}

type limitName struct{ domain, limit string }

// hits are those of one limit. Of an unknown domain there is only the total.
type hits struct{ total, within, near, over, shadow, negative *counter }

// New returns Stats by which hits above this share of a limit are near it.
func New(near float64) *Stats {
	s := &Stats{near: float32(near), limits: map[limitName]*hits{}, timings: make(chan time.Duration, 1000)}
	s.calls = s.add("ratelimit_server.ShouldRateLimit.total_requests")
	s.errors = s.add(service + "call.should_rate_limit.service_error")
	s.shadowed = s.add(service + "global_shadow_mode")
	s.loads, s.badLoads = s.add(service+"config_load_success"), s.add(service+"config_load_error")
	s.durations = prometheus.NewHistogram(prometheus.HistogramOpts{
		Name: "ratelimit_service_response_time_seconds", Help: "How long Envoy's calls took.",
		ConstLabels: prometheus.Labels{"grpc_method": "ShouldRateLimit"},
		Buckets:     append([]float64{0.0001, 0.00025, 0.0005, 0.001, 0.0025}, prometheus.DefBuckets...),
	})
	return s
}

// add makes a counter. s.mu is held.
func (s *Stats) add(name string) *counter {
	c := &counter{name: name}
	s.counters = append(s.counters, c)
	return c
}

func (s *Stats) all() []*counter {
	s.mu.RLock()
	defer s.mu.RUnlock()
	return s.counters
}

// Called counts a gRPC call.
func (s *Stats) Called(took time.Duration) {
	s.calls.Add(1)
	observed := took.Seconds()
	if s.Milliseconds {
		observed *= 1000
	}
	s.durations.Observe(observed)
	select {
	case s.timings <- took:
	default:
	}
}

// Failed counts a request that was answered with an error.
func (s *Stats) Failed() { s.errors.Add(1) }

// Loaded counts limits that were taken, or refused with an error.
func (s *Stats) Loaded(err error) {
	if err != nil {
		s.badLoads.Add(1)
	} else {
		s.loads.Add(1)
	}
}

// Decided counts the hits of a request.
func (s *Stats) Decided(req *descriptor.Request, resp *descriptor.Response) {
	if resp.UnknownDomain {
		s.of(limitName{domain: req.Domain}, false, nil).total.Add(uint64(len(req.Descriptors)))
	}
	if resp.Refused && req.Shadow && !resp.Banned {
		s.shadowed.Add(1)
	}
	for i := range resp.Statuses {
		d, is := &req.Descriptors[i], &resp.Statuses[i]
		if !is.Counts() {
			continue
		}
		h := s.ofDescriptor(req.Domain, d, is, resp.Hasher)
		if d.Negative {
			h.negative.Add(d.Hits)
		} else {
			h.count(is.Units(d), is, s.near)
		}
	}
}

// ofDescriptor finds or makes the counters of a descriptor's limit.
func (s *Stats) ofDescriptor(domain string, d *descriptor.Descriptor, is *descriptor.Status, hasher descriptor.Hasher) *hits {
	shown := func() string {
		return is.MetricNameFunc(d.Pairs, func(p descriptor.Pair) descriptor.Pair { return s.rewrite(p, hasher) })
	}
	if is.HasFixedName() {
		return s.of(limitName{domain, is.Entry.Name()}, true, shown)
	}
	return s.of(limitName{domain, cmp.Or(shown(), "_")}, false, nil)
}

// rewrite returns a pair as the names of metrics have it.
func (s *Stats) rewrite(p descriptor.Pair, hasher descriptor.Hasher) descriptor.Pair {
	p = p.Hashed(hasher)
	if s.SanitizeDots {
		p.Key = strings.ReplaceAll(p.Key, ".", "_")
		p.Value = strings.ReplaceAll(p.Value, ".", "_")
	}
	return p
}

// count splits the hits by where in the limit each of them falls.
func (h *hits) count(n int64, is *descriptor.Status, near float32) {
	h.total.Add(uint64(n))
	fit := n
	if is.Allowed {
		h.within.Add(uint64(n))
	} else {
		fit = max(0, min(n-1, is.Remaining))
		h.over.Add(uint64(n - fit))
		if is.Rule.Shadow {
			h.shadow.Add(uint64(n - fit))
		}
	}
	most := is.Verdict.Limit
	above := most - is.Remaining + fit - int64(float32(most)*near)
	h.near.Add(uint64(max(0, min(fit, above))))
}

// of finds or makes the counters of a limit. A name that is not fixed gets them while there is room.
// If shown is not nil, it returns what new counters call the limit.
func (s *Stats) of(name limitName, fixed bool, shown func() string) *hits {
	s.mu.RLock()
	h, full := s.limits[name], s.chosen >= maxNames
	s.mu.RUnlock()
	switch {
	case h != nil:
		return h
	case fixed || !full && len(name.domain)+len(name.limit) <= maxName:
		return s.begin(name, fixed, shown)
	case name.limit == "":
		return s.of(limitName{domain: "other"}, true, nil)
	}
	return s.of(limitName{name.domain, "other"}, true, nil)
}

func (s *Stats) begin(name limitName, fixed bool, shown func() string) *hits {
	s.mu.Lock()
	defer s.mu.Unlock()
	if h := s.limits[name]; h != nil {
		return h
	}
	if !fixed {
		s.chosen++
	}
	prefix := service + "rate_limit." + clean(name.domain) + "."
	if name.limit == "" {
		s.limits[name] = &hits{total: s.add(prefix + "domain_not_found")}
	} else {
		limit := name.limit
		if shown != nil {
			limit = shown()
		}
		add := func(stat string) *counter { return s.add(prefix + clean(limit) + "." + stat) }
		s.limits[name] = &hits{add("total_hits"), add("within_limit"), add("near_limit"), add("over_limit"), add("shadow_mode"), add("total_negative_hits")}
	}
	return s.limits[name]
}

var ipv4 = regexp.MustCompile(`\d{1,3}(\.\d{1,3}){3}`)

// clean takes out of a name what would end it in a line of statsd, and keeps an address from looking like
// four levels.
func clean(name string) string {
	name = ipv4.ReplaceAllStringFunc(name, func(address string) string { return strings.ReplaceAll(address, ".", "_") })
	return strings.Map(func(c rune) rune {
		if c == ':' || c == '|' || c < ' ' {
			return '_'
		}
		return c
	}, name)
}
