package watch

import (
	"cmp"
	"fmt"
	"slices"
	"strings"
	"time"

	"github.com/ringlimit/ringlimit/internal/status"
	"github.com/ringlimit/ringlimit/internal/text/phrase"
	"github.com/ringlimit/ringlimit/limit"
	"github.com/ringlimit/ringlimit/membership/level"
)

const (
	recently  = 15 * time.Minute // for how long a lost member or settle, or a change of rules, is spoken of
	many      = 10               // clients
	flood     = 1000             // refusals of one client in a status.Window
	mostNamed = 3                // nodes or rules with the same problem
)

// findings collects the problems of a cluster.
type findings struct {
	*status.Cluster
	found []status.Problem
}

// isCallersLimit reports whether a rule stands for limits that callers have sent with their requests.
func isCallersLimit(r status.Rule) bool { return strings.HasPrefix(r.Rule, limit.CallerTier+"/") }

// hasLimitsInCode reports whether the program or any node's callers bring their own limits, even if they are idle now.
func (s *Survey) hasLimitsInCode() bool {
	return slices.ContainsFunc(s.Answers, func(a Answer) bool { return a.Report != nil && a.Report.LimitsInCode }) || s.LimitsInCode
}

func (s *Survey) problems(c *status.Cluster) []status.Problem {
	f := &findings{Cluster: c}
	owners := len(f.nodes(func(n *status.Node) bool { return n.Partitions > 0 }))
	f.ofNetwork()
	f.ofMembers(owners, s.Expect)
	f.ofNodes(owners)
	f.ofAgreement(s.Answers)
	f.ofZones()
	f.ofCallers()
	f.ofMistakes()
	f.ofRegion()
	f.ofTraffic()
	if len(s.Rules) == 0 && !s.hasLimitsInCode() && !slices.ContainsFunc(c.Rules, isCallersLimit) {
		text := "There are no limits: every request is allowed"
		if s.HasBlocks {
			text += " unless it is blocked"
		}
		f.add(status.Warning, text, "Give the nodes a rule file.")
	}
	f.ofRules()
	if s.Instance {
		f.ofFleetSize()
	}
	order := []status.Severity{status.Critical, status.Warning, status.Notice}
	slices.SortStableFunc(f.found, func(a, b status.Problem) int {
		return cmp.Compare(slices.Index(order, a.Severity), slices.Index(order, b.Severity))
	})
	return f.found
}

func (f *findings) add(severity status.Severity, text, advice string, nodes ...string) {
	f.found = append(f.found, status.Problem{Severity: severity, Text: text, Advice: advice, Nodes: nodes})
}

func (f *findings) nodes(such func(*status.Node) bool) (ids []string) {
	for i := range f.Nodes {
		if such(&f.Nodes[i]) {
			ids = append(ids, f.Nodes[i].ID)
		}
	}
	return ids
}

// at adds one problem for all nodes that have it. Their names end the text.
func (f *findings) at(severity status.Severity, text, advice string, has func(*status.Node) bool) {
	if ids := f.nodes(has); len(ids) > 0 {
		f.add(severity, text+" "+listed(ids), advice, ids...)
	}
}

func (f *findings) ago(t time.Time) string {
	d := max(0, f.Time.Sub(t))
	if d > time.Minute {
		d = d.Round(time.Minute)
	}
	return short(d.Round(time.Second)) + " ago"
}

