package ringlimit

import (
	"context"
	"crypto/tls"
	"crypto/x509"
	"errors"
	"log/slog"
	"time"

	"go.opentelemetry.io/otel/trace"

	"github.com/ringlimit/ringlimit/front/httpfront"
	"github.com/ringlimit/ringlimit/internal/collections/each"
	"github.com/ringlimit/ringlimit/internal/node"
	internal "github.com/ringlimit/ringlimit/internal/rules"
	"github.com/ringlimit/ringlimit/internal/transport/trust"
	"github.com/ringlimit/ringlimit/rules"
)

// Config configures a [Node]. Only Name is required. A zero value in any other field selects the
// default.
type Config struct {
	// Name identifies the node. It must be unique in the cluster and stay the same after a restart,
	// because the names determine which node owns which counters. It must be 1 to 64 bytes of
	// printable ASCII without spaces or slashes.
	Name string
	// Rules are the initial rules of a new cluster. If there are no rules, every request is allowed.
	//
	// A cluster may already have rules, from other nodes or from a data directory. In that case, a
	// change to Rules takes effect once every node has been started with the same Rules. Only new tiers
	// and rules apply on this node at once. Changes made at run time through the admin API are
	// kept unless the same tier or client also changed in Rules.
	Rules *rules.Set
	// IgnorePathCase makes rules match paths case-insensitively. Set it if your application treats
	// /V1/Charges as /v1/charges. It must be the same on every node.
	IgnorePathCase bool
	// Names selects how the node identifies clients whose keys are secrets, such as API keys in a
	// header. The default is to use the key itself. With hashed names, a person who can see the
	// counters cannot see the keys. Names must be the same on every node, and hashing requires a
	// Secret. See docs/reference/security.md for how to switch a running cluster.
	Names rules.Names
	// Identity tells Middleware how to identify the client of a request. The default is the header
	// X-API-Key, or the client's IP address if that header is absent.
	Identity *httpfront.Identity

	// Peer is the TCP address (host:port) on which the node listens for checks from other nodes. The
	// default is 127.0.0.1:7702. Port 0 picks a free port.
	//
	// If Join and a secret are set, the default host of Peer and Gossip is instead the address from which
	// this machine reaches the nodes in Join. If the machine has several addresses, the node uses the
	// address that DNS lists for it. If Advertise is set too, the default is to listen on every address.
	//
	// If the default ports are busy, and neither the Config nor DataDir implies other nodes, the node
	// runs alone without ports.
	Peer string
	// Gossip is the TCP and UDP address (host:port) on which the node listens for gossip. The default
	// is 127.0.0.1:7703. Port 0 picks a free port.
	Gossip string
	// Advertise is the host at which other nodes reach this node. It has no port, because the ports
	// come from Peer and Gossip. If it is empty, the hosts of Peer and Gossip are used. They may be
	// wildcard addresses only if Join is set, so that the node can find its host from the route to Join.
	Advertise string

	// Join lists the gossip addresses of other members, as host:port. An entry without a port gets the
	// port of Gossip. Empty entries are ignored. If the list is empty, the node starts its own
	// cluster, unless Expect or the contents of DataDir indicate that there are other nodes.
	//
	// If Join is a single DNS name, and neither Expect nor DataDir is set, the cluster is elastic. It then
	// needs no quorum, and SplitWait is off by default. See docs/reference/cluster.md.
	Join []string
	// Lookup resolves a name in Join to IP addresses. The node calls it every few seconds. It does not
	// have to return all members. The default is DNS.
	Lookup func(ctx context.Context, host string) ([]string, error)
	// JoinTimeout is how long Start waits for the node to serve. After that time Start returns, and
	// the node keeps trying in the background. The default is 10 seconds.
	JoinTimeout time.Duration
	// Expect is the minimum number of counter-owning nodes in a new cluster. The cluster starts
	// counting when that many nodes have found each other or, after a while, when more than half of
	// them have. Until then each node allows only its share of every limit. The default is 1 if Join
	// is empty or the cluster is elastic, and 2 otherwise.
	Expect int
	// Cluster is the cluster's name, at most 255 bytes long. It separates clusters that share a
	// network. The default is "ringlimit".
	Cluster string
	// Zone names the nodes that may fail together with this node, such as an availability zone, a rack
	// or a host. A counter's replica is kept outside its owner's zone whenever there is another zone.
	// Set it on every node that owns counters. A node without a zone counts as a zone of its own.
	//
	// A zone has at most 253 bytes of letters, digits, spaces and the characters -_.:/. Case and
	// surrounding whitespace are ignored.
	Zone string
	// Secret encrypts gossip, protects the peer port, and makes the hash of the counters
	// unpredictable. It must be the same on every node and at least 16 bytes long. Without a secret,
	// Peer and Gossip must be loopback addresses, and the node never becomes ready if Join leads to
	// another machine.
	Secret []byte
	// Secrets replaces Secret while the cluster rotates its secret. It lists up to 4 secrets, newest
	// first. The node accepts all of them, and uses the first secret that every live member accepts.
	// See [Node.UseSecrets].
	Secrets [][]byte
	// PeerCertificates makes nodes authenticate with certificates from your own CA. The nodes still
	// need the Secret. If it is nil, nodes authenticate with a key derived from the Secret.
	PeerCertificates *PeerCertificates
	// Forwarder makes the node a member that forwards checks and never owns counters. Use it for
	// gateways that start and stop often, because counters move whenever an owner joins or leaves. The
	// node is not ready until the cluster has a member that owns counters.
	Forwarder bool

	// DataDir is the directory in which the node saves its counters, rules and member list, so that
	// they survive a restart of all nodes. Each node needs its own directory, which is created if it
	// does not exist. If DataDir is empty, usage and rule changes are lost when all nodes stop.
	DataDir string
	// Memory is the number of bytes that counters, replicas, holds and the state of on_failure may use.
	// A node keeps part of it free, so that it can take over from a failed node or zone. When the rest is
	// full, the rule's on_failure setting decides requests that need a new counter. Existing counters keep working.
	//
	// The default is an eighth of the container's memory limit, of GOMEMLIMIT or of the machine's memory,
	// whichever is lowest, but at least 4 MiB and at most 1 GiB. Owners with different defaults all use
	// the smallest, so in an elastic cluster, a node that would shrink the cluster only forwards checks
	// until the larger nodes leave. If you set Memory, give all nodes the same value.
	//
	// The node does not change the program's garbage collector. By default, Go lets the heap grow to
	// twice the memory in use; set GOMEMLIMIT to prevent that.
	Memory int64
	// Deadline is how long a check may wait for another node, for its counter, or for replication.
	// After that time, the rule's on_failure setting decides the check. The default is 50 ms. A longer
	// deadline makes callers wait longer for a failed owner. A shorter deadline makes on_failure
	// decide more often.
	//
	// If the caller's context has an earlier deadline, that deadline applies exactly. If Deadline is
	// 250 ms or less, a caller that cancels its context may stay blocked until Deadline has passed.
	// Right after the process was frozen for more than a second, a check may wait up to seven times as long.
	Deadline time.Duration
	// FallbackCapacity is how many checks per second the whole cluster may allow under on_failure:
	// local. Each node allows its share. The default is 10,000.
	FallbackCapacity int64
	// SplitWait is how long nodes wait before they take over the counters of two or more members that
	// went silent together. Those members may still be deciding on the other side of a network
	// partition. During the wait, on_failure decides the checks of their counters.
	// The default is [DefaultSplitWait], and the maximum is 5 minutes. [NoSplitWait] turns the wait
	// off, and is the default in an elastic cluster; see Join. Use the same value on all nodes.
	SplitWait time.Duration
	// Leases lets the node borrow quota of busy counters from their owners, and allow requests from
	// that quota without a network hop. Leases never allow more than the limit, but up to 2% of the
	// limit may be denied although it is unused; see docs/reference/leases.md. Every node lends quota, whether
	// or not Leases is set.
	Leases bool
	// NoCallerLimits makes the node refuse requests that have their own Limit (caller_limits: false).
	NoCallerLimits bool
	// Region makes the cluster one of several regions that share the limits with scope: global; see
	// docs/reference/regions.md. If the rules list regions, every node that owns counters must set Region.
	Region *Region

	// Logger receives the node's logs. If it is nil, nothing is logged, except that warnings about a
	// missing Secret or about busy default ports go to [slog.Default].
	//
	// The node writes its lines in the background, and drops lines if the logger cannot keep up. Start and
	// Leave wait up to a second for the remaining lines. The handler's Enabled method must not block.
	Logger *slog.Logger
	// LogRefusals logs a sample of denials: every five seconds, one line for each of the three
	// most-denied clients, and at most one line per rule. LogClients adds the client's name to these
	// lines. That name may be an API key.
	LogRefusals, LogClients bool
	// LogQuotas is a share in percent, from 1 to 100. The node logs when a client passes this share of a
	// limit whose window is an hour or longer, and when it uses that limit up. Zero logs neither. The lines
	// have a client's key only with LogClients.
	LogQuotas int
	// Tracer records a span for each check that is sent to another node, as a child of the span in the
	// check's context. If it is nil, nothing is traced. Checks call the tracer directly, so it should export
	// spans in the background, as a batch span processor does.
	Tracer trace.Tracer
}

