package gather

import (
	"context"
	"fmt"
	"slices"
	"time"

	"github.com/ringlimit/ringlimit/internal/collections/each"
	"github.com/ringlimit/ringlimit/internal/observe/watch"
	"github.com/ringlimit/ringlimit/internal/timing"
	"github.com/ringlimit/ringlimit/internal/usage/listing"
	"github.com/ringlimit/ringlimit/membership"
)

// ReviewLossesEvery is how often a node looks for new losses, and asks whether the known ones are over.
const ReviewLossesEvery = 10 * time.Second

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
	ctx, cancel := context.WithTimeout(ctx, watch.ReportTime+g.Driver.Patience())
	defer cancel()
	census := &listing.Census{At: time.Now(), Expect: g.Expect, Restored: g.LastRestore()}
	members := slices.Clone(g.Roster.WithUnseen(g.Roster.Members()))
	members = slices.DeleteFunc(members, func(m membership.Member) bool { return !m.Owner })
	answers := each.AtOnce(members, func(m membership.Member) watch.Answer {
		report, err := g.ReportOf(ctx, m)
		return watch.Answer{Member: m, Report: report, Err: err}
	})
	for _, a := range answers {
		switch {
		case a.Err == nil:
			census.Answers = append(census.Answers, listing.Answer{Member: a.Member, Report: a.Report.Listing})
		case a.Member.State != membership.Joining: // a node that joins decides for no partition yet
			return nil, fmt.Errorf("node %s: %w", a.Member.Name(), a.Err)
		}
	}
	return census, nil
}
