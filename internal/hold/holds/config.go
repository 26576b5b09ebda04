package holds

import (
	"context"
	"log/slog"
	"time"

	"github.com/ringlimit/ringlimit/forward/fallback/reports"
	"github.com/ringlimit/ringlimit/forward/fallback/shares"
	"github.com/ringlimit/ringlimit/forward/peerrpc"
	"github.com/ringlimit/ringlimit/internal/hold"
	"github.com/ringlimit/ringlimit/internal/overload/recovery"
	"github.com/ringlimit/ringlimit/internal/transport/batch"
	"github.com/ringlimit/ringlimit/limit"
	"github.com/ringlimit/ringlimit/membership"
	"github.com/ringlimit/ringlimit/owner"
	"github.com/ringlimit/ringlimit/owner/transfer"
)

// Config has the parts of a node that holds need. All fields are required.
type Config struct {
	Host   Host
	Driver Driver
	Router Router
	Peers  Peers

	SplitWait time.Duration // see hold.Config
	NoPeers   bool          // the node never meets another node

	Budget     *recovery.Budget // limits the repeated reports
	Requesters *List            // an empty list, which the Service fills
	Reports    *reports.Queue   // what on_failure has allowed, and the refunds for denied requests
	Table      *owner.Table     // the counters that this node owns
	Fallback   *shares.Table    // the counters of on_failure
	Partitions int
	Locate     func(counter []byte) (id owner.ID, partition int)
	Partition  func(hash uint64) int
	Now        func() int64 // Unix nanoseconds

	Ended      func(hold.End)  // called for each hold that is settled; it must not block
	Lost       func(holds int) // called when no owner has accepted the cost of some holds
	RefundLost func()          // called when no owner has accepted a refund; it must not block
	Logger     *slog.Logger
}

// Host is the node whose holds a Service manages.
type Host interface {
	// Self returns this node. Its ID changes if a later process takes its name.
	Self() membership.Member
	// Members returns the living members, including this node.
	Members() []membership.Member
	// HasJoined reports whether the node has found its cluster and serves in it.
	HasJoined() bool
	// HasStopped reports whether the node has stopped deciding and forwarding requests.
	HasStopped() bool
}

// Driver knows which members are alive, and which of them serve. *driver.Driver implements it.
type Driver interface {
	Records() []transfer.Record
	Life(now int64, id membership.NodeID) transfer.Life
	HasOwner() bool
	// Patience is positive while this node is short of CPU time.
	Patience() time.Duration
}

// Router delivers the costs of holds to the owners of their counters. *forward.Router implements it.
type Router interface {
	Settle(c owner.Call, fallback bool, answers *batch.Inbox) (acknowledged bool)
	DecideEach(ctx context.Context, calls []owner.Call, answer func(i int, v *limit.Verdict, err error))
	OwnersAreOverloaded(now int64) bool
	Refunded(id owner.ID)
}

// Peers calls the Owner and the Keeper of other nodes. *peerrpc.Pool implements it.
type Peers interface {
	Reconcile(ctx context.Context, to membership.NodeID, r *hold.Report) (differing []int, err error)
	Holding(ctx context.Context, at membership.NodeID, counter []byte) ([]hold.Share, error)
	UpdateHolds(ctx context.Context, at membership.NodeID, u peerrpc.HoldUpdate) (peerrpc.HoldOutcome, error)
	FindHolds(ctx context.Context, at membership.NodeID) (map[string]membership.NodeID, error)
	AdoptHolds(ctx context.Context, at membership.NodeID, h *hold.Handoff) error
}

func (c *Config) self() membership.NodeID { return c.Host.Self().ID }

// isAlive reports whether a node is a member that is not known to be gone.
func (c *Config) isAlive(id membership.NodeID) bool {
	life := c.Driver.Life(c.Now(), id)
	return life.Boot != 0 && !life.Gone
}
