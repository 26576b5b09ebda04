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
	refused                // by the only nodes that answer
	keptOut                // by a cluster that may serve; see joiner.keptOut
	unreached              // by the members that it has found
	acquiring              // it may serve, and takes over the counters that it owns
	serving
)

func (s state) String() string {
	return [...]string{"looking", "gathering", "sharing", "refused", "refused", "unreached", "acquiring", "serving"}[s]
}

// progress is a state and its details.
type progress struct {
	state  state
	reason string // for people: what it waits for; empty once it serves
	parts  int    // the number of shares of a limit meanwhile; see bootstrap.Situation.Parts
}

const (
	// A node that finds nobody turns ready without serving: after nobodyTime if all addresses answer
	// that no node is there, and after silenceTime if an address is silent. It cannot wait forever,
	// because a name server may list only ready nodes, and then the nodes would never find each other.
	nobodyTime  = 10 * time.Second
	silenceTime = 60 * time.Second
)

// errNobodyOwns keeps a node that only forwards from being ready. on_failure is for outages, and
// this is none: it lasts until somebody starts another node.
var errNobodyOwns = errors.New("no member owns counters, so on_failure decides every check: all members only forward (--owner=false, Config.Forwarder); start a node that owns counters")

// waitingProgress returns the progress of a node that may not serve yet for the given reason.
func waitingProgress(search *gossip.Search, s *bootstrap.Situation, running time.Duration, reason string) progress {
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
func (j *joiner) unreached(err error, parts int) progress {
	return progress{unreached, fmt.Sprintf("nobody reaches %s: %v", j.host.me().Peer, err), parts}
}

// warnIfAlone warns once a minute if this node serves alone although it has addresses of others. If those
// are alive, each of them allows the whole of every limit.
func (j *joiner) warnIfAlone(now time.Time) {
	if len(j.host.others()) > 0 || len(j.driver.Network().Missing()) > 0 || j.aloneSince.IsZero() {
		j.aloneSince = now
	}
	if now.Sub(j.aloneSince) < silenceTime {
		return
	}
	if why := causes(j.gossip().Search().Errors); why != "" {
		j.aloneSince = now
		j.logger.Warn("this node is counting alone; to form a cluster, nodes need the same secret and access to each other's gossip and peer ports", "reason", "no member was found"+why)
	}
}

// causes lists the errors of the first few addresses, except this node's own address.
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

// setProgress records how far the node is. It logs changes once Start has returned without serving.
func (j *joiner) setProgress(to progress) {
	from := j.progress.Swap(&to)
	j.host.progressChanged()
	select {
	case <-j.detached:
		if from.state != to.state {
			j.logger.Info("startup state changed", "state", to.state.String(), "reason", to.reason)
		}
	default:
	}
}