// PeerCertificates configures the certificates for connections between nodes. See docs/reference/security.md for
// how to introduce them in a running cluster.
type PeerCertificates struct {
	// Name is the DNS name that every node's certificate must contain. It is never resolved.
	Name string
	// Current returns this node's certificate and the CAs that sign the other nodes' certificates. It
	// is called for each connection, possibly concurrently. While own is nil, the node presents the
	// key derived from the secret.
	Current func() (own *tls.Certificate, authorities *x509.CertPool)
	// Only rejects nodes that do not present a certificate from these CAs.
	Only bool
}

// Region identifies which of the regions in the rules this cluster is, and configures the node's
// connections to the other regions.
type Region struct {
	// Name is the region's name. It must be the same on every node of the cluster.
	Name string
	// Listen is the TCP address (host:port) on which the node listens for other regions. Leave it
	// empty on a node that no address in the region list points to. Such a node still connects to the
	// other regions.
	Listen string
	// Certificates returns this node's certificate, which must contain Name as a DNS name, and the CAs
	// that sign the other regions' certificates. It is called for each connection, possibly
	// concurrently.
	Certificates func() (own *tls.Certificate, authorities *x509.CertPool)
}

// These are special values of Config.SplitWait.
const (
	// DefaultSplitWait is 60 seconds.
	DefaultSplitWait time.Duration = node.DefaultSplitWait
	// NoSplitWait makes nodes take over from silent members at once. Each side of a network partition
	// may then allow the whole of every limit.
	NoSplitWait time.Duration = node.NoSplitWait
)

