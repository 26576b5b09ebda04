package main

import (
	"context"
	"errors"
	"fmt"
	"log"
	"math/rand/v2"
	"time"

	"github.com/ringlimit/ringlimit/bench/internal/traffic"
	"github.com/ringlimit/ringlimit/internal/timing"
)

// clients is the number of ordinary clients. Each has its own address and user.
const clients = 10_000

// measure starts a side for each limiter, and returns a table for each row that it could measure.
func (svc service) measure(ctx context.Context, opts *options, w workspace) (tables []table, err error) {
	log.Print("starting: ", svc.title)
	if err := svc.build(w, ctx); err != nil {
		return nil, err
	}
	var sides []*side
	for _, l := range svc.limiters {
		s := newSide(svc, l, w)
		defer s.stop()
		if err := s.start(ctx); err != nil {
			return nil, fmt.Errorf("%s: %w", l, err)
		}
		sides = append(sides, s)
	}
	_ = timing.Sleep(ctx, svc.rest)
	for _, s := range sides {
		s.warm(ctx)
	}
	for _, r := range svc.rows {
		title := svc.title + ", " + r.title
		log.Print("measuring: ", title)
		records, err := r.measure(ctx, opts, sides)
		if err != nil {
			return tables, fmt.Errorf("%s: %w", r.title, err)
		}
		tables = append(tables, table{title, records})
	}
	return tables, nil
}

func (s *side) warm(ctx context.Context) {
	var tally traffic.Tally
	for left := s.service.warmUp; left > 0; left -= clients {
		keys := traffic.KeyRange{Count: min(left, clients)}
		tally.Add(traffic.CheckEach(ctx, keys, s.callers()))
	}
	if tally.Missed() > 0 {
		log.Printf("%s, while warming up: %v", s.limiter, tally)
	}
}

// measure lets the sides take turns, in a new order for each round.
func (r row) measure(ctx context.Context, opts *options, sides []*side) ([]record, error) {
	records := make([]record, len(sides))
	for i, s := range sides {
		before, err := s.fallbacks(ctx)
		if err != nil {
			return nil, err
		}
		records[i] = record{limiter: s.limiter, expectsDenials: r.flood, fallbacks: -before}
	}
	for round := range sides[0].service.rounds {
		turn := r.newTurn(opts.slice)
		for _, i := range rand.Perm(len(sides)) {
			s := sides[i]
			awaitProfiles := s.startProfiles(ctx, opts, r.name, round+1, traffic.LeadIn+turn.Slice)
			sample, tally, err := turn.Run(ctx, s.callers(), s.usage)
			if err := errors.Join(err, awaitProfiles()); err != nil {
				return nil, fmt.Errorf("%s: %w", s.limiter, err)
			}
			records[i].samples = append(records[i].samples, sample)
			records[i].tally.Add(tally)
		}
	}
	for i, s := range sides {
		after, err := s.fallbacks(ctx)
		if err != nil {
			return nil, err
		}
		records[i].fallbacks += after
	}
	return records, nil
}

// newTurn returns the load of one round, which is the same for all sides.
func (r row) newTurn(slice time.Duration) traffic.Turn {
	turn := traffic.Turn{
		Keys:   traffic.KeyRange{Count: clients},
		Seed:   rand.Uint64(),
		Rate:   r.rate,
		Slice:  slice,
		Bursts: r.bursts,
	}
	if r.flood { // the lead-in uses up the client's limits
		turn.Keys = traffic.KeyRange{First: clients, Count: 1}
	}
	return turn
}
