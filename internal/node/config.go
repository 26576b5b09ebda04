package node

import (
	"context"
	"log/slog"
	"net"
	"net/netip"
	"time"

	"go.opentelemetry.io/otel/trace"

	"github.com/ringlimit/ringlimit/forward"
	"github.com/ringlimit/ringlimit/front/httpfront"
	"github.com/ringlimit/ringlimit/internal/node/budget"
	"github.com/ringlimit/ringlimit/internal/node/buildinfo"
	"github.com/ringlimit/ringlimit/internal/node/volume"
	"github.com/ringlimit/ringlimit/internal/observe/meter"
	"github.com/ringlimit/ringlimit/internal/rules"
	"github.com/ringlimit/ringlimit/internal/transport/dial"
	"github.com/ringlimit/ringlimit/internal/transport/joinname"
	"github.com/ringlimit/ringlimit/internal/transport/ownaddress"
	"github.com/ringlimit/ringlimit/internal/transport/trust"
	"github.com/ringlimit/ringlimit/membership"
	"github.com/ringlimit/ringlimit/membership/gossip"
	"github.com/ringlimit/ringlimit/membership/level"
	"github.com/ringlimit/ringlimit/ring"
)

// Config is what a Node needs to know. The zero value of a field is its default; only
// Name is required. The fields without a comment are those of ringlimit.Config, which
// says what they are for.
type Config struct {
	Name             string
	Rules            *rules.Set
	IgnorePathCase   bool
	Names            rules.Names
	Identity         *httpfront.Identity
	Peer             string
	Gossip           string
	Advertise        string
	Join             []string
	Lookup           func(ctx context.Context, host string) ([]string, error)
	JoinTimeout      time.Duration
	Expect           int
	Cluster          string
	Zone             string
	Secret           []byte
	Secrets          [][]byte
	PeerCertificates *trust.Certificates
	Forwarder        bool
	DataDir          string
	Memory           int64
	Deadline         time.Duration
	FallbackCapacity int64
	SplitWait        time.Duration
	Leases           bool
	NoCallerLimits   bool
	Region           *Region
	Registry         *meter.Registry // gets the node's metrics while it runs; nil for a new one
	Logger           *slog.Logger
	LogRefusals      bool
	LogClients       bool
	LogQuotas        int
	Tracer           trace.Tracer

	// NoPorts makes the node run alone. It opens no peer port and no gossip port, and serves at once, even if its data
	// directory lists other members. It ignores Peer and Gossip, and cannot be combined with Join, Expect, Forwarder or Region.
	NoPorts bool
	// HTTP is an HTTP address that other nodes show for this node in their member lists. The node does
	// not listen on it.
	HTTP string
	// Probe reports whether the node at an IP address from Join is serving, using some channel other
	// than gossip. The node calls it for addresses that it cannot join, and does not start a new
	// cluster while another node is serving there. Probe should return within a second or two. If
	// Probe is nil or returns an error, the other node is assumed to be serving only if it actively
	// refuses this node.
	Probe func(ctx context.Context, host string) (serves bool, err error)
	// LimitsInCode says that the program's requests have their own Limit. [Node.Status] then does not
	// warn that there are no rules.
	LimitsInCode bool
	// DefaultDataDir takes the place of an empty DataDir.
	DefaultDataDir DefaultDataDir
	// Instance is nil unless limiter.Open starts the node.
	Instance *Instance

	// Boot tells the runs of a node apart. Default: the time of the start.
	Boot membership.BootID
	// Listen opens the ports for nodes and for regions. Default: net.Listen.
	Listen func(network, address string) (net.Listener, error)
	// Dial connects to another node's peer port, or to another region. Default: TCP.
	Dial func(ctx context.Context, address string) (net.Conn, error)
	// TuneGossip may change how the node gossips. Default: it does not.
	TuneGossip func(*gossip.Config)
	// Level is the level that the node announces. Tests set it to play a later release. Default: level.Current.
	Level uint8
	// Ring places the partitions, and must be the same on all nodes. Default: ring.Defaults.
	Ring ring.Params

	derivedMemory uint16 // Memory in MiB if it is the default, or else 0
	lacksSecret   bool   // see joinNeedsSecret

	slot *volume.Slot // of a shared data directory, or nil; DataDir is then the slot's directory

	firstProcess string // the gossip address of the process that has this node's ports, or ""
	homePort     uint16 // the port of firstProcess

	machine        func() ownaddress.Machine
	chosen         netip.Addr   // the address that the node has chosen for itself, if no setting names one
	otherAddresses []netip.Addr // those that fit as well as the chosen address
	// lookupSRV returns an answer for the join name that does not come from the same cache as that of Lookup.
	lookupSRV func(ctx context.Context, name string) []string
}

