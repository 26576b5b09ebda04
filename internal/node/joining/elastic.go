package joining

import (
	"errors"
	"net/netip"
	"slices"
	"time"

	"github.com/ringlimit/ringlimit/membership/gossip"
)

const (
	// unansweredTime is how long a node of an elastic cluster tries the addresses that DNS lists before it serves
	// alone. The addresses may be stale, but the node's sidecar or network policy may also not be ready yet.
	unansweredTime = 5 * time.Second
	// lookupFailureTime is the same wait if DNS fails. The other nodes are then probably serving.
	lookupFailureTime = 60 * time.Second
	// staleAnswerTime is how long after its start a node waits for an answer that is not stale.
	staleAnswerTime = onlySelfTime
)

// staleDNS begins the reason of a node that waits for a current answer.
const staleDNS = "DNS lists neither this node nor a running instance, so its answer is probably cached; this node waits up to a minute for a current answer"

// awaitsCurrentDNS reports whether running instances may be hidden behind a cached answer, as after a quick rollback.
// If this node became ready, the rollout would stop them before they could hand off their counters.
func (j *Joiner) awaitsCurrentDNS(search *gossip.Search, now time.Time) bool {
	if !j.cfg.Elastic || search.Found || j.hasServed.Load() || now.Sub(j.started) >= staleAnswerTime {
		return false
	}
	self := j.cfg.Roster.GossipAddr()
	isInUse := func(address string) bool {
		err := search.Errors[address]
		return address == self || err == nil || errors.Is(err, gossip.ErrSelf) || errors.Is(err, gossip.ErrUntried)
	}
	return len(search.Listed) > 0 && !slices.ContainsFunc(search.Listed, isInUse)
}

// mayServeAlone reports whether a node of an elastic cluster has looked for other nodes long enough. self is the node's
// gossip address.
func mayServeAlone(search *gossip.Search, self string, waited time.Duration) bool {
	var needed time.Duration
	for target, err := range search.Errors {
		switch {
		case target == self, errors.Is(err, gossip.ErrNoHost):
		case !slices.Contains(search.Listed, target):
			needed = lookupFailureTime
		case slices.Contains(search.Listed, self) && !sameFamily(target, self):
			// With dual-stack DNS, each node is listed once in each family.
		default: // even if the node itself answered, because a load balancer may choose another node next time
			needed = max(needed, unansweredTime)
		}
	}
	return waited >= needed
}

// logIfDNSMayBeStale reports that a node starts alone, unless DNS lists it as the only node. That becomes a warning only if it lasts.
func (j *Joiner) logIfDNSMayBeStale() {
	if why := Causes(j.cfg.Roster.Search().Errors); why != "" {
		j.cfg.Logger.Info("this node is counting alone until DNS lists other nodes; that is normal for the first instance of a service",
			"reason", "no member was found"+why)
	}
}

// warnIfApart warns once a minute while a node of an elastic cluster fails to find the other instances.
func (j *Joiner) warnIfApart(now time.Time) {
	problem := j.cfg.Roster.ObserveDiscovery(now)
	switch {
	case problem.Text == "" && !j.warnedAt.IsZero():
		j.warnedAt = time.Time{}
		j.cfg.Logger.Info("DNS no longer shows instances that are apart from this node")
	case problem.Text != "" && now.Sub(j.warnedAt) >= silenceTime:
		j.warnedAt = now
		j.cfg.Logger.Warn("this node does not share its limits with all instances, so each may allow the whole limit", "reason", problem.Text)
	}
}

// sameFamily reports whether two ip:port addresses are both IPv4 or both IPv6.
func sameFamily(a, b string) bool {
	first, _ := netip.ParseAddrPort(a)
	second, _ := netip.ParseAddrPort(b)
	return first.Addr().Is4() == second.Addr().Is4()
}
