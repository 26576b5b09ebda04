package node

import (
	"errors"
	"fmt"
	"maps"
	"slices"
	"strings"
	"time"

	"github.com/ringlimit/ringlimit/membership/bootstrap"
	"github.com/ringlimit/ringlimit/membership/gossip"
)

// state is how far a node is on its way from its start to serving.
type state int

const (
	looking   state = iota // for members
	gathering              // others are here, but it may not serve beside them yet
	sharing                // nobody else can be expected to answer soon
	refused                // by the only nodes that answer, or by a cluster that serves
	unreached              // by the members that it has found
	acquiring              // it may serve, and takes over the counters that it owns
	serving
)

func (s state) String() string {
	return [...]string{"looking", "gathering", "sharing", "refused", "unreached", "acquiring", "serving"}[s]
}

// progress is a state and what follows from it.
type progress struct {
	state  state
	reason string // for people: what it waits for; empty once it serves
	parts  int    // into how many a limit is divided meanwhile; see bootstrap.Situation.Parts
}

const (
	// nobodyTime is for how long all addresses have to answer that nobody is there before a node
	// is ready although it does not serve, and silenceTime how long it waits for one that is silent.
	// It cannot wait for ever: name servers may list ready nodes only, and so the nodes find
	// each other.
	nobodyTime  = 10 * time.Second
	silenceTime = 60 * time.Second
)

// errNobodyOwns keeps a node that only forwards from being ready. on_failure is for outages, and
// this is none: it lasts until somebody starts another node.
var errNobodyOwns = errors.New("no member owns counters, so that on_failure answers every check: all members only forward (--owner=false, Config.Forwarder); start one that owns")

// judge says how far a node is that may not serve yet, for a reason.
func judge(search *gossip.Search, s *bootstrap.Situation, running time.Duration, reason string) progress {
	is := progress{state: gathering, reason: reason, parts: s.Parts()}
	owns := func(n bootstrap.Node) bool { return n.Owner }
	switch {
	case len(search.Refused) > 0 && !search.Found:
		is.state, is.reason = refused, strings.Join(search.Refused, ", ")
	case s.Self.Owner && (min(search.Nobody, running) >= nobodyTime || running >= silenceTime):
		is.state = sharing
	case len(search.Errors) > 0 && len(s.Others) == 0:
		is.state, is.reason = looking, "looking for members"+causes(search.Errors)
	case !s.Self.Owner && !slices.ContainsFunc(s.Others, owns):
		is.reason = errNobodyOwns.Error()
	}
	return is
}

// unreached is the progress of a node to which no other can connect.
func (n *Node) unreached(err error, parts int) progress {
	return progress{unreached, fmt.Sprintf("nobody reaches %s: %v", n.self.Peer, err), parts}
}

// warnIfAlone says once a minute that this node serves alone although it was told of others: if they live, each
// gives out the whole of every limit.
func (e *entry) warnIfAlone(now time.Time) {
	n := e.node
	if len(n.Members()) > 1 || e.company.IsZero() {
		e.company = now
	}
	if now.Sub(e.company) < silenceTime {
		return
	}
	if why := causes(n.gossip.Load().Search().Errors); why != "" {
		e.company = now
		n.cfg.Logger.Warn("this node counts by itself; other nodes need the same secret, and a way to each other's gossip and peer ports", "reason", "no member was found"+why)
	}
}

// causes tells what came of the first addresses that are not this node's.
func causes(errs map[string]error) string {
	const most = 3
	var all []string
	for _, address := range slices.Sorted(maps.Keys(errs)) {
		switch err := errs[address]; {
		case gossip.IsRefusal(err):
			all = append(all, address+" "+err.Error())
		case !errors.Is(err, gossip.ErrSelf):
			all = append(all, address+": "+err.Error())
		}
	}
	if len(all) > most {
		all = append(all[:most], fmt.Sprintf("and %d more", len(all)-most))
	}
	if len(all) == 0 {
		return ""
	}
	return ": " + strings.Join(all, ", ")
}

// Serving is nil while the node serves: it holds the counters that it owns, and knows the owners of
// the others. Else it says what the node waits for.
func (n *Node) Serving() error {
	switch is := n.entry.progress.Load(); {
	case n.leaving.Load():
		return errors.New("draining")
	case is.state == serving:
		return nil
	case is.state == sharing:
		return fmt.Errorf("sharing: 1/%d of each limit until members are found: %s", n.sharers(), is.reason)
	default:
		return errors.New(is.reason)
	}
}

// Ready is nil while the node serves, and while it gives its share of each limit because nobody
// else can be expected soon.
func (n *Node) Ready() error {
	if n.shares() {
		return nil
	}
	return n.Serving()
}

// shares says whether the node is ready although it does not serve.
func (n *Node) shares() bool {
	return n.entry.progress.Load().state == sharing && !n.leaving.Load()
}

// sharers is among how many nodes a limit is divided when no owner answers. While this node waits
// to serve that is all that there may be, whether it sees them or not.
func (n *Node) sharers() int { return max(n.entry.progress.Load().parts, len(n.Members())) }

// shareAmong tells the router of a change of sharers.
func (n *Node) shareAmong() {
	n.sharing.Lock() // or an earlier number might be the last
	defer n.sharing.Unlock()
	n.router.SetMembers(n.sharers())
}
