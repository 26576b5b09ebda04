package watch

import (
	"fmt"
	"slices"
	"strings"

	"github.com/ringlimit/ringlimit/internal/status"
)

// A link is a pair of nodes, sorted by name.
type link [2]string

func linkBetween(a, b string) link { return link{min(a, b), max(a, b)} }

// links collects the links that either end reports.
func (f *findings) links(reported func(*status.Network) []string) []link {
	var all []link
	for i := range f.Nodes {
		n := &f.Nodes[i]
		for _, other := range reported(&n.Network) {
			all = append(all, linkBetween(n.ID, other))
		}
	}
	slices.SortFunc(all, func(a, b link) int { return slices.Compare(a[:], b[:]) })
	return slices.Compact(all)
}

// atLinks adds one problem for all links that have it. Their names end the text.
func (f *findings) atLinks(links []link, text, advice string) {
	if len(links) == 0 {
		return
	}
	var names, ends []string
	for _, l := range links {
		names = append(names, l[0]+" and "+l[1])
		ends = append(ends, l[:]...)
	}
	if len(names) > mostNamed+1 {
		names = append(names[:mostNamed], fmt.Sprintf("%d more pairs", len(names)-mostNamed))
	}
	slices.Sort(ends)
	f.add(status.Warning, text+" "+strings.Join(names, "; "), advice, slices.Compact(ends)...)
}

// ofNetwork reports the split wait, broken links and blocked gossip.
func (f *findings) ofNetwork() {
	f.ofSplitWait()
	broken := f.links(func(n *status.Network) []string { return slices.Concat(n.Relayed, n.Unreachable) })
	f.atLinks(broken, "The link is broken between",
		"These nodes are running, but cannot exchange messages on their peer ports. Check firewalls, routes and the MTU in both directions.")
	f.at(status.Warning, "Withdrawn because of a broken link:",
		"A withdrawn node owns no counters, so that all owners can reach each other. It returns by itself when its links work again.",
		f.withdrawn)
	f.atLinks(f.links(func(n *status.Network) []string { return n.NoGossip }), "The gossip port is blocked between",
		"Checks still work over the peer port, but a node that restarts may not find the cluster. Open the gossip port for TCP and UDP.")
	noUDP := f.links(func(n *status.Network) []string { return n.NoUDP })
	noUDP = slices.DeleteFunc(noUDP, func(l link) bool { return slices.Contains(broken, l) })
	f.atLinks(noUDP, "UDP is blocked between",
		"Gossip works only over TCP or through other nodes, so changes spread slowly. Open the gossip port for UDP in both directions, and do not mix IPv4 and IPv6.")
}

func (f *findings) ofSplitWait() {
	silent, seconds := f.splitWait()
	if len(silent) > 0 {
		f.add(status.Critical, fmt.Sprintf("Waiting up to %ds for silent members: %s", seconds, listed(silent)),
			"They may be serving across a network partition, so on_failure decides for their counters until split_wait has passed. If they are down, run ringlimit begin to take over now.",
			silent...)
	}
}

// splitWait returns the members for which any node waits, and the longest remaining wait.
func (f *findings) splitWait() (silent []string, seconds int) {
	for i := range f.Nodes {
		network := &f.Nodes[i].Network
		silent = append(silent, network.WaitsFor...)
		seconds = max(seconds, network.WaitSeconds)
	}
	slices.Sort(silent)
	return slices.Compact(silent), seconds
}

// beyondBrokenLink reports whether a node is alive, and has sent no report only because its link to the
// collecting node is broken.
func (f *findings) beyondBrokenLink(n *status.Node) bool {
	return n.Silent != "" && slices.ContainsFunc(f.Nodes, func(collector status.Node) bool {
		return collector.ID == f.Node && slices.Contains(collector.Network.Relayed, n.ID)
	})
}

// withdrawn reports whether a node has withdrawn. Gossip shows such a node as joining.
func (f *findings) withdrawn(n *status.Node) bool {
	return n.Network.Withdrawn || n.State == "joining" && f.beyondBrokenLink(n)
}