func (f *findings) ofMembers(owners, expect int) {
	f.at(status.Critical, "No answer from", "Check that the process is running and that its peer port is reachable. Other nodes take over from a dead node within seconds.",
		func(n *status.Node) bool { return n.Silent != "" && n.State != "draining" && !f.beyondBrokenLink(n) })
	var lost []string
	var last time.Time
	accounted := f.nodes(func(*status.Node) bool { return true })
	awaited, _ := f.splitWait()
	accounted = append(accounted, awaited...)
	for _, d := range f.Departures {
		if d.Lost && f.Time.Sub(d.Time) < recently && !slices.Contains(accounted, d.Node) {
			lost, last = append(lost, d.Node), cmp.Or(last, d.Time)
		}
		accounted = append(accounted, d.Node)
	}
	if len(lost) > 0 {
		f.add(status.Warning, fmt.Sprintf("Lost %s: %s", f.ago(last), listed(lost)),
			"These nodes crashed or are unreachable. The other nodes continue from replicas. If a network partition outlasts split_wait, each side may allow the full limit.", lost...)
	}
	missing := expect - owners - len(f.nodes(f.withdrawn))
	fewer := fmt.Sprintf("Only %d of %d nodes are serving", owners, expect)
	switch {
	case owners == 0:
		f.add(status.Critical, "No node owns counters", "Start the missing nodes. If they will not return, run ringlimit begin.")
	case missing > f.restarting():
		f.add(status.Warning, fewer, "Start the missing nodes, or lower the expect setting.")
	case missing > 0:
		f.add(status.Notice, fewer, "This is normal during a restart. It becomes a warning if a node is not back within two minutes.")
	}
	f.at(status.Notice, "Handing off counters before shutdown:", "This takes a few seconds.", func(n *status.Node) bool { return n.State == "draining" })
}

func (f *findings) ofNodes(owners int) {
	f.at(status.Critical, "No checks are being decided on", "The node stalled or lost contact with the cluster, and is waiting to hear from other nodes. Check its CPU and network.",
		func(n *status.Node) bool { return n.Fenced })
	f.at(status.Critical, "Counter memory is full on", "New clients get no counter, so on_failure decides their checks, and their limits are not exact. Raise the memory setting on all nodes.",
		func(n *status.Node) bool { return n.Full })
	f.at(status.Warning, "Counter memory is over 80% full on", "From about 99%, new counters are refused, and on_failure decides for new clients. Raise the memory setting on all nodes.",
		func(n *status.Node) bool { return !n.Full && n.Bytes > n.MaxBytes/5*4 })
	f.at(status.Warning, "Counters cannot be written to disk on", "See the node's log for the cause. The node still answers checks.",
		func(n *status.Node) bool { return n.DiskFailing })
	f.at(status.Warning, "The cost of some holds may not have been counted on", "The holds could not be settled because no owner answered for a minute. Check that this node can reach the other nodes' peer ports.",
		func(n *status.Node) bool { return !n.SettleLost.IsZero() && f.Time.Sub(n.SettleLost) < recently })
	f.ofRuleFiles()
	f.at(status.Notice, "Counters are moving or have no replica yet on", "This takes a few seconds after a node leaves, and up to about a minute after one joins.",
		func(n *status.Node) bool {
			return owners > 1 && n.Acquiring+n.Unguarded > 0 && n.Network.WaitSeconds == 0
		})
	told := map[string]bool{"": true}
	for _, n := range f.Nodes {
		if !told[n.Waiting] {
			told[n.Waiting] = true
			waits := func(o *status.Node) bool { return o.Waiting == n.Waiting }
			stuck := f.nodes(func(o *status.Node) bool { return waits(o) && !f.isJoining(o, owners) })
			f.at(noticeIf(len(stuck) == 0), "Not serving yet:", n.Waiting, waits)
		}
		for _, w := range n.Warnings {
			if !told[w] {
				told[w] = true
				f.at(status.Warning, headingOf(w), w, func(o *status.Node) bool { return slices.Contains(o.Warnings, w) })
			}
		}
	}
}

func (f *findings) ofRuleFiles() {
	f.at(status.Warning, "The rule file is invalid on", "The previous rules stay active. See the node's log, or run ringlimit rules validate to find the error.",
		func(n *status.Node) bool { return n.RulesFile == "broken" && n.RulesFileError == "" })
	told := map[string]bool{"": true}
	for _, n := range f.Nodes {
		if reason := n.RulesFileError; !told[reason] {
			told[reason] = true
			f.at(status.Warning, "The rule file was refused on", "The previous rules stay active. Reason: "+reason,
				func(o *status.Node) bool { return o.RulesFileError == reason })
		}
	}
	// A node that does not serve yet has not compared its file with the cluster's rules.
	f.at(status.Notice, "A changed rule file is pending on", "It takes effect when all nodes have it.",
		func(n *status.Node) bool {
			return n.RulesFile == "waiting" && n.RulesFileError == "" && n.Waiting == ""
		})
}

