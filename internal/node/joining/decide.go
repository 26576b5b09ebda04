package joining

import (
	"context"
	"errors"
	"slices"
	"time"

	"github.com/ringlimit/ringlimit/membership/bootstrap"
	"github.com/ringlimit/ringlimit/membership/gossip"
)

const (
	// onlySelfTime is how long the join addresses must lead only to this node before it takes itself for
	// the whole cluster. Name servers cache old answers for less than that.
	onlySelfTime = 60 * time.Second
	// onlyPresentTime is how long DNS must list only the nodes that are here before the others count as removed.
	onlyPresentTime = onlySelfTime
	// recoveryTime is how long a node waits before it joins members that did not answer a moment ago. After a
	// refused connection its driver takes a member for dead for 3 seconds, and would not ask for its counters.
	recoveryTime = 3*time.Second + decideEvery
)

// decide checks whether this node may serve now, and records what it waits for if not.
func (j *Joiner) decide(ctx context.Context) (bootstrap.Decision, []bootstrap.Node) {
	if j.cfg.NoPorts {
		j.setProgress(Progress{State: Acquiring, Reason: "starting"})
		return bootstrap.Decision{Serve: true, Reason: "it runs alone, without ports"}, nil
	}
	j.connectToOthers(ctx)
	search := j.cfg.Roster.Search()
	s := j.situation(&search, j.askOthers(ctx))
	j.searched = search.Complete
	if s.Tried && !slices.ContainsFunc(s.Others, bootstrap.Node.Owns) {
		j.cfg.Host.AskForBothNames() // nodes of 0.9.0 may begin the cluster with the counters that this node has renamed
	}
	if j.cfg.Host.AwaitsConversion() {
		j.waitingSince = time.Now()
		j.setProgress(Progress{KeptOut, ErrUnconverted.Error(), s.Parts()})
		return bootstrap.Decision{}, s.Others
	}
	if reason := j.keptOut(ctx, &search, &s); reason != "" {
		j.waitingSince = time.Now()
		j.wasKeptOut.Store(true)
		j.setProgress(Progress{KeptOut, reason, s.Parts()})
		return bootstrap.Decision{}, s.Others
	}
	if !s.Begin && s.Self.Owner && j.awaitsCurrentDNS(&search, time.Now()) {
		j.cfg.Roster.ObserveDiscovery(time.Now()) // the wait must not delay the report of a wrong name
		j.setProgress(Progress{KeptOut, staleDNS + Causes(search.Errors), s.Parts()})
		return bootstrap.Decision{}, s.Others
	}
	decision := bootstrap.Decide(s)
	if slices.ContainsFunc(s.Others, bootstrap.Node.Owns) {
		j.waitingSince = time.Now() // if this node turned ready, a rollout would stop the members that serve
		if !decision.Serve {
			j.lastUnanswered = time.Now()
		} else if time.Since(j.lastUnanswered) < recoveryTime {
			decision = bootstrap.Decision{Reason: "joining"}
		}
	}
	if !decision.Serve {
		j.setProgress(waitingProgress(&search, &s, time.Since(j.waitingSince), decision.Reason))
		return decision, s.Others
	}
	if err := j.askToConnect(ctx, answering(s.Others)); err != nil {
		j.setProgress(j.unreached(err, s.Parts()))
		return bootstrap.Decision{}, s.Others
	}
	if !slices.ContainsFunc(s.Others, bootstrap.Node.Owns) {
		j.cfg.Host.BeginsWithout(s.Missing())
	}
	j.setProgress(Progress{State: Acquiring, Reason: "joining"})
	return decision, s.Others
}

func (j *Joiner) situation(search *gossip.Search, others []bootstrap.Node) bootstrap.Situation {
	gossipIsCurrent := search.Found == (len(others) > 0) // it shows members a moment after finding them
	s := bootstrap.Situation{
		Self:      bootstrap.Node{Member: j.cfg.Roster.Me(), List: *j.cfg.Host.List()},
		Others:    others,
		Expect:    j.expectedOwners(search, others),
		Tried:     search.Complete && gossipIsCurrent,
		Waited:    j.arrivals.Waited(time.Now(), others),
		Begin:     j.forceBegin.Load(),
		SameDisk:  j.cfg.Host.SameDisk(others),
		SplitWait: j.cfg.SplitWait,
	}
	s.AllListedAreHere = j.othersWereRemoved(search, others)
	j.countHomesOnce(&s)
	return s
}

