package bootstrap

import (
	"cmp"
	"fmt"
	"slices"
	"time"

	"github.com/ringlimit/ringlimit/internal/collections/each"
	"github.com/ringlimit/ringlimit/internal/text/phrase"
	"github.com/ringlimit/ringlimit/membership"
)

// Node is a node as one that waits knows it.
type Node struct {
	membership.Member
	List   List // what it remembers
	Silent bool // it is a member, but does not answer when it is asked for its list
}

// Situation is what a node knows while it waits to serve.
type Situation struct {
	Self   Node
	Others []Node // all other members that gossip takes for alive, forwarders as well
	// Expect is how many nodes that own counters a new cluster has at least.
	Expect int
	// Tried says that every join address and every remembered one has been tried.
	Tried bool
	// Waited is for how long this node has waited and nobody else has come; see Arrivals.
	Waited time.Duration
	// SameDisk has the names of other nodes that ran on this node's data directory, if its counters are
	// here. A pod of a Deployment has a new name each time, and the volume of the pod before.
	SameDisk []membership.NodeID
	// Begin says that a person wants this node to serve with the counters that are here.
	Begin bool
	// SplitWait is the shortest wait if several nodes are missing. They may be serving across a network
	// partition, and a restart must not shorten the time for which this side leaves their counters alone.
	SplitWait time.Duration
	// AllListedAreHere says that a platform decides how many nodes there are, and has listed only nodes that are here
	// for longer than DNS caches last. So it has removed the missing members, and they will not return.
	AllListedAreHere bool
}

// Decision says whether the node may serve.
type Decision struct {
	// Serve says that the node may serve now: it joins others that do, or is the first.
	Serve bool
	// Reason says for people why it may serve, or what it waits for.
	Reason string
	// Again is after which time the decision may differ though nothing else has changed. 0: never.
	Again time.Duration
}

// How long a node waits for others. The wait is short if every counter is on a disk that is here:
// each is on two.
const (
	waitForOne     = 10 * time.Second // one of the list is missing
	waitForSeveral = 60 * time.Second // several are, or there is no majority
	waitForAnswer  = 10 * time.Second // gossip takes up to 8 s to notice a death
)

func serve(reason string) Decision { return Decision{Serve: true, Reason: reason} }

func wait(reason string) Decision { return Decision{Reason: reason} }

// after is a Decision to serve once the node has waited for so long. The reason says for whom.
func (s *Situation) after(needed time.Duration, reason string) Decision {
	if s.Waited >= needed {
		return serve("no longer " + reason)
	}
	return Decision{Reason: reason, Again: needed - s.Waited}
}

// Decide says whether a node that waits may serve.
func Decide(s Situation) Decision {
	if d, found := s.join(); found {
		return d
	}
	switch silent := s.silent(); {
	case !s.Self.Owner:
		return wait("waiting for a node that owns counters")
	case s.Begin:
		return serve("told to begin")
	case !s.Tried:
		return wait("looking for members")
	case silent != nil && s.Waited < waitForAnswer: // it may have the latest list
		return s.after(waitForAnswer, fmt.Sprintf("waiting for an answer from %s at %s", silent.Name(), silent.Peer))
	}
	here := s.here()
	d := s.begin(here)
	if first := first(here); d.Serve && first.ID != s.Self.ID {
		return wait(fmt.Sprintf("%s started first and is about to begin", first.Name()))
	}
	return d
}

// Parts returns into how many parts a limit is divided while nodes wait. Each grants one part, so
// that all of them together grant a limit once, though they do not find each other.
func (s *Situation) Parts() int {
	parts := max(s.Expect, len(s.Self.List.Members))
	owners := 0
	for _, n := range append([]Node{s.Self}, s.Others...) {
		parts = max(parts, len(n.List.Members))
		if n.Owner {
			owners++
		}
	}
	return max(parts, owners, 1)
}

// join decides if there are members that serve. The others know their counters, so this node takes
// over from them, or waits for them.
func (s *Situation) join() (d Decision, found bool) {
	for _, n := range s.Others {
		switch {
		case !n.Owns():
		case !n.Silent:
			return serve("joining " + string(n.Name())), true
		default:
			d, found = wait(fmt.Sprintf("%s is serving, but does not answer at %s", n.Name(), n.Peer)), true
		}
	}
	return d, found
}

