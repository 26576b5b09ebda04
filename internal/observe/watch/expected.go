package watch

// This file tells faults from the effects of what an operator has asked for.

import (
	"cmp"
	"fmt"
	"net/url"
	"slices"
	"strings"
	"time"

	"github.com/ringlimit/ringlimit/internal/status"
)

const (
	// restartTime is how long a node may take to restart. Joining takes up to about a minute.
	restartTime = 2 * time.Minute
	// spreadTime is how long a change of the rules may take to reach all members, and to show in their gossip.
	spreadTime = 10 * time.Second
)

// noticeIf returns the severity of a problem that may be expected.
func noticeIf(expected bool) status.Severity {
	if expected {
		return status.Notice
	}
	return status.Warning
}

// restarting counts the nodes that own no counters because they are stopping, or have just stopped gracefully.
func (f *findings) restarting() int {
	away := map[string]bool{}
	for _, d := range slices.Backward(f.Departures) { // the latest departure of a node decides
		away[d.Node] = !d.Lost && f.Time.Sub(d.Time) < restartTime
	}
	for _, n := range f.Nodes {
		away[n.ID] = n.Partitions == 0 && (away[n.ID] || n.State == "draining")
	}
	count := 0
	for _, isAway := range away {
		if isAway {
			count++
		}
	}
	return count
}

// isJoining reports whether a node has just started, and waits to join a cluster that serves. The collecting node
// does not count, because a script that restarts a node asks that node whether it is healthy.
func (f *findings) isJoining(n *status.Node, owners int) bool {
	return owners > 0 && n.ID != f.Node && f.Time.Sub(n.Started) < restartTime && !slices.Contains(n.Warnings, n.Waiting)
}

// membersAreChanging reports whether a node is leaving, or has just left or started. The members then learn of a new
// ring, and of new records among the rules, at slightly different times.
func (f *findings) membersAreChanging() bool {
	if len(f.Departures) > 0 && f.Time.Sub(f.Departures[0].Time) < spreadTime {
		return true
	}
	return slices.ContainsFunc(f.Nodes, func(n status.Node) bool {
		return n.State == "draining" || f.Time.Sub(n.Started) < restartTime
	})
}

// madeWithin reports whether a change was made at about this time. The history outlasts restarts, so a change that a
// wrong clock has dated far ahead must not count as new until then.
func (f *findings) madeWithin(span time.Duration, c status.Change) bool {
	return f.Time.Sub(c.Time).Abs() < span
}

// isSpreading reports whether a change may still be on its way to some members.
func (f *findings) isSpreading(c status.Change) bool { return f.madeWithin(spreadTime, c) }

// dueVersion returns the version of the rules that each member should have reached by now, or 0.
func (f *findings) dueVersion() uint64 {
	if len(f.History) == 0 {
		return 0
	}
	// With very many changes, the history has only new ones. Each member must then have reached the oldest of those.
	due := slices.MinFunc(f.History, func(a, b status.Change) int { return cmp.Compare(a.Version, b.Version) }).Version - 1
	for _, c := range f.History {
		if !f.isSpreading(c) {
			due = max(due, c.Version)
		}
	}
	return due
}

// memberIsBehind reports whether a member lacks a change that has had the time to spread.
func (f *findings) memberIsBehind(answers []Answer) bool {
	var versions []uint64
	for _, a := range answers {
		if a.Report != nil && a.Report.Health.Waiting == "" {
			versions = append(versions, a.Report.RulesVersion)
		}
	}
	if len(versions) == 0 {
		return false
	}
	due := min(f.dueVersion(), slices.Max(versions)) // the history may be older than the cluster's rules
	return slices.Min(versions) < due
}

// judgeDenials returns the severity and the advice for a rule that denies many clients. Denying is what a rule is
// for, so the denials are suspect only if the rule has just been changed.
func (f *findings) judgeDenials(rule string) (status.Severity, string) {
	tightens := func(line string) bool { return mayTighten(line, rule) }
	for _, c := range f.History {
		if f.madeWithin(recently, c) && slices.ContainsFunc(c.Lines, tightens) {
			return status.Warning, fmt.Sprintf("The rules were changed %s: %.200s", f.ago(c.Time), strings.Join(c.Lines, "; "))
		}
	}
	return status.Notice, "These clients have reached their limit. If you did not expect so many, the limit may be too low."
}

// mayTighten reports whether a line of the history changes the rule with the given full name, or adds its tier.
// A higher limit or burst does not count.
func mayTighten(line, rule string) bool {
	escapedTier, name, _ := strings.Cut(rule, "/")
	tier, _ := url.PathUnescape(escapedTier)
	if domain, isDomain := strings.CutPrefix(tier, "domain:"); isDomain {
		return strings.HasPrefix(line, "domain/"+domain+": ")
	}
	change, ofTier := strings.CutPrefix(line, "tier/"+tier+": ")
	if !ofTier {
		return false
	}
	for _, field := range []string{".limit: ", ".burst: "} {
		if values, ok := strings.CutPrefix(change, name+field); ok {
			var from, to int64
			_, err := fmt.Sscanf(values, "%d -> %d", &from, &to)
			return err != nil || to < from
		}
	}
	return strings.HasPrefix(change, "added: ") || strings.HasPrefix(change, name+".") || strings.HasPrefix(change, name+": ")
}
