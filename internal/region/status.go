package region

import (
	"errors"
	"fmt"
	"slices"
	"strings"

	"github.com/ringlimit/ringlimit/internal/rulestore/live"
	"github.com/ringlimit/ringlimit/internal/status"
	"github.com/ringlimit/ringlimit/owner"
)

// Status returns how the links are, or nil if the cluster is no region.
func (r *Regions) Status() *status.Region {
	p, ls := r.current(), r.links.Load()
	if p.history == nil || len(p.set.Regions()) == 0 {
		return nil
	}
	s := &status.Region{Name: p.history.Region, Borrowing: r.cfg.Table.Accounts(), Links: []status.Link{}}
	if p.history.changing() && r.linked(p) {
		s.WaitsFor = slices.DeleteFunc(p.history.waitsFor(ls.heard()), p.gone)
	}
	for _, l := range ls.all {
		is := l.state.Load()
		link := status.Link{Region: l.region.Name}
		switch {
		case is.err != nil:
			link.Problem = is.err.Error()
		case is.naming != r.cfg.Naming():
			link.Problem = namingProblem(is.naming)
		default:
			link.Up, link.RoundTripMS = true, is.roundTrip.Seconds()*1000
		}
		s.Links = append(s.Links, link)
		s.Disagreements = append(s.Disagreements, l.disagreements()...)
	}
	return s
}

// Warnings lists what is wrong with the settings. Links are in Status.
func (r *Regions) Warnings() []string {
	p := r.current()
	switch err := *r.unwritten.Load(); {
	case len(p.set.Regions()) == 0 && p.history != nil && p.set.HasGlobalRules():
		return []string{"the rules no longer list regions, but this cluster still enforces only its share of global limits; remove their scope to use the whole limit"}
	case len(p.set.Regions()) == 0:
	case err != nil && !errors.Is(err, live.ErrNoRules):
		return []string{"cannot write the cluster's region history, so its share of global limits may be wrong: " + err.Error()}
	case p.history == nil:
		return []string{"the rules list regions, but no node of this cluster has the region setting: the cluster allows the whole of each global limit"}
	case r.cfg.Name != "" && r.cfg.Name != p.history.Region:
		return []string{fmt.Sprintf("this node is configured for the region %s, but its cluster is in the region %s: the node enforces the share of the cluster's region and cannot borrow", r.cfg.Name, p.history.Region)}
	case !p.lists(p.history.Region):
		return []string{fmt.Sprintf("this cluster is the region %s, which the rules do not list or mark as gone: it denies every request that a global limit applies to", p.history.Region)}
	case r.cfg.Name == "" && r.cfg.Table.Stats().Holding > 0:
		return []string{"this node owns counters but has no region setting: its counters get their region's share of global limits and cannot borrow"}
	case r.cfg.Table.Accounts() >= owner.MaxAccounts:
		return []string{fmt.Sprintf("this node is borrowing for %d counters, which is the maximum: other counters get only their region's share of global limits", owner.MaxAccounts)}
	}
	return nil
}

// logWarnings logs what has begun or ceased to be wrong.
func (r *Regions) logWarnings() {
	warnings := r.Warnings()
	var why []any
	if s := r.Status(); s != nil {
		for _, l := range s.Links {
			if !l.Up {
				warnings, why = append(warnings, "cannot borrow from the region "+l.Region), append(why, l.Region, l.Problem)
			}
			if s.DisagreesWith(l.Region) {
				warnings = append(warnings, "global limits differ from those of the region "+l.Region+"; run ringlimit status to see which")
			}
		}
		if len(s.WaitsFor) > 0 {
			warnings = append(warnings, "this region keeps the smaller of its old and new shares until these regions have the same region list or are marked gone: true: "+strings.Join(s.WaitsFor, ", "))
		}
	}
	for _, w := range warnings {
		if !slices.Contains(r.told, w) {
			r.cfg.Logger.Warn(w, why...)
		}
	}
	for _, w := range r.told {
		if !slices.Contains(warnings, w) {
			r.cfg.Logger.Info("a region problem is resolved", "was", w)
		}
	}
	r.told = warnings
}

// NamingSuffix ends [Config.Naming]. A region that counts under the names of 0.8.0 sends its naming without it.
const NamingSuffix = " hidden"

// namingProblem explains why another region's naming differs from this region's.
func namingProblem(theirs string) string {
	if !strings.HasSuffix(theirs, NamingSuffix) {
		return "it still counts under the names of 0.8.0; loans resume when all its nodes are upgraded, and have converted their counters"
	}
	return "it names its counters differently: names, ignore_path_case and identity.ipv6_prefix must be the same in all regions, and so must the first secret if names are hashed"
}
