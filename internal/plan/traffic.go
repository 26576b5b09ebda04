package plan

import (
	"context"
	"math/rand/v2"
	"net/netip"
	"slices"

	"github.com/ringlimit/ringlimit/internal/customer"
	"github.com/ringlimit/ringlimit/internal/plan/accesslog"
	"github.com/ringlimit/ringlimit/internal/plan/spool"
	"github.com/ringlimit/ringlimit/internal/rules"
	"github.com/ringlimit/ringlimit/internal/rules/match"
	"github.com/ringlimit/ringlimit/internal/transport/address"
	"github.com/ringlimit/ringlimit/limit"
)

// Progress is told how far a stage is. It is called often, by one goroutine at a time.
type Progress func(stage string, done, total int64)

// Traffic is the requests of some logs.
type Traffic struct {
	Log *accesslog.Summary
	// Warnings lists signs that the log was misread, and the flags that help. They name no client.
	Warnings []string

	attributes []accesslog.Attribute
	requests   *spool.Spool
	sample     sample
	progress   Progress
}

// spoolBytes is how much memory a spool takes before it goes on on disk.
const spoolBytes = 64 << 20

// Load reads the logs. Close the Traffic.
func Load(ctx context.Context, files []accesslog.File, o accesslog.Options, progress Progress) (*Traffic, error) {
	t := &Traffic{attributes: o.Attributes, requests: spool.New(spoolBytes), progress: progress}
	var err error
	t.Log, err = accesslog.Read(ctx, files, o, func(at int64, record []byte) error {
		t.sample.offer(record)
		return t.requests.Add(uint64(at), record)
	})
	if err != nil {
		t.Close()
		return nil, err
	}
	t.Warnings = t.findWarnings()
	return t, nil
}

// Close frees the disk.
func (t *Traffic) Close() { t.requests.Close() }

// request is a line of a log, and the check that a gateway makes of it.
type request struct {
	accesslog.Request
	check limit.Request
}

// each calls visit for all requests, in the order in which they came.
func (t *Traffic) each(ctx context.Context, stage string, visit func(*request) error) error {
	var r request
	return t.walk(ctx, stage, t.requests, func(at uint64, record []byte) error {
		r.Decode(int64(at), record)
		r.makeCheck(t.attributes)
		return visit(&r)
	})
}

// walk is s.Each, with progress, until ctx ends.
func (t *Traffic) walk(ctx context.Context, stage string, s *spool.Spool, visit func(key uint64, record []byte) error) error {
	var done int64
	return s.Each(func(key uint64, record []byte) error {
		if done++; done%(1<<14) == 0 {
			if t.progress(stage, done, s.Len()); ctx.Err() != nil {
				return context.Cause(ctx)
			}
		}
		return visit(key, record)
	})
}

func (r *request) makeCheck(attributes []accesslog.Attribute) {
	c := &r.check
	c.Key, c.Route, c.Tier, c.IP, c.Cost = r.Key, r.Path, r.Tier, network(r.Address), max(r.Cost, 1)
	c.FullIP = r.Address
	if c.Key == "" {
		c.Key = addressKey(c.IP)
	}
	if r.Method != "" {
		c.Route = r.Method + " " + r.Path
	}
	if clear(c.Attributes); c.Attributes == nil && len(attributes) > 0 {
		c.Attributes = map[string]string{}
	}
	for i, value := range r.Attributes {
		if value != "" {
			c.Attributes[attributes[i].Name] = value
		}
	}
}

// network returns as much of an address as tells clients apart at a node.
func network(addr netip.Addr) netip.Addr {
	if !addr.Is6() {
		return addr
	}
	return netip.PrefixFrom(addr, customer.DefaultIPv6Prefix).Masked().Addr()
}

func addressKey(network netip.Addr) string {
	var room [48]byte
	return string(network.AppendTo(append(room[:0], address.KeyPrefix...)))
}

// KeyOf returns the key of a client that a user has named by its key or by its address.
func KeyOf(client string) string {
	if addr, ok := address.Parse(address.CutKeyPrefix(client)); ok {
		return addressKey(network(addr))
	}
	return client
}

// matchCheck finds the limits of a check. As at a gateway, a tier that the rules do not have is the default one.
func matchCheck(set *rules.Set, check *limit.Request, m *match.Matches) error {
	if _, known := set.TierJSON(check.Tier); !known && check.Tier != "" {
		plain := *check
		plain.Tier = ""
		return set.Match(&plain, m)
	}
	return set.Match(check, m)
}

// sample is some of the requests, from all over the logs.
type sample struct {
	records [][]byte
	seen    uint64
	random  rand.PCG // begins alike each time, so that the same logs give the same proposal
}

const sampleSize = 50_000

func (s *sample) offer(record []byte) {
	if s.seen++; len(s.records) < sampleSize {
		s.records = append(s.records, slices.Clone(record))
	} else if i := s.random.Uint64() % s.seen; i < sampleSize {
		s.records[i] = append(s.records[i][:0], record...)
	}
}