// ConfigError reports that a field of a [Config] is invalid, or that the node could not acquire the
// resource that the field names.
type ConfigError struct {
	// Field is the name of the setting in the ringlimit command, such as "name" or "peer".
	Field string
	Err   error
}

func (e *ConfigError) Error() string { return e.Field + ": " + e.Err.Error() }

func (e *ConfigError) Unwrap() error { return e.Err }

// publicError returns an error of the node, or several joined errors, with ConfigErrors that programs can find.
func publicError(err error) error {
	if joined, ok := err.(interface{ Unwrap() []error }); ok {
		errs := each.Map(joined.Unwrap(), publicError)
		return errors.Join(errs...)
	}
	if wrong, ok := errors.AsType[*node.ConfigError](err); ok {
		return (*ConfigError)(wrong)
	}
	return err
}

func (c *Config) internal() node.Config {
	return node.Config{
		Name:             c.Name,
		Rules:            internal.Unwrap(c.Rules),
		IgnorePathCase:   c.IgnorePathCase,
		Names:            internal.Names(c.Names),
		Identity:         c.Identity,
		Peer:             c.Peer,
		Gossip:           c.Gossip,
		Advertise:        c.Advertise,
		Join:             c.Join,
		Lookup:           c.Lookup,
		JoinTimeout:      c.JoinTimeout,
		Expect:           c.Expect,
		Cluster:          c.Cluster,
		Zone:             c.Zone,
		Secret:           c.Secret,
		Secrets:          c.Secrets,
		PeerCertificates: (*trust.Certificates)(c.PeerCertificates),
		Forwarder:        c.Forwarder,
		DataDir:          c.DataDir,
		Memory:           c.Memory,
		Deadline:         c.Deadline,
		FallbackCapacity: c.FallbackCapacity,
		SplitWait:        c.SplitWait,
		Leases:           c.Leases,
		NoCallerLimits:   c.NoCallerLimits,
		Region:           (*node.Region)(c.Region),
		Logger:           c.Logger,
		LogRefusals:      c.LogRefusals,
		LogClients:       c.LogClients,
		LogQuotas:        c.LogQuotas,
		Tracer:           c.Tracer,
	}
}