// expectedOwners returns how many owners a new cluster needs at least. Unless that is configured, a node
// with join addresses expects the nodes that they list, and at least one other node, until the addresses have led
// only to itself and to forwarders for onlySelfTime. A node of an elastic cluster gives up much sooner.
func (j *Joiner) expectedOwners(search *gossip.Search, others []bootstrap.Node) int {
	if j.cfg.Expect != 0 {
		return j.cfg.Expect
	}
	self := j.cfg.Roster.GossipAddr()
	if j.cfg.Elastic && search.Complete && mayServeAlone(search, self, time.Since(j.waitingSince)) {
		return 1
	}
	if j.cfg.Listed && leadsOnlyToSelf(search) && listsOnlyMembers(search, self) {
		return 1 // the answer lists this node, so it is recent enough to list those that ran before
	}
	if leadsOnlyToSelf(search) {
		if j.onlySelfSince.IsZero() {
			j.onlySelfSince = time.Now()
		}
		if time.Since(j.onlySelfSince) >= onlySelfTime {
			return 1
		}
	} else {
		j.onlySelfSince = time.Time{}
	}
	if slices.ContainsFunc(j.cfg.Addresses, func(address string) bool { return address != self }) {
		return max(2, j.listedOwners(search, others))
	}
	return 1
}

// listedOwners counts this node, the owners that it has found, and the entries of a join list that have led to no member.
// It returns 0 for a single entry, because a DNS name may still list nodes that are gone.
func (j *Joiner) listedOwners(search *gossip.Search, others []bootstrap.Node) int {
	if len(j.cfg.Addresses) < 2 {
		return 0
	}
	count := 1
	for _, other := range others {
		if other.Owner {
			count++
		}
	}
	self := j.cfg.Roster.GossipAddr()
	for address, err := range search.Errors {
		switch {
		case address == self || errors.Is(err, gossip.ErrSelf):
		case slices.Contains(search.Listed, address):
			if sameFamily(address, self) { // a node may be listed with an address of each family
				count++
			}
		case slices.Contains(j.cfg.Addresses, address): // a name that does not resolve
			count++
		}
	}
	return count
}

// othersWereRemoved reports whether DNS has listed only the nodes that are here for onlyPresentTime. A single answer
// may be stale or incomplete. An owner that is a member but does not answer is listed, and is not here.
func (j *Joiner) othersWereRemoved(search *gossip.Search, others []bootstrap.Node) bool {
	isSilentOwner := func(n bootstrap.Node) bool { return n.Owner && n.Silent }
	if !j.cfg.Listed || !listsOnlyMembers(search, j.cfg.Roster.GossipAddr()) || slices.ContainsFunc(others, isSilentOwner) {
		j.onlyPresentSince = time.Time{}
		return false
	}
	if j.onlyPresentSince.IsZero() {
		j.onlyPresentSince = time.Now()
	}
	return time.Since(j.onlyPresentSince) >= onlyPresentTime
}

// listsOnlyMembers reports whether DNS lists this node, and besides it only the members that it has found. self is the
// node's gossip address.
func listsOnlyMembers(search *gossip.Search, self string) bool {
	isStranger := func(address string) bool { return address != self && sameFamily(address, self) }
	return slices.Contains(search.Listed, self) && !slices.ContainsFunc(search.Listed, isStranger)
}

// leadsOnlyToSelf reports whether all addresses were tried, and none failed or led to a stranger.
func leadsOnlyToSelf(search *gossip.Search) bool {
	for _, err := range search.Errors {
		if !errors.Is(err, gossip.ErrSelf) {
			return false
		}
	}
	return search.Complete
}
