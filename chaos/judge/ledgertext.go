package judge

import (
	"fmt"
	"slices"
	"strings"
	"time"

	"github.com/ringlimit/ringlimit/chaos/history"
)

// minExamples is the number of keys that a broken line lists even if they all have the same class.
const minExamples = 3

// className returns the name of a ledger's class, or "unknown" for usage without any request.
func (c *Case) className(l *ledger) string {
	if len(l.entries) == 0 {
		return "unknown"
	}
	return c.Keys.Class(l.entries[0].Key).Name
}

// countByClass returns a text such as "; 3 of log, 1 of bucket".
func (c *Case) countByClass(ledgers []*ledger) string {
	var names []string
	counts := map[string]int{}
	for _, l := range ledgers {
		name := c.className(l)
		if counts[name] == 0 {
			names = append(names, name)
		}
		counts[name]++
	}
	var text strings.Builder
	separator := ";"
	for _, name := range names {
		fmt.Fprintf(&text, "%s %d of %s", separator, counts[name], name)
		separator = ","
	}
	return text.String()
}

// examples picks a few of the ledgers, and at least one of each class. It prefers keys with few requests, which are the
// easiest to follow.
func (c *Case) examples(ledgers []*ledger) (picked []*ledger) {
	fewestRequests := func(a, b *ledger) int { return len(a.entries) - len(b.entries) }
	seen := map[string]bool{}
	for _, l := range slices.SortedStableFunc(slices.Values(ledgers), fewestRequests) {
		if len(picked) < minExamples || !seen[c.className(l)] {
			picked = append(picked, l)
			seen[c.className(l)] = true
		}
	}
	return picked
}

// describeLedgers lists the usage and the requests of each key.
func (c *Case) describeLedgers(ledgers []*ledger, events []history.Event) string {
	var text strings.Builder
	for _, l := range ledgers {
		fmt.Fprintf(&text, "key %s, rule %s, limit %d: usage %d, allowed %d\n", l.name, c.className(l), l.capacity, l.usage, l.allowed)
		shownFault := ""
		for _, e := range l.entries {
			if fault := latestFault(events, e.request.Return); fault != shownFault {
				fmt.Fprintf(&text, "  %s\n", fault)
				shownFault = fault
			}
			fmt.Fprintf(&text, "  %s\n", c.describeRequest(e.request))
		}
	}
	return text.String()
}

func (c *Case) describeRequest(r *history.Request) string {
	sent := time.Duration(r.Call).Seconds()
	text := fmt.Sprintf("%.3f s, node %d, cost %d, took %v: ", sent, r.Node, r.Cost, r.Latency().Round(time.Millisecond))
	switch {
	case r.Fault != history.Answered:
		return text + "no decision, " + r.Fault.String()
	case r.Allowed:
		text += "allowed by " + r.Source.String()
	default:
		text += "denied by " + r.Source.String()
	}
	var decisions []string
	for _, d := range r.Decisions {
		decisions = append(decisions, c.Keys.Name(d.Key)+" "+describeDecision(d))
	}
	return text + " (" + strings.Join(decisions, "; ") + ")"
}

func describeDecision(d history.Decision) string {
	switch {
	case !d.Denied:
		return "allows"
	case d.Reason != "":
		return "denies, " + d.Reason
	}
	return fmt.Sprintf("denies, retry after %v", d.RetryAfter.Round(time.Second))
}

// latestFault describes the last fault that began before a moment, if there is one.
func latestFault(events []history.Event, at int64) string {
	for _, e := range slices.Backward(events) {
		isFault := e.Kind == history.Cut || e.Kind == history.Paused || e.Kind == history.Stalled
		if isFault && e.At <= at {
			return fmt.Sprintf("%.3f s, %v %s", time.Duration(e.At).Seconds(), e.Kind, e.Text)
		}
	}
	return ""
}