const defaultCluster = "ringlimit"

// DefaultJoinTimeout is how long a node waits for the members that it is to join.
const DefaultJoinTimeout = 10 * time.Second

// These are special values of Config.SplitWait.
const (
	DefaultSplitWait               = time.Minute
	NoSplitWait      time.Duration = -1
)

// setLookupDefaults sets the defaults that completeAddresses needs.
func (c *Config) setLookupDefaults() {
	if c.machine == nil {
		c.machine = ownaddress.ThisMachine
	}
	if c.Lookup == nil {
		c.Lookup = joinname.System().Lookup
		c.lookupSRV = joinname.System().LookupSRV
	}
	if c.lookupSRV == nil {
		c.lookupSRV = func(context.Context, string) []string { return nil }
	}
}

func (c *Config) setDefaults() {
	if c.Registry == nil {
		c.Registry = meter.NewRegistry()
	}
	c.setLookupDefaults()
	if c.NoPorts {
		c.Join, c.Expect, c.Forwarder = nil, 0, false
	}
	setDefault(&c.Peer, net.JoinHostPort(loopback, defaultPeerPort))
	setDefault(&c.Gossip, net.JoinHostPort(loopback, defaultGossipPort))
	setDefault(&c.Cluster, defaultCluster)
	setDefault(&c.JoinTimeout, DefaultJoinTimeout)
	if c.elastic() {
		setDefault(&c.SplitWait, NoSplitWait)
	}
	setDefault(&c.SplitWait, DefaultSplitWait)
	setDefault(&c.Deadline, forward.DefaultDeadline)
	setDefault(&c.Region, new(Region))
	setDefault(&c.Rules, new(rules.Set))
	setDefault(&c.Logger, slog.New(slog.DiscardHandler))
	setDefault(&c.Boot, newBootID())
	setDefault(&c.Ring, ring.Defaults())
	setDefault(&c.Level, level.Current)
	if c.Memory == 0 {
		c.Memory = budget.Default()
		c.derivedMemory = uint16(c.Memory >> 20)
	}
	if c.Listen == nil {
		c.Listen = net.Listen
	}
	if c.Dial == nil {
		c.Dial = new(dial.Dialer).TCP
	}
	if c.TuneGossip == nil {
		c.TuneGossip = func(*gossip.Config) {}
	}
}

func setDefault[T comparable](field *T, value T) {
	var zero T
	if *field == zero {
		*field = value
	}
}

// newBootID is larger for a later run: the wall clock orders the runs of a node.
func newBootID() membership.BootID { return membership.BootID(time.Now().UnixNano()) }

// self is the node's own record, before it serves.
func (c *Config) self(peer string, placement uint64) membership.Member {
	return membership.Member{
		ID:    membership.NodeID(c.Name),
		Boot:  c.Boot,
		State: membership.Joining,
		Seq:   1,
		Owner: !c.Forwarder,
		Peer:  peer,
		HTTP:  c.HTTP,
		Names: uint8(c.Names),
		Ring:  placement,
		Level: c.Level,
		Zone:  c.Zone,

		Memory:   c.derivedMemory,
		JoinName: c.serviceName(),
		HomePort: c.homePort,
		Version:  buildinfo.Version(),
	}
}
