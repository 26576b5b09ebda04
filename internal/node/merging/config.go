package merging

import (
	"context"
	"log/slog"
	"time"

	"github.com/ringlimit/ringlimit/forward"
	"github.com/ringlimit/ringlimit/internal/advice/diff"
	"github.com/ringlimit/ringlimit/internal/rulestore/live"
	"github.com/ringlimit/ringlimit/membership"
	"github.com/ringlimit/ringlimit/owner"
	"github.com/ringlimit/ringlimit/owner/transfer"
	"github.com/ringlimit/ringlimit/ring"
)

// Config has what a Cluster needs from the start.
type Config struct {
	DataDir     string     // empty if the node remembers nothing
	SecretBirth live.Birth // the record of a cluster that begins with the node's first secret
	HashesNames bool       // false if clients are counted by their keys
	Ring        ring.Params
	Now         func() int64 // the clock of the counters
	Logger      *slog.Logger
}

// Parts are the parts of a node that are made after its Cluster, because they need its Seed.
type Parts struct {
	Roster  Roster
	Driver  Driver
	Router  Router
	Pool    Pool
	Records Records
	Hasher  Hasher
	Host    Host
}

// Roster knows the members. The methods are documented in package roster.
type Roster interface {
	ID() membership.NodeID
	View() *membership.View
	NextView() *membership.View
	Others() []membership.Member
	WithUnseen([]membership.Member) []membership.Member
	Update(func(*membership.Member)) error
}

// Driver holds the counters, and moves them between the members of one cluster. The methods are documented at
// driver.Driver.
type Driver interface {
	Members(membership.View)
	Receive(from membership.NodeID, boot membership.BootID, m transfer.Message)
	Records() []transfer.Record
	Fingerprint() uint64
	Detach(change func()) *owner.Former
	Carry(former *owner.Former, locate func(*owner.Entry) (owner.ID, int)) (counters int)
}

// Router sends the node's calls to their owners. The methods are documented at [forward.Router].
type Router interface {
	Publish(r *ring.Ring, self membership.NodeID, peer func(membership.NodeID) forward.Peer)
	PublishWhole(whole *ring.Ring, peer func(membership.NodeID) forward.Peer)
	SetMoving(bool)
	Carried()
}

// Pool reaches the other members.
type Pool interface {
	// Peer returns nil if the member's address is unknown.
	Peer(membership.NodeID) forward.Peer
}

// Records are the cluster records and naming keys that the members share with their rules. The methods are
// documented at [live.Store] and [live.Rules].
type Records interface {
	Birth(seed uint64) (live.Birth, bool)
	AdoptedKey(seed uint64) (live.NamingKey, bool)
	FormerKeys(current [16]byte, now time.Time) [][16]byte
	KeepNames(seed uint64, until time.Time) error
	AdoptNaming(seed uint64, n live.Naming, now time.Time) error
}

// Hasher hashes the keys of clients. The methods are documented at rulebook.Book and [rules.Namer].
type Hasher interface {
	LearnNames(live.NamingKey)
	RehashConfigured(live.NamingKey) ([]diff.Change, error)
	SetFormerKeys([][16]byte) // is called only with Config.HashesNames
}

// Host is the rest of the node.
type Host interface {
	// HasServed reports whether the node has served since its start.
	HasServed() bool
	// InPlace reports whether the node has its partitions, and has passed on all other counters.
	InPlace() bool
	// IsInPlace reports whether a member has the ring with that fingerprint, and its InPlace returns true.
	IsInPlace(ctx context.Context, m membership.Member, fingerprint uint64) bool
	// RehashShares moves the counters of on_failure to a new seed, except those that were reset since the given time.
	RehashShares(seed owner.Seed, since int64)
	// RelocateHolds moves the holds to the current seed.
	RelocateHolds()
	// ReloadDisk reads the counters in the data directory again.
	ReloadDisk(context.Context)
	// BirthChanged is called when [Cluster.Birth] returns a new record.
	BirthChanged()
}
