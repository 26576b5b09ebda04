package joining

import (
	"errors"
	"fmt"
	"maps"
	"slices"
	"strings"
	"time"

	"github.com/ringlimit/ringlimit/internal/text/phrase"
	"github.com/ringlimit/ringlimit/membership/bootstrap"
	"github.com/ringlimit/ringlimit/membership/gossip"
)

// State is how far a node is on its way from its start to serving.
type State int

const (
	Looking   State = iota // for members
	Gathering              // others are here, but it may not serve beside them yet
	Sharing                // nobody else can be expected to answer soon
	Refused                // by the only nodes that answer
	KeptOut                // by a cluster that may serve; see Joiner.keptOut
	Unreached              // by the members that it has found
	Acquiring              // it may serve, and takes over the counters that it owns
	Serving
)

func (s State) String() string {
	return [...]string{"looking", "gathering", "sharing", "refused", "refused", "unreached", "acquiring", "serving"}[s]
}

// Progress is a state and its details.
type Progress struct {
	State  State
	Reason string // for people: what it waits for; empty once it serves
	Parts  int    // the number of shares of a limit meanwhile; see bootstrap.Situation.Parts
}

const (
	// A node that finds nobody turns ready without serving: after nobodyTime if all addresses answer
	// that no node is there, and after silenceTime if an address is silent. It cannot wait forever,
	// because a name server may list only ready nodes, and then the nodes would never find each other.
	nobodyTime  = 10 * time.Second
	silenceTime = 60 * time.Second
)

// ErrNobodyOwns keeps a node that only forwards from being ready. on_failure is for outages, and
// this is none: it lasts until somebody starts another node.
var ErrNobodyOwns = errors.New("no member owns counters, so on_failure decides every check: all members only forward (--owner=false, Config.Forwarder); start a node that owns counters")

// waitingProgress returns the progress of a node that may not serve yet for the given reason.
func waitingProgress(search *gossip.Search, s *bootstrap.Situation, running time.Duration, reason string) Progress {
	is := Progress{State: Gathering, Reason: reason, Parts: s.Parts()}
	owns := func(n bootstrap.Node) bool { return n.Owner }
	switch {
	case len(search.Refused) > 0 && !search.Found:
		is.State, is.Reason = Refused, strings.Join(search.Refused, ", ")
	case s.Self.Owner && (min(search.Nobody, running) >= nobodyTime || running >= silenceTime):
		is.State = Sharing
	case len(search.Errors) > 0 && len(s.Others) == 0:
		is.State, is.Reason = Looking, "looking for members"+Causes(search.Errors)
	case !s.Self.Owner && !slices.ContainsFunc(s.Others, owns):
		is.Reason = ErrNobodyOwns.Error()
	}
	return is
}

// unreached is the progress of a node to which no other can connect.
func (j *Joiner) unreached(err error, parts int) Progress {
	return Progress{Unreached, fmt.Sprintf("nobody reaches %s: %v", j.cfg.Roster.Me().Peer, err), parts}
}

// warnIfAlone warns once a minute if this node serves alone although it has addresses of others. If those
// are alive, each of them allows the whole of every limit.
func (j *Joiner) warnIfAlone(now time.Time) {
	if len(j.cfg.Roster.Others()) > 0 || len(j.cfg.Driver.Network().Missing()) > 0 || j.aloneSince.IsZero() {
		j.aloneSince = now
	}
	if now.Sub(j.aloneSince) < silenceTime {
		return
	}
	if why := Causes(j.cfg.Roster.Search().Errors); why != "" {
		j.aloneSince = now
		j.cfg.Logger.Warn("this node is counting alone; to form a cluster, nodes need the same secret and access to each other's gossip and peer ports", "reason", "no member was found"+why)
	}
}

// Causes lists the errors of the first few addresses, except this node's own address.
func Causes(errs map[string]error) string {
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
	if len(all) == 0 {
		return ""
	}
	return ": " + strings.Join(phrase.FirstFew(all, most), ", ")
}

// setProgress records how far the node is. It logs changes once Await has returned without serving.
func (j *Joiner) setProgress(to Progress) {
	isOnItsWay := to.State == Looking || to.State == Gathering || to.State == Acquiring
	if !isOnItsWay {
		j.isKeptOut.Store(to.State == KeptOut)
	}
	from := j.progress.Swap(&to)
	j.cfg.Host.ProgressChanged()
	select {
	case <-j.detached:
		if from.State != to.State {
			j.cfg.Logger.Info("startup state changed", "state", to.State.String(), "reason", to.Reason)
		}
	default:
	}
}