// DiscoveryWarning begins a node's warning that it has failed to find the other instances of its service.
const DiscoveryWarning = "other instances may each allow the whole limit: "

// headingOf returns the heading under which a node's warning is shown.
func headingOf(warning string) string {
	if strings.HasPrefix(warning, level.OutdatedWarning) {
		return "An outdated node was turned away by"
	}
	if strings.HasPrefix(warning, DiscoveryWarning) {
		return "Limits are not shared with all instances on"
	}
	return "A setting is wrong on"
}

// ofAgreement reports the nodes whose ring or rules differ from those of the others.
func (f *findings) ofAgreement(answers []Answer) {
	severity := noticeIf(f.membersAreChanging())
	f.differing(severity, "The ring differs on", func(n *status.Node) string { return n.Ring })
	switch {
	case f.memberIsBehind(answers): // the members of an elastic cluster change all the time
		severity = status.Warning
	case slices.ContainsFunc(f.History, f.isSpreading):
		return
	}
	f.differing(severity, "The rules differ on", func(n *status.Node) string { return n.Rules })
}

// differing names the nodes that serve with another value than most.
func (f *findings) differing(severity status.Severity, text string, value func(*status.Node) string) {
	serves := func(n *status.Node) bool { return n.Silent == "" && n.State == "serving" }
	votes, usual := map[string]int{}, ""
	for i := range f.Nodes {
		if n := &f.Nodes[i]; serves(n) {
			if votes[value(n)]++; votes[value(n)] > votes[usual] {
				usual = value(n)
			}
		}
	}
	f.at(severity, text, "This is normal for a moment after a change. If it persists, check that the nodes can reach each other's gossip and peer ports.",
		func(n *status.Node) bool { return serves(n) && value(n) != usual })
}

func (f *findings) ofTraffic() {
	const advice = "Owners did not answer in time, were overloaded, or had no memory for new counters. See ringlimit_forward_errors_total for the reasons."
	now, window := latest(f.Traffic, 1), latest(f.Traffic, steps)
	switch all := now.Allowed + now.Denied + now.ShadowDenied; {
	case all > 0 && now.Fallback*100 >= all:
		f.add(status.Critical, fmt.Sprintf("on_failure is deciding %d%% of checks: limits are not exact", now.Fallback*100/all), advice)
	case window.Fallback > 0:
		f.add(status.Notice, fmt.Sprintf("on_failure decided %d of the last minute's checks", window.Fallback), advice)
	}
}

// blockedRule is the name under which the denials of banned clients are counted.
const blockedRule = "/blocked"

func (f *findings) ofRules() {
	shown := map[status.Severity]int{} // rules that deny many clients
	near := 0
	for _, r := range f.Rules {
		switch all := r.Allowed + r.Denied; {
		case r.Rule == blockedRule:
		case r.RefusedClients >= many && r.Denied*5 > all:
			severity, advice := f.judgeDenials(r.Rule)
			if shown[severity]++; shown[severity] <= mostNamed {
				f.add(severity, fmt.Sprintf("%s is denying %d clients (%d%% of its checks)", ruleInWords(r.Rule), r.RefusedClients, r.Denied*100/all), advice)
			}
		case r.NearClients >= many && near < mostNamed:
			near++
			f.add(status.Notice, fmt.Sprintf("%d clients are near the limit of %s", r.NearClients, ruleInWords(r.Rule)), "Each client has less than 20% left.")
		}
	}
	isLimited := func(c status.Client) bool { return !c.Shadow && c.Rule != blockedRule }
	if i := slices.IndexFunc(f.Refused, isLimited); i >= 0 && f.Refused[i].Count >= flood {
		c := &f.Refused[i]
		f.add(status.Notice, fmt.Sprintf("%.80q was denied %d times in the last minute", c.Client, c.Count),
			fmt.Sprintf("The rule %s is limiting this client. The denials began %s.", ruleInWords(c.Rule), f.ago(c.Since)))
	}
}

// ruleInWords names a rule in a sentence. A client's own rule has no tier before its slash.
func ruleInWords(rule string) string { return strings.TrimPrefix(status.RuleName(rule), "/") }

func listed(ids []string) string { return phrase.List(ids, mostNamed) }
