package node

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"strings"
	"time"

	"github.com/ringlimit/ringlimit/internal/collections/each"
	"github.com/ringlimit/ringlimit/internal/node/joining"
	"github.com/ringlimit/ringlimit/internal/node/roster"
	"github.com/ringlimit/ringlimit/internal/observe/watch"
	"github.com/ringlimit/ringlimit/internal/rules"
	"github.com/ringlimit/ringlimit/internal/status"
	"github.com/ringlimit/ringlimit/limit"
	"github.com/ringlimit/ringlimit/membership"
)

// Status collects reports from all members: problems, the most-denied clients, and clients near their
// limits. It takes up to 1.5 seconds if a member does not answer.
func (n *Node) Status(ctx context.Context) status.Cluster {
	cluster := n.survey(ctx, false).Status()
	cluster.Kind = n.cfg.kind()
	n.nameClients(cluster.Rules)
	nameRaises(cluster.Rules, n.Rules())
	return cluster
}

// survey asks all members for their reports. With allDenied, those have every denied client that a member remembers.
func (n *Node) survey(ctx context.Context, allDenied bool) *watch.Survey {
	ctx, cancel := context.WithTimeout(ctx, watch.ReportTime)
	defer cancel()
	owned := map[membership.NodeID]int{}
	for _, p := range n.driver.Partitions() {
		owned[p.Owner]++
	}
	answers := each.AtOnce(n.roster.WithUnseen(n.Members()), func(m membership.Member) watch.Answer {
		if m.State == membership.Serving && owned[m.ID] == 0 && n.driver.Draining(m) { // the ring knows it before gossip does
			m.State = membership.Draining
		}
		report, err := n.askForReport(ctx, m, allDenied)
		return watch.Answer{Member: m, Partitions: owned[m.ID], Report: report, Err: err}
	})
	sample, _ := sampleOf(n.Rules())
	return &watch.Survey{
		Cluster: n.cfg.Cluster, Node: n.Name(), Time: time.Now(), Expect: n.cfg.Expect,
		Rules: sample, HasBlocks: n.Rules().Lists().HasBans(), LimitsInCode: n.cfg.LimitsInCode, Answers: answers,
		Instance: n.cfg.Instance != nil,
	}
}

// nameRaises names the raises for everyone as the list of raises does. If a rule has the name of the limit in code, the
// admin API accepts only the limit's full name.
func nameRaises(listed []status.Rule, set *rules.Set) {
	for _, r := range listed {
		if r.Raise == nil {
			continue
		}
		name := strings.TrimPrefix(r.Rule, limit.CallerTier+"/")
		_, isRule := set.Raises().LimitsRaisedBy(rules.Raise{Rule: name})
		if isRule {
			name = r.Rule
		}
		r.Raise.Entry = rules.Raise{Everyone: true, Rule: name}.Name()
	}
}

func (n *Node) reportOf(ctx context.Context, m membership.Member) (*watch.Report, error) {
	return n.askForReport(ctx, m, false)
}

func (n *Node) askForReport(ctx context.Context, m membership.Member, allDenied bool) (*watch.Report, error) {
	if m.ID == n.id() {
		return n.reportFor(allDenied), nil
	}
	data, err := n.pool.Report(ctx, m, allDenied)
	if err != nil {
		return nil, err
	}
	return parseReport(data)
}

func parseReport(data []byte) (*watch.Report, error) {
	r := new(watch.Report)
	if err := json.Unmarshal(data, r); err != nil {
		return nil, fmt.Errorf("cannot read its report: %w", err)
	}
	return r, nil
}

// scrapedWarnings returns the warnings for the metrics, which can be scraped before gossip has started.
func (n *Node) scrapedWarnings() []string {
	if n.roster.Gossip() == nil {
		return nil
	}
	return n.Warnings()
}

// reportFor returns the report that a member has asked for; see [Node.survey].
func (n *Node) reportFor(allDenied bool) *watch.Report {
	r := n.report()
	if allDenied {
		r.Refused = n.recorder.AllDenied()
	}
	return r
}

func (n *Node) report() *watch.Report {
	r := n.recorder.Report()
	counters, partitions := n.table.Stats(), n.driver.Stats()
	r.History = watch.NewHistory(n.history.Items(), n.id())
	r.RulesVersion = n.RulesSummary().Version
	r.Listing = n.gatherer.Losses()
	r.Listing.InPlace = n.inPlace()
	r.Health = status.Health{
		Started:     time.Unix(0, int64(n.cfg.Boot)),
		Warnings:    n.Warnings(),
		Ring:        fmt.Sprintf("%016x", n.RingFingerprint()),
		Rules:       fmt.Sprintf("%016x", n.RulesSummary().Digest),
		Counters:    int64(counters.Counters),
		Bytes:       int64(counters.Bytes),
		MaxBytes:    counters.MaxBytes,
		Full:        n.alarm.full.Load(),
		Acquiring:   partitions.Acquiring,
		Unguarded:   partitions.Unguarded,
		Fenced:      partitions.Fenced,
		DiskFailing: n.metrics.DiskFails(),
		Leases:      n.router.Leases(),
		Holds:       n.holds.Len(),
		Held:        counters.Holds,
		SettleLost:  n.recorder.LastSettleLost(),
		Region:      n.regions.Status(),
	}
	r.Health.RulesFile, _ = n.RulesFile()
	r.Health.RulesFileError = n.rules.FileError()
	r.Health.Unauthorized = n.recorder.Unauthorized()
	r.Health.CallerMistakes = n.recorder.CallerMistakes()
	r.Health.Network = n.roster.Faults()
	r.Health.Waiting = n.waitingFor()
	return r
}

// waitingFor returns why the node does not serve yet, or "".
func (n *Node) waitingFor() string {
	err := n.whyNotServing()
	if err == nil || errors.Is(err, roster.ErrPartitioned) || n.life.State().Leaving() {
		return ""
	}
	return err.Error()
}

// hasLimits reports whether the node has rules, or its program has limits in code.
func (n *Node) hasLimits() bool {
	if n.cfg.LimitsInCode {
		return true
	}
	sample, _ := sampleOf(n.Rules())
	return len(sample) > 0
}

// CallerMistake counts a connection or request that a server turned away.
func (n *Node) CallerMistake(mistake status.Mistake) {
	n.recorder.CallerMistake(mistake)
	n.metrics.CallerMistake(mistake)
}

// Warnings lists what an operator should correct although the node is ready, such as
// other processes that run under its name, and that it does not serve yet.
func (n *Node) Warnings() []string {
	var warnings []string
	for _, m := range n.roster.Namesakes() {
		warnings = append(warnings, fmt.Sprintf("another process is using the node name %s (member %s: gossip %s, peer %s, http %s); rename one of the two",
			n.cfg.Name, m.ID, m.Gossip, m.Peer, m.HTTP))
	}
	if outdated := n.roster.Gossip().Outdated(); len(outdated) > 0 {
		warnings = append(warnings, joining.DescribeOutdated(outdated))
	}
	if warning := n.warningOfNames(); warning != "" {
		warnings = append(warnings, warning)
	}
	if problem := n.roster.Discovery().Problem(); problem.Text != "" {
		warnings = append(warnings, watch.DiscoveryWarning+problem.Text)
	}
	if why := n.whyForgets(); why != nil {
		warnings = append(warnings, forgetsWarning(why))
	} else if n.tenancy.isOverdue.Load() {
		warnings = append(warnings, overdueWarning(n.cfg.DataDir))
	}
	if n.shares() {
		warnings = append(warnings, n.whyNotServing().Error())
	}
	return append(warnings, n.regions.Warnings()...)
}
