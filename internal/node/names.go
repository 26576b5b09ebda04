package node

import (
	"context"
	"fmt"
	"slices"
	"time"

	"github.com/ringlimit/ringlimit/limit"
	"github.com/ringlimit/ringlimit/membership"
	"github.com/ringlimit/ringlimit/owner"
	"github.com/ringlimit/ringlimit/rules"
)

// newNamer returns what hashes the keys of clients, or nil if they are counted by their keys.
func (n *Node) newNamer() *rules.Namer {
	if n.cfg.Names == rules.PlainNames {
		return nil
	}
	return rules.NewNamer(n.cfg.Names, n.newborn().NamingKey)
}

// learnNames has clients counted by the names that they have in this node's cluster. It comes before
// namingKey says that these are known.
func (n *Node) learnNames(key [16]byte) {
	if n.namer == nil {
		return
	}
	n.configuring.Lock()
	defer n.configuring.Unlock()
	if n.namer.SetKey(key) {
		n.rules.Rename(n.forRequests(n.configured)) // which has entries of clients with secret keys
	}
}

// unnamed says whether the request's client has a name that this node does not know yet.
func (n *Node) unnamed(req *limit.Request) bool {
	if n.namer == nil || !req.Secret {
		return false
	}
	_, known := n.namingKey()
	return !known
}

// atOnce is a context by which no node is asked: on_failure answers.
func atOnce(ctx context.Context) context.Context {
	ctx, cancel := context.WithDeadline(ctx, time.Unix(0, 0))
	cancel()
	return ctx
}

// forRequests is the Set for requests as this node's servers make them.
func (n *Node) forRequests(set *rules.Set) *rules.Set {
	if n.cfg.IgnorePathCase {
		set = set.IgnoringPathCase()
	}
	set = set.HashingNames(n.namer)
	if n.cfg.Identity == nil {
		return set // the default is the same for both
	}
	return set.WithIPv6Prefix(n.cfg.Identity.IPv6Prefix())
}

// warningOfNames says that other members count clients by no name that this node counts them by; "":
// there are none.
func (n *Node) warningOfNames() string {
	if n.cfg.Names == rules.BothNames {
		return ""
	}
	var others []membership.NodeID
	for _, m := range n.Members() {
		if names := rules.Names(m.Names); names != n.cfg.Names && names != rules.BothNames {
			others = append(others, m.ID)
		}
	}
	if len(others) == 0 {
		return ""
	}
	return fmt.Sprintf("clients whose keys are secrets have a budget here and another one at %v: this node counts by %v names, and those do not; start all with names: both before", others, n.cfg.Names)
}

// logNames logs this warning when it is another one than before. Only the goroutine that adopts views
// calls it.
func (n *Node) logNames() {
	warning := n.warningOfNames()
	if warning != "" && warning != n.toldOfNames {
		n.cfg.Logger.Warn(warning)
	}
	n.toldOfNames = warning
}

// levelBuckets charges a client's bucket under the hashed name down to what the one under the key has
// left. The former began full. Windows forget such a difference, but buckets only when both are full,
// which those of a busy client never are: it would get its burst again when the key counts no more.
func (n *Node) levelBuckets(ctx context.Context, winners []rules.Winner, limits []limit.Verdict) {
	for i := range limits {
		hashed := &limits[i]
		if a := hashed.Rule.Algorithm; a != limit.TokenBucket && a != limit.LeakyBucket || hashed.Rule.Scope == limit.ScopeGlobal { // a part says too little
			continue
		}
		if winners[i].Former {
			n.levelToFormer(ctx, winners, limits, hashed)
			continue
		}
		plain := &limits[slices.IndexFunc(limits, func(v limit.Verdict) bool { return v.Rule == hashed.Rule })]
		if winners[i].Hashed && hashed.Remaining > plain.Remaining && ofOwner(plain) && ofOwner(hashed) {
			n.lower(ctx, &winners[i], hashed.Remaining, plain.Remaining)
		}
	}
}

func ofOwner(v *limit.Verdict) bool {
	return v.Source == limit.SourceOwner || v.Source == limit.SourceForwarded // what a lease says is a tick old
}

// lower takes from a counter what it has beyond want. Other requests may do so at the same time, and so
// it gives back what turns out to be too much. If an owner does not answer, the next request tries again.
func (n *Node) lower(ctx context.Context, w *rules.Winner, has, want int64) {
	rule := *w.Rule
	rule.OnFailure = limit.FailDeny // charges nothing in the owner's place
	charge := func(mode limit.Mode, cost int64) (v limit.Verdict) {
		_ = n.router.Decide(ctx, &owner.Call{Charge: limit.Charge{Counter: w.Counter, Rule: &rule, Cost: cost, Mode: mode}}, &v)
		return v
	}
	if v := charge(limit.Take, has-want); v.Allowed && v.Remaining < want {
		charge(limit.Refund, min(has-want, want-v.Remaining))
	}
}

// combine is limit.Combine for the verdicts of all limits. A rule that counts the client by two names
// is told once, by the counter that has less left.
func combine(limits []limit.Verdict, twoNames bool) limit.Verdict {
	if !twoNames {
		return limit.Combine(limits)
	}
	told := limits[:0]
next:
	for i := range limits {
		for k := range told {
			if told[k].Rule == limits[i].Rule {
				if hasLess(&limits[i], &told[k]) {
					told[k] = limits[i]
				}
				continue next
			}
		}
		told = append(told, limits[i])
	}
	if len(told) == 1 && len(limits) > 1 && !told[0].Rule.Shadow {
		return told[0]
	}
	return limit.Combine(told)
}

// hasLess compares two verdicts of one rule.
func hasLess(v, w *limit.Verdict) bool {
	switch {
	case v.Allowed != w.Allowed:
		return w.Allowed
	case v.Allowed && v.Remaining != w.Remaining:
		return v.Remaining < w.Remaining
	case v.RetryAfter != w.RetryAfter:
		return v.RetryAfter > w.RetryAfter
	}
	return max(v.Delay, v.ResetAfter) > max(w.Delay, w.ResetAfter)
}
