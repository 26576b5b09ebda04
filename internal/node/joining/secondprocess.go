package joining

import (
	"context"
	"errors"
	"fmt"
	"net/netip"
	"slices"

	"github.com/ringlimit/ringlimit/membership"
	"github.com/ringlimit/ringlimit/membership/bootstrap"
)

// Processes on one host that want the same ports have the same home, and only one of them owns counters. The others are
// spares. So a job beside a service moves no counters, and the new process of an overlapping restart gets them all.

// home returns the gossip address that a member has, or would have if the port had been free.
func home(m membership.Member) netip.AddrPort {
	addr, _ := netip.ParseAddrPort(m.Gossip) // the zero address equals no home of a second process
	if m.HomePort == 0 {
		return addr
	}
	return netip.AddrPortFrom(addr.Addr(), m.HomePort)
}

// standsBy reports whether m is a second process that leaves the counters to one of the members: to the process that has
// the ports, that serves, or that started earlier.
func standsBy(m membership.Member, members []membership.Member) bool {
	if m.HomePort == 0 || m.State == membership.Serving {
		return false
	}
	return slices.ContainsFunc(members, func(other membership.Member) bool {
		comesFirst := other.HomePort == 0 || other.Owns() || other.Boot < m.Boot
		return other.Owner && other.State != membership.Draining && comesFirst && home(other) == home(m)
	})
}

// me returns this node's record as the other members have it before the node serves.
func (j *Joiner) me() membership.Member {
	self := j.cfg.Roster.Me()
	self.Gossip = j.cfg.Roster.GossipAddr()
	return self
}

// standsBy is the function of that name for this node.
func (j *Joiner) standsBy() bool {
	self := j.me()
	return self.Owner && self.HomePort != 0 && standsBy(self, j.cfg.Host.StayingMembers())
}

// countHomesOnce makes the second processes in s forwarders, so that they are no part of a quorum. That includes this node
// until it has met a member, because the process that has its ports may be starting.
func (j *Joiner) countHomesOnce(s *bootstrap.Situation) {
	self := j.me()
	members := []membership.Member{self}
	for _, other := range s.Others {
		members = append(members, other.Member)
	}
	s.Others = slices.Clone(s.Others)
	for i, other := range s.Others {
		s.Others[i].Owner = other.Owner && !standsBy(other.Member, members)
	}
	j.metMember = j.metMember || len(s.Others) > 0
	if self.HomePort != 0 && !j.metMember || standsBy(self, members) {
		s.Self.Owner = false
	}
}

// CanTakeOver returns nil if this second process would get the counters of the first, should the first stop now.
func (j *Joiner) CanTakeOver(ctx context.Context) error {
	self, others, is := j.me(), j.cfg.Roster.Others(), j.Progress()
	if is.State == Unreached {
		return unreachedFreePort(self)
	}
	if is.State != Serving && slices.ContainsFunc(others, membership.Member.Owns) {
		return errors.New("it has not joined the cluster yet: " + is.Reason)
	}
	if !j.otherHostsConnect(ctx) {
		return unreachedFreePort(self)
	}
	return ctx.Err()
}

// otherHostsConnect reports whether an owner on another host connects to this node, or no such owner stays.
func (j *Joiner) otherHostsConnect(ctx context.Context) bool {
	ownHost := home(j.me()).Addr()
	owners := slices.DeleteFunc(j.cfg.Host.StayingMembers(), func(m membership.Member) bool {
		return !m.Owns() || home(m).Addr() == ownHost
	})
	reached, _ := j.testConnections(ctx, owners)
	return reached || len(owners) == 0
}

// isBehindFirewall reports whether this node is a second process to which the owners on other hosts do not connect.
// The node then stays a spare, because those owners could neither hand it counters nor send it checks.
func (j *Joiner) isBehindFirewall(ctx context.Context) bool {
	self := j.me()
	unreached := self.Owner && self.HomePort != 0 && !j.otherHostsConnect(ctx)
	if unreached && !j.warnedOfFirewall && ctx.Err() == nil {
		j.cfg.Logger.Warn("this node cannot take over counters, so it only forwards checks", "reason", unreachedFreePort(self))
	}
	j.warnedOfFirewall = unreached
	return unreached
}

// unreachedFreePort tells the operator what to do about a firewall that allows only the default ports.
func unreachedFreePort(self membership.Member) error {
	return fmt.Errorf("other hosts do not reach its free port %s; allow all TCP and UDP ports between the instances, or stop this process and start it again when no other process has the default ports", self.Peer)
}
