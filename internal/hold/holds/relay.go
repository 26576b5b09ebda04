package holds

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"strings"
	"sync"
	"time"

	"github.com/ringlimit/ringlimit/forward/peerrpc"
	"github.com/ringlimit/ringlimit/internal/requests"
	"github.com/ringlimit/ringlimit/membership"
)

const (
	// updateTime is how long the node that keeps a hold has to answer.
	updateTime = time.Second
	// maxMoves is how often one update follows a hold to another node.
	maxMoves = 3
)

// A relay passes settles and renewals to the node that keeps each hold. That is the node that the hold's id names,
// until that node leaves. A survey of all members then finds the node that has adopted the hold.
type relay struct {
	cfg      *Config
	local    *Keeper
	surveyor *surveyor
}

func newRelay(cfg *Config, local *Keeper) *relay {
	return &relay{cfg: cfg, local: local, surveyor: newSurveyor(cfg, local)}
}

// An UnconfirmedError means that a settle or a renewal was not confirmed. It is safe to retry.
type UnconfirmedError struct{ cause error }

func (e *UnconfirmedError) Error() string {
	return fmt.Sprintf("ringlimit: the change of the hold is not confirmed; try again: %v", e.cause)
}

// Unavailable makes servers answer 503.
func (*UnconfirmedError) Unavailable() bool { return true }

var (
	errUnconfirmed = errors.New("the hold is being handed off, or the owner of one of its counters did not answer")
	errStillMoving = errors.New("the hold is moving to another node")
)

func noAnswer(node membership.NodeID, err error) error {
	return fmt.Errorf("node %s, which may keep the hold, did not answer: %w", node, err)
}

// holdUpdate is the progress of one call of update.
type holdUpdate struct {
	peerrpc.HoldUpdate
	unknown []string
	failed  error
}

// stray is a hold that was not where it was expected.
type stray struct {
	id    string
	asked membership.NodeID
	err   error // why that node did not update the hold
}

// settle is update for a single hold. The error is requests.ErrNoHold if no node knows the hold.
func (r *relay) settle(ctx context.Context, u peerrpc.HoldUpdate) error {
	unknown, err := r.update(ctx, u)
	if len(unknown) > 0 {
		return requests.ErrNoHold
	}
	return err
}

// update settles or renews holds wherever they are, and returns the ids that no node knows.
func (r *relay) update(ctx context.Context, update peerrpc.HoldUpdate) (unknown []string, err error) {
	u := &holdUpdate{HoldUpdate: update}
	strays := r.ask(ctx, u, r.route(u))
	for moves := 0; len(strays) > 0; moves++ {
		if moves == maxMoves {
			u.failed = errStillMoving
			break
		}
		strays = r.ask(ctx, u, r.reroute(ctx, u, strays))
	}
	slices.Sort(u.unknown)
	if u.failed != nil {
		return u.unknown, &UnconfirmedError{u.failed}
	}
	return u.unknown, nil
}

// route groups the ids by the node that keeps them, as far as this node knows.
func (r *relay) route(u *holdUpdate) map[membership.NodeID][]string {
	known := r.surveyor.latest.Load().keepers
	byNode := map[membership.NodeID][]string{}
	for _, id := range u.IDs {
		node, run, ok := parseID(id)
		switch {
		case strings.HasSuffix(id, nothingHeld):
			continue
		case !ok:
			u.unknown = append(u.unknown, id)
			continue
		case r.local.requesters.ofRun(run) != nil:
			node = r.cfg.self()
		case known[run] != "":
			node = known[run]
		}
		byNode[node] = append(byNode[node], id)
	}
	return byNode
}

// reroute groups the strays by the node that a new survey finds for them.
func (r *relay) reroute(ctx context.Context, u *holdUpdate, strays []stray) map[membership.NodeID][]string {
	found := r.surveyor.fresh(ctx)
	byNode := map[membership.NodeID][]string{}
	for _, s := range strays {
		_, run, _ := parseID(s.id)
		node := found.keepers[run]
		switch {
		case node == "" && found.missing != nil:
			u.failed = found.missing
		case node == "":
			u.unknown = append(u.unknown, s.id)
		case node == s.asked && s.err != nil:
			u.failed = noAnswer(node, s.err)
		default:
			byNode[node] = append(byNode[node], s.id)
		}
	}
	return byNode
}

// ask sends each node the update for its ids, and returns the holds that have to be looked for. It asks all nodes
// at once, so that no hold expires while its renewal waits behind a hung node.
func (r *relay) ask(ctx context.Context, u *holdUpdate, byNode map[membership.NodeID][]string) (strays []stray) {
	var mu sync.Mutex
	askOne := func(node membership.NodeID, ids []string) {
		update := u.HoldUpdate
		update.IDs = ids
		out, err := r.askNode(ctx, node, update)
		if err != nil {
			out = peerrpc.HoldOutcome{Elsewhere: ids}
		}
		mu.Lock()
		defer mu.Unlock()
		u.unknown = append(u.unknown, out.Ended...)
		for _, id := range out.Elsewhere {
			strays = append(strays, stray{id, node, err})
		}
		if out.Unconfirmed {
			u.failed = errUnconfirmed
		}
	}
	var asking sync.WaitGroup
	for node, ids := range byNode {
		if len(byNode) == 1 { // a settle needs no goroutine
			askOne(node, ids)
		} else {
			asking.Go(func() { askOne(node, ids) })
		}
	}
	asking.Wait()
	return strays
}

func (r *relay) askNode(ctx context.Context, node membership.NodeID, u peerrpc.HoldUpdate) (peerrpc.HoldOutcome, error) {
	if node == r.cfg.self() {
		return r.local.UpdateHolds(ctx, u), nil
	}
	if !r.cfg.isAlive(node) {
		return peerrpc.HoldOutcome{Elsewhere: u.IDs}, nil
	}
	ctx, cancel := context.WithTimeout(ctx, updateTime)
	defer cancel()
	return r.cfg.Peers.UpdateHolds(ctx, node, u)
}
