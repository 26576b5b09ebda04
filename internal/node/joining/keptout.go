package joining

import (
	"context"
	"errors"
	"net"
	"slices"
	"sync"
	"time"

	"github.com/ringlimit/ringlimit/membership/bootstrap"
	"github.com/ringlimit/ringlimit/membership/gossip"
)

// howToOverride ends the reason of a node that is kept out of a cluster.
const howToOverride = "; this node waits until it can join or those nodes are gone; to start without their counters, run ringlimit begin or call Node.Begin"

// howToChangeSecret follows the refusal of a node that has another secret.
const howToChangeSecret = "; to change the secret, give this node the old secret too, in RINGLIMIT_OLD_SECRET or as a second secret_file"

// NoSecret is the reason of a node with [Settings.LacksSecret].
const NoSecret = "this node has no secret, so it cannot join other machines and does not become ready; give all nodes the same secret (RINGLIMIT_SECRET, secret_file or Config.Secret)"

// stayOut takes the place of run in a node that lacks a secret. Only a restart can give it one, so it calls nobody, and
// Await has nothing to wait for.
func (j *Joiner) stayOut(ctx context.Context) {
	j.setProgress(Progress{KeptOut, NoSecret, j.Progress().Parts})
	select {
	case j.result <- nil:
	case <-j.detached:
	case <-ctx.Done():
	}
}

// keptOut returns why this node must not begin a cluster: its join addresses lead to a cluster that it
// cannot join. A second cluster would give out every limit again, and once it was ready, a rollout would
// stop the nodes that have the counters. The result is empty if nothing keeps the node from beginning.
func (j *Joiner) keptOut(ctx context.Context, search *gossip.Search, s *bootstrap.Situation) string {
	if s.Begin || !s.Self.Owner || slices.ContainsFunc(s.Others, bootstrap.Node.Owns) {
		return ""
	}
	if owners := outdatedOwners(search.Outdated, time.Now()); len(owners) > 0 {
		return "a cluster is serving, but " + DescribeOutdated(owners) + howToOverride
	}
	serving, refusing := j.probeListed(ctx, search)
	if len(serving) > 0 {
		return "a cluster is serving, but this node cannot join it" + Causes(serving) + advice(serving)
	}
	// A node that refuses may be waiting itself. Where a cluster needs several nodes to begin, one node with a
	// wrong secret must not stop all the others. In an elastic cluster, the new pods of a rollout may be the majority.
	outnumbered := !j.cfg.Elastic && s.Expect > 1 && len(refusing) <= len(s.Others)
	if len(refusing) == 0 || outnumbered {
		return ""
	}
	return "refused" + Causes(refusing) + advice(refusing)
}

// advice tells an operator what to do about the errors of the addresses that keep this node out.
func advice(errs map[string]error) string {
	for _, err := range errs {
		if errors.Is(err, gossip.ErrOtherSecret) {
			return howToChangeSecret + howToOverride
		}
	}
	return howToOverride
}

// probeListed returns the errors of the join addresses at which a node is known to serve, and of those at
// which a node refuses this one and may serve.
func (j *Joiner) probeListed(ctx context.Context, search *gossip.Search) (serving, refusing map[string]error) {
	serving, refusing = map[string]error{}, map[string]error{}
	var mu sync.Mutex
	var probing sync.WaitGroup
	for _, address := range search.Listed {
		cause := search.Errors[address]
		if errors.Is(cause, gossip.ErrSelf) || errors.Is(cause, gossip.ErrUntried) {
			continue
		}
		probing.Go(func() {
			serves, known := j.probeAddress(ctx, address)
			mu.Lock()
			defer mu.Unlock()
			switch {
			case serves:
				serving[address] = cause
			case !known && mayBeServing(cause):
				refusing[address] = cause
			}
		})
	}
	probing.Wait()
	return serving, refusing
}

// mayBeServing reports whether an address's error is a refusal by a node that may have counters.
func mayBeServing(cause error) bool {
	return gossip.IsRefusal(cause) && !errors.Is(cause, gossip.ErrNoGossip) && !errors.Is(cause, gossip.ErrKeptOutToo)
}

// Yields reports whether this node lets other nodes begin a cluster without it. Otherwise the pod at which a rollout has
// stopped and the replacement of the last old pod would keep each other out, and the service would have no instance.
func (j *Joiner) Yields() bool { return j.cfg.Elastic && j.wasKeptOut.Load() && !j.hasServed.Load() }

func (j *Joiner) probeAddress(ctx context.Context, address string) (serves, known bool) {
	if j.cfg.Probe == nil {
		return false, false
	}
	host, _, _ := net.SplitHostPort(address)
	serves, err := j.cfg.Probe(ctx, host)
	return serves && err == nil, err == nil
}