// silent returns an owner that does not answer.
func (s *Situation) silent() *Node {
	for i, n := range s.Others {
		if n.Owner && n.Silent {
			return &s.Others[i]
		}
	}
	return nil
}

// here returns the owners whose counters are here, this node included. One that drains has
// nobody else to give its counters to.
func (s *Situation) here() []Node {
	here := []Node{s.Self}
	for _, n := range s.Others {
		if n.Owner && !n.Silent {
			here = append(here, n)
		}
	}
	return here
}

// first returns the node that begins: the first started of those that wait.
func first(here []Node) Node {
	waiting := slices.DeleteFunc(slices.Clone(here), func(n Node) bool { return n.State == membership.Draining })
	return slices.MinFunc(waiting, func(a, b Node) int {
		return cmp.Or(cmp.Compare(a.Boot, b.Boot), cmp.Compare(a.ID, b.ID))
	})
}

// howToBegin ends a reason that time alone does not remove.
const howToBegin = "; if they will not come back, run ringlimit begin (or call Node.Begin) to serve without them"

// begin decides whether enough nodes are here for a cluster to begin.
func (s *Situation) begin(here []Node) Decision {
	if !slices.ContainsFunc(here, func(n Node) bool { return n.List.Count > 0 }) {
		return s.beginNew(len(here))
	}
	wanted, missing := latest(here), s.Missing()
	found := len(wanted) - len(missing)
	count := fmt.Sprintf("%d of %d are here", found, len(wanted))
	hasMajority := 2*found > len(wanted)
	switch waiting := fmt.Sprintf("waiting for %s (%s)", some(missing), count); {
	case len(missing) == 0:
		return serve("all members that had counters are here")
	case !hasMajority && !s.AllListedAreHere:
		return wait(waiting + howToBegin)
	case hasMajority && len(missing) == 1:
		return s.after(waitForOne, waiting)
	default:
		return s.after(max(waitForSeveral, s.SplitWait), waiting)
	}
}

// Missing returns the names of the remembered members whose counters a cluster would lack if it began now.
func (s *Situation) Missing() (names []string) {
	here := s.here()
	for _, id := range latest(here) {
		if !isHere(here, id) && !slices.Contains(s.SameDisk, id) {
			names = append(names, string(id))
		}
	}
	return names
}

// beginNew decides about a cluster that nobody remembers.
func (s *Situation) beginNew(here int) Decision {
	waiting := fmt.Sprintf("waiting for more nodes (%d of %d are here)", here, s.Expect)
	switch {
	case here >= s.Expect:
		return serve("all expected nodes are here")
	case 2*here <= s.Expect:
		return wait(waiting + howToBegin)
	case here == s.Expect-1:
		return s.after(waitForOne, waiting)
	default: // nodes without data directories cannot tell a new cluster from a restart
		return s.after(max(waitForOne, s.SplitWait), waiting)
	}
}

// latest returns the names on the latest of the lists. Nodes that write a list at the same time
// may give theirs the same count: then both count.
func latest(here []Node) []membership.NodeID {
	var count uint64
	for _, n := range here {
		count = max(count, n.List.Count)
	}
	var wanted []membership.NodeID
	for _, n := range here {
		if n.List.Count == count {
			wanted = append(wanted, names(n.List)...)
		}
	}
	return successors(here, wanted)
}

// successors replaces the nodes that gave all their counters away by those that took them. Such a
// node is not on its own list.
func successors(here []Node, wanted []membership.NodeID) []membership.NodeID {
	var left []membership.NodeID // so that two that name each other come to an end
	for i := 0; i < len(wanted); i++ {
		id := wanted[i]
		at := slices.IndexFunc(here, func(n Node) bool { return n.Name() == id })
		if at < 0 || len(here[at].List.Members) == 0 || here[at].List.Has(id) || slices.Contains(left, id) {
			continue
		}
		left = append(left, id)
		wanted = append(wanted, names(here[at].List)...)
	}
	wanted = slices.DeleteFunc(wanted, func(id membership.NodeID) bool { return slices.Contains(left, id) })
	slices.Sort(wanted)
	return slices.Compact(wanted)
}

func names(l List) []membership.NodeID {
	return each.Map(l.Members, func(m Member) membership.NodeID { return m.ID })
}

func isHere(here []Node, id membership.NodeID) bool {
	return slices.ContainsFunc(here, func(n Node) bool { return n.Name() == id })
}

// some names the first of many.
func some(names []string) string { return phrase.List(names, 3) }
