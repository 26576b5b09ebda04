package gather

import (
	"context"
	"fmt"
	"slices"
	"time"

	"github.com/ringlimit/ringlimit/internal/collections/each"
	"github.com/ringlimit/ringlimit/internal/timing"
	"github.com/ringlimit/ringlimit/internal/usage/listing"
	"github.com/ringlimit/ringlimit/membership"
)

const (
	// ReviewLossesEvery is how often a node looks for new losses, and asks whether the known ones are over.
	ReviewLossesEvery = 10 * time.Second
	// censusTime is how long the members have to send their reports.
	censusTime = 1500 * time.Millisecond
)

// BeginsWithout records that this node begins a cluster without some of its remembered members.
func (g *Gatherer) BeginsWithout(names []string) {
	if len(names) < 2 { // each counter is on two disks
		return
	}
	loss := listing.Loss{At: time.Now()}
	for _, name := range names {
		loss.Nodes = append(loss.Nodes, listing.LostNode{Name: membership.NodeID(name)})
	}
	g.Witness.SawLoss(loss)
}

// Losses records the takeovers in which the driver has found no counters, and returns the witness's report.
func (g *Gatherer) Losses() listing.Report {
	for _, gap := range g.Driver.TakeGaps() {
		age := time.Duration(g.Now() - gap.At)
		loss := listing.Loss{At: time.Now().Add(-age)}
		for _, r := range gap.Gone {
			name := membership.Member{ID: r.ID, Boot: r.Boot}.Name()
			loss.Nodes = append(loss.Nodes, listing.LostNode{Name: name, Boot: r.Boot})
		}
		g.Witness.SawLoss(loss)
	}
	return g.Witness.Report()
}

// ReviewLosses keeps the losses up to date until ctx ends.
func (g *Gatherer) ReviewLosses(ctx context.Context) {
	timing.Every(ctx, ReviewLossesEvery, func() {
		if len(g.Losses().Losses) == 0 {
			return
		}
		if census, err := g.takeCensus(ctx); err == nil {
			g.Witness.Forget(census)
		}
	})
}

// takeCensus asks all members that may have counters for their reports.
func (g *Gatherer) takeCensus(ctx context.Context) (*listing.Census, error) {
	ctx, cancel := context.WithTimeout(ctx, censusTime+g.Driver.Patience())
	defer cancel()
	census := &listing.Census{At: time.Now(), Expect: g.Expect, Restored: g.LastRestore()}
	members := slices.Clone(g.Roster.WithUnseen(g.Roster.Members()))
	members = slices.DeleteFunc(members, func(m membership.Member) bool { return !m.Owner })
	type reply struct {
		report listing.Report
		err    error
	}
	replies := each.AtOnce(members, func(m membership.Member) reply {
		report, err := g.ReportOf(ctx, m)
		return reply{report, err}
	})
	for i, m := range members {
		switch {
		case replies[i].err == nil:
			census.Answers = append(census.Answers, listing.Answer{Member: m, Report: replies[i].report})
		case m.State != membership.Joining: // a node that joins decides for no partition yet
			return nil, fmt.Errorf("node %s: %w", m.Name(), replies[i].err)
		}
	}
	return census, nil
}
