package gossip

import (
	"time"

	"github.com/hashicorp/memberlist"
)

// Our own timing. That of memberlist is in tune.
const (
	// A burst of changes is over when none came for quiet, but after burst at the latest. Building
	// a ring costs milliseconds: a node that joins 20 members should build one ring, not 20. Longer
	// times give fewer rings, but later ones.
	quiet = 20 * time.Millisecond
	burst = 200 * time.Millisecond

	// Attempts to reach join addresses and lost members are rejoinEvery to twice that apart.
	// memberlist forgets dead members after GossipToTheDeadTime, so only these attempts heal a
	// longer partition. A shorter time heals sooner, but dials dead members more often.
	rejoinEvery = 5 * time.Second

	// rememberLost is how long a member that vanished without leaving is dialled, and maxLost
	// is how many such members are remembered.
	rememberLost = 24 * time.Hour
	maxLost      = 512

	// rememberLeft is how long a member that left in order is dialed while a join name does not resolve.
	rememberLeft = 10 * time.Minute

	// dialsAtOnce limits a round of attempts. One that succeeds is enough.
	dialsAtOnce = 8

	// retryJoin is the time between the rounds of a Join.
	retryJoin = 500 * time.Millisecond

	// After Join, the pause between rounds is the node's age divided by backoffDivisor: 1 s after 10 s, and
	// the usual pause after a minute or two. While the node does not serve, it is at most rejoinWaiting.
	backoffDivisor = 10
	rejoinWaiting  = 2 * time.Second

	// lookupTimeout only ends a lookup that hangs. The resolver has its own timeouts, usually 5 s for each
	// silent name server and each search domain, and it needs that time to get to a server that answers.
	lookupTimeout = 2 * time.Minute

	// lookupPatience is how long a round waits for lookups. A later answer starts another round.
	lookupPatience = 20 * time.Millisecond

	// refusalLasts is how long a refusal stands while its address is silent. One lost attempt does not
	// mean that the other node is gone.
	refusalLasts = 5 * time.Second

	// listingLasts is how long an address that refuses this node counts as a join address after the names
	// have stopped leading to it. A stale answer may have led to a node of an unrelated cluster.
	listingLasts = time.Minute

	// spreadTimeout is how long Announce and Leave wait until their announcement is sent. That
	// usually takes about three gossip intervals.
	spreadTimeout = time.Second

	// repeatAfter is the time before an announcement is repeated. By then the first one has
	// been sent, so that they are not lost together.
	repeatAfter = 300 * time.Millisecond

	// namesakeGrace is how long another process may have our own ID. If we replace it, its death is
	// noticed within seconds.
	namesakeGrace = 15 * time.Second
)

// tune changes memberlist's LAN preset. Each comment says what the value trades.
func tune(c *memberlist.Config) {
	// A member is probed every ProbeInterval. If it answers neither us nor three others that
	// probe it for us, it is suspected. A shorter interval finds dead members sooner, but costs
	// packets, and suspects busy members more often. The fastest detection, about 2 s, must
	// take longer than the second after which a node that lost its peers stops deciding.
	c.ProbeInterval = 500 * time.Millisecond
	c.ProbeTimeout = 200 * time.Millisecond
	c.IndirectChecks = 3

	// A suspect has SuspicionMult probe intervals (times log10 of the number of members, if
	// above one) to refute if another member suspects it too, and SuspicionMaxTimeoutMult times
	// that otherwise. The first value is the shortest detection. The second matters to a node
	// that is cut off and suspects all others: with a longer time it keeps the right view, with
	// a shorter one the last of three nodes knows sooner that it is alone.
	c.SuspicionMult = 3
	c.SuspicionMaxTimeoutMult = 4

	// A node that misses deadlines itself probes up to this many times more slowly, instead of
	// suspecting others.
	c.AwarenessMaxMultiplier = 8

	// Every GossipInterval, changes are sent to three random members, each change
	// RetransmitMult times log10 of the number of members. A shorter interval spreads them
	// sooner; an idle cluster sends nothing. With memberlist's default multiplier, 4, one
	// change in 200 did not reach a member of five until the next full exchange, although no
	// packet was lost; with 6 none of 1,500 did. Announce and Leave wait until a change is
	// sent: 0.15 to 0.4 s with 8.
	c.GossipInterval = 50 * time.Millisecond
	c.GossipNodes = 3
	c.RetransmitMult = 8

	// A full exchange with a random member, over TCP, repairs lost packets and updates a node
	// that was paused. A shorter interval repairs sooner, but sends the whole list more often.
	c.PushPullInterval = 10 * time.Second

	// Dead members still get gossip for this long, so that a member that was declared dead by
	// mistake can refute it. A longer time also keeps their records longer.
	c.GossipToTheDeadTime = 30 * time.Second

	// The longest time of a stream to another member, from dial to end. Close waits for the streams
	// that we opened, so it may take as long.
	c.TCPTimeout = 2 * time.Second

	// The whole list of 100 members has 30 kB, which is not worth compressing. Without compression,
	// packets are also easier to inspect.
	c.EnableCompression = false
}
