// Package discovery notices when the instances of an elastic cluster fail to find each other. Each of them then allows the
// whole of every limit, although nothing else looks wrong.
package discovery

import (
	"errors"
	"fmt"
	"maps"
	"net/netip"
	"slices"
	"strings"
	"sync"
	"time"

	"github.com/ringlimit/ringlimit/internal/collections/each"
	"github.com/ringlimit/ringlimit/internal/text/phrase"
	"github.com/ringlimit/ringlimit/membership/gossip"
)

const (
	// unlistedTime is how long DNS may omit a node. That is longer than name servers usually cache "no such name".
	unlistedTime = time.Minute
	// unreachableTime is how long a node that is alone tries an address that it has never reached.
	unreachableTime = 15 * time.Second
	// doubtfulTime is the same for an address whose pod may be starting, or may have gone since DNS cached it.
	doubtfulTime = 2 * time.Minute
)

// The kinds of problems. They are the values of a metric's label.
const (
	Unlisted    = "unlisted"    // DNS does not list this node
	Unreachable = "unreachable" // DNS lists nodes that this node cannot join
)

// A Problem keeps a node from sharing its limits. The zero Problem means that there is none.
type Problem struct {
	Kind string
	Text string // what is wrong, and the likely cause
}

// A Sight is what a node knows about the others at one moment.
type Sight struct {
	Name    string         // the DNS name
	Self    netip.AddrPort // the node's gossip address
	Members []string       // the gossip addresses of the other members
	Search  gossip.Search
	// Forwarder says that the node owns no counters. Nobody has to find it, so DNS need not list it.
	Forwarder bool
}

// ListsSelf reports whether DNS lists the node itself.
func (s *Sight) ListsSelf() bool { return slices.ContainsFunc(s.Search.Listed, s.isSelf) }

func (s *Sight) isSelf(address string) bool { return ipOf(address) == s.Self.Addr() }

func ipOf(address string) netip.Addr {
	parsed, _ := netip.ParseAddrPort(address) // gossip lists only valid addresses
	return parsed.Addr()
}

// A Watch follows a node's sights over time. Its zero value is ready to use, and it is safe for concurrent use.
type Watch struct {
	mu            sync.Mutex
	wasListed     bool
	unlistedSince time.Time
	failingSince  map[string]time.Time // by listed address
	met           map[string]time.Time // when each address last belonged to a member
	problem       Problem
}

// Observe records a sight, and returns the problem that the node has now.
func (w *Watch) Observe(now time.Time, s *Sight) Problem {
	w.mu.Lock()
	defer w.mu.Unlock()
	w.rememberMembers(now, s)
	w.problem = w.unreachable(now, s)

	listed := s.ListsSelf()
	w.wasListed = w.wasListed || listed
	// A node that has members may use the name of another service on purpose.
	if listed || s.Forwarder || len(s.Members) > 0 || w.unlistedSince.IsZero() {
		w.unlistedSince = now
	}
	if now.Sub(w.unlistedSince) >= unlistedTime {
		w.problem = Problem{Unlisted, describeUnlisted(s)}
	}
	return w.problem
}

// Problem returns the result of the latest call of Observe.
func (w *Watch) Problem() Problem {
	w.mu.Lock()
	defer w.mu.Unlock()
	return w.problem
}

// WasListed reports whether DNS has ever listed the node.
func (w *Watch) WasListed() bool {
	w.mu.Lock()
	defer w.mu.Unlock()
	return w.wasListed
}

func (w *Watch) rememberMembers(now time.Time, s *Sight) {
	if w.met == nil {
		w.met = map[string]time.Time{}
	}
	maps.DeleteFunc(w.met, func(_ string, at time.Time) bool { return now.Sub(at) > doubtfulTime })
	for _, address := range s.Members {
		w.met[address] = now
	}
}

// unreachable returns a problem if listed addresses have failed for too long.
func (w *Watch) unreachable(now time.Time, s *Sight) Problem {
	alone := len(s.Members) == 0
	if alone && !s.ListsSelf() { // the answer may be older than this node, or may not be a list of pods
		w.failingSince = nil
		return Problem{}
	}
	failingSince := map[string]time.Time{}
	var overdue []string
	for _, address := range s.Search.Listed {
		err := s.Search.Errors[address]
		otherFamily := ipOf(address).Is4() != s.Self.Addr().Is4() // dual-stack DNS lists each node twice
		if errors.Is(err, gossip.ErrSelf) || otherFamily || !alone && gossip.MayBeStarting(err) {
			continue
		}
		since, known := w.failingSince[address]
		if !known {
			since = now
		}
		failingSince[address] = since
		patience := doubtfulTime
		if alone && w.met[address].IsZero() && !gossip.MayBeStarting(err) {
			patience = unreachableTime
		}
		if now.Sub(since) >= patience {
			overdue = append(overdue, address)
		}
	}
	w.failingSince = failingSince
	if len(overdue) == 0 {
		return Problem{}
	}
	return Problem{Unreachable, describeUnreachable(s, overdue)}
}

func describeUnreachable(s *Sight, addresses []string) string {
	err := s.Search.Errors[addresses[0]]
	cause := "a NetworkPolicy, a security group or a firewall probably blocks the peer port (TCP 7702) or the gossip port (TCP and UDP 7703)"
	if gossip.IsRefusal(err) {
		cause = "all instances need the same secret and cluster name"
	}
	return fmt.Sprintf("DNS lists %s under %s, but this node cannot join there (%v); %s", firstFew(addresses), s.Name, err, cause)
}

func describeUnlisted(s *Sight) string {
	if len(s.Search.Listed) > 0 {
		return fmt.Sprintf("DNS lists %s under %s, but not this node's address %v; the Service is probably not headless (clusterIP: None), or selects other pods",
			firstFew(s.Search.Listed), s.Name, s.Self.Addr())
	}
	for _, err := range s.Search.Errors {
		if errors.Is(err, gossip.ErrNoHost) {
			return fmt.Sprintf("DNS does not know the name %s; the join name is probably wrong, or its Service selects no pods", s.Name)
		}
	}
	return fmt.Sprintf("DNS gives no answer for %s; check the name, and that a NetworkPolicy does not block the name server", s.Name)
}

// firstFew lists the IP addresses of the first few nodes.
func firstFew(addresses []string) string {
	const most = 3
	names := each.Map(addresses, func(address string) string { return ipOf(address).String() })
	return strings.Join(phrase.FirstFew(names, most), ", ")
}
