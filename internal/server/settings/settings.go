// Package settings reads and validates the settings of a server. Each setting is a flag (--data-dir), an environment
// variable (RINGLIMIT_DATA_DIR) and a line of the settings file (data_dir). The caller passes the environment in.
package settings

import (
	"time"

	"github.com/spf13/pflag"

	"github.com/ringlimit/ringlimit/front/httpfront"
	"github.com/ringlimit/ringlimit/internal/node"
	"github.com/ringlimit/ringlimit/internal/rules"
)

// Node has the settings of the node itself. They apply wherever a node is configured by name: in the command and in
// the Caddy module. Each field is described by the help text of its flag, in [Settings.Bind].
type Node struct {
	Name, DataDir string
	Rules         string // the rule file

	Peer, Gossip, Advertise string
	Join                    []string
	Expect                  int
	Cluster, Zone           string
	Owner                   bool

	SecretFiles       []string
	PeerTLS           string
	PeerCert, PeerKey string
	PeerCA, PeerName  string

	Region, RegionListen            string
	RegionCert, RegionKey, RegionCA string

	Admin, AdminTokenFile string

	Memory                 Size
	Deadline, DrainTimeout time.Duration
	FallbackCapacity       int64
	SplitWait              time.Duration
	Leases, IgnorePathCase bool
	CallerLimits           bool
	Names, LogRefusals     string
	LogQuotas              string
}

// Settings are the settings of a server: those of its node, and those of the ports at which clients call it.
type Settings struct {
	Node

	HTTP, GRPC string
	SPOE       string // empty if there is no agent for HAProxy

	TLSCert, TLSKey       string
	ClientCA, ClientCerts string
	TokenFile             string
	AdminNames            []string
	AdminRequireToken     bool
	TrustedNetwork        bool

	EnvoyDeadline, ShutdownDelay time.Duration
	MaxRetryWait                 time.Duration // zero if no denial gets X-Should-Retry

	// Identity can be set only in the settings file.
	Identity httpfront.IdentityConfig
	// IdentityAttributes are pairs like org=header:X-Org-Id. If there are any, Validate replaces Identity.Attributes by them.
	IdentityAttributes []string
	// TrustedProxies, ClientIPHeader and ProxyCount, if they are set, replace the fields of Identity in the same way.
	TrustedProxies []string
	ClientIPHeader string
	ProxyCount     int

	// Secret and OldSecret come from the environment. They are ignored if there are SecretFiles.
	Secret, OldSecret string
	// SecretOptional allows ports that other machines can reach although there is no secret. Envoy mode sets it,
	// because Envoy's service needs no secret. The node itself still refuses such a peer port or gossip port.
	SecretOptional bool

	// DefaultDataDir is set by UseDefaultDataDir.
	DefaultDataDir node.DefaultDataDir

	// Servers and Namespace are set only by LoadEmbedded.
	Servers   Servers
	Namespace string

	// Origins maps the name of a setting's flag to where its value came from, such as "node.yaml:3:7: http" or
	// "RINGLIMIT_HTTP". Errors about the setting begin with that text.
	Origins map[string]string
	// Spell returns how errors write a setting that has no origin, given the name of its flag. If it is nil they write
	// the flag, such as "--data-dir".
	Spell func(setting string) string

	secretLike    []string          // the values of settings that may be a misplaced secret
	given         map[string]string // the names that the program has used for variables; see LoadProgram
	staysInMemory bool              // data-dir is "none"
	embedded      bool              // the node opens only its ports for other nodes
}

// Default returns the settings that apply when none are given.
func Default() *Settings {
	return &Settings{
		Node: Node{
			Peer:         "127.0.0.1:7702",
			Gossip:       "127.0.0.1:7703",
			Admin:        "127.0.0.1:7704",
			RegionListen: "127.0.0.1:7705",
			Cluster:      "ringlimit",
			Owner:        true,
			CallerLimits: true,
			PeerTLS:      "auto",
			Memory:       1 << 30,
			Deadline:     50 * time.Millisecond,
			SplitWait:    node.DefaultSplitWait,
			DrainTimeout: 15 * time.Second,
			Names:        rules.PlainNames.String(),
			LogRefusals:  "rules",
		},
		HTTP:        "127.0.0.1:7700",
		GRPC:        "127.0.0.1:7701",
		ClientCerts: "ask",

		// This is envoyfront.DefaultDeadline. Importing that package would link Envoy's API into Caddy.
		EnvoyDeadline: 12 * time.Millisecond,

		// Three failed probes at intervals of two seconds, and a moment to react to them.
		// `docker stop` kills the process after ten seconds.
		ShutdownDelay: 7 * time.Second,

		Origins: map[string]string{},
	}
}

// Bind defines a flag for each setting. The environment and the settings file set the same
// flags, so that all values are parsed alike.
func (s *Settings) Bind(fs *pflag.FlagSet) {
	fs.StringVar(&s.Name, "name", s.Name, "ID of this node; must be unique and stay the same across restarts (default: the ID stored in --data-dir, or else HOSTNAME-GOSSIPPORT)")
	fs.StringVar(&s.DataDir, "data-dir", s.DataDir, "directory for this node's counters, rules, member list and ID, or none; each node needs its own, unless --join is one DNS name (default: in ~/.local/state/ringlimit for a node that runs alone, otherwise none)")
	fs.StringVar(&s.HTTP, "http", s.HTTP, "listen address of the HTTP API")
	fs.StringVar(&s.GRPC, "grpc", s.GRPC, "listen address of the gRPC API and grpc.health.v1")
	fs.StringVar(&s.SPOE, "spoe", s.SPOE, "listen address of the HAProxy SPOE agent, such as 127.0.0.1:7706 (default: off)")
	fs.StringVar(&s.Peer, "peer", s.Peer, "listen address for checks forwarded by other nodes; with --join and a secret, the default host is the address that leads to those nodes")
	fs.StringVar(&s.Gossip, "gossip", s.Gossip, "listen address for gossip (TCP and UDP); the default host is chosen as for --peer")
	fs.StringVar(&s.Admin, "admin", s.Admin, "listen address of the admin API, dashboard and /metrics; a non-loopback address needs --admin-token-file")
	fs.StringVar(&s.Advertise, "advertise", s.Advertise, "host that other nodes use to reach this node (default: the host in --peer and --gossip)")
	fs.StringSliceVar(&s.Join, "join", s.Join, "gossip address of a cluster member, as host:port (repeatable), or a DNS name for all members")
	fs.IntVar(&s.Expect, "expect", s.Expect, "minimum number of counter-owning nodes in a new cluster; until they meet, each node allows only its share of each limit (default: 1 without --join, and in an elastic cluster; otherwise the nodes that --join lists, and at least 2)")
	fs.StringVar(&s.Cluster, "cluster", s.Cluster, "name of the cluster; nodes with a different cluster name cannot join, even with the same secret")
	fs.StringVar(&s.Zone, "zone", s.Zone, "availability zone, rack or host of this node; replicas of its counters are kept in other zones (default: a zone of its own)")
	fs.StringVar(&s.Rules, "rules", s.Rules, "rule file, in ringlimit's or Envoy's format; without rules, every request is allowed")
	fs.StringArrayVar(&s.SecretFiles, "secret-file", s.SecretFiles, "`file` with the cluster secret (at least 16 bytes), required for non-loopback addresses unless RINGLIMIT_SECRET is set; to rotate the secret, repeat the flag with the newest file first, or name a directory")
	fs.StringVar(&s.AdminTokenFile, "admin-token-file", s.AdminTokenFile, "file with admin tokens, one per line, each at least 16 characters; a non-loopback --admin needs this flag or --admin-names")
	fs.BoolVar(&s.AdminRequireToken, "admin-require-token", s.AdminRequireToken, "require an admin token from local callers too, except for /metrics; set this if a proxy on this host forwards requests to --admin")
	fs.StringSliceVar(&s.AdminNames, "admin-names", s.AdminNames, "DNS name in a client certificate that grants admin access (repeatable)")
	fs.StringVar(&s.PeerTLS, "peer-tls", s.PeerTLS, "TLS between nodes: auto and require derive the keys from the secret, and certificates also requires a certificate from --peer-ca")
	fs.StringVar(&s.PeerCA, "peer-ca", s.PeerCA, "PEM file with the CAs that sign the nodes' certificates")
	fs.StringVar(&s.PeerName, "peer-name", s.PeerName, "DNS name that every node's certificate must contain")
	fs.StringVar(&s.PeerCert, "peer-cert", s.PeerCert, "PEM file with the certificate to present to other nodes (default: derived from the secret)")
	fs.StringVar(&s.PeerKey, "peer-key", s.PeerKey, "PEM file with the private key for --peer-cert")
	fs.StringVar(&s.Region, "region", s.Region, "name of this cluster's region in the rules; must be the same on every node")
	fs.StringVar(&s.RegionListen, "region-listen", s.RegionListen, "listen address for other regions; used only with --region")
	fs.StringVar(&s.RegionCert, "region-cert", s.RegionCert, "PEM file with the certificate to present to other regions; must contain the --region value as a DNS name")
	fs.StringVar(&s.RegionKey, "region-key", s.RegionKey, "PEM file with the private key for --region-cert")
	fs.StringVar(&s.RegionCA, "region-ca", s.RegionCA, "PEM file with the CAs that sign other regions' certificates")
	fs.StringVar(&s.TokenFile, "token-file", s.TokenFile, "file with tokens for the HTTP and gRPC APIs, one per line, each with optional permissions: check, refund, read (default: no token required)")
	fs.StringVar(&s.TLSCert, "tls-cert", s.TLSCert, "PEM file with the server certificate; if set, the HTTP, gRPC, SPOE and admin ports accept only TLS")
	fs.StringVar(&s.TLSKey, "tls-key", s.TLSKey, "PEM file with the private key for --tls-cert")
	fs.StringVar(&s.ClientCA, "client-ca", s.ClientCA, "PEM file with the CAs that sign client certificates")
	fs.StringVar(&s.ClientCerts, "client-certs", s.ClientCerts, "client certificates on the HTTP and gRPC APIs: ask accepts a certificate instead of a token, and require rejects callers without a certificate")
	fs.BoolVar(&s.TrustedNetwork, "trusted-network", s.TrustedNetwork, "do not warn about ports without tokens or TLS, because only trusted callers can reach this node")
	fs.Var(&s.Memory, "memory", "memory limit for counters, replicas and holds, such as 512MiB")
	fs.DurationVar(&s.Deadline, "deadline", s.Deadline, "timeout for a check that is forwarded or has to wait")
	fs.DurationVar(&s.EnvoyDeadline, "envoy-deadline", s.EnvoyDeadline, "timeout for Envoy's calls, if shorter than --deadline; keep it below the timeout of Envoy's filter")
	fs.DurationVar(&s.MaxRetryWait, "max-retry-wait", s.MaxRetryWait, "add the header X-Should-Retry: false to a denial whose wait is longer than this, or that can never succeed; 0 turns it off")
	fs.DurationVar(&s.ShutdownDelay, "shutdown-delay", s.ShutdownDelay, "how long to keep answering after SIGTERM, so that load balancers can notice that the node is not ready")
	fs.DurationVar(&s.DrainTimeout, "drain-timeout", s.DrainTimeout, "timeout for handing off counters or writing them to --data-dir at shutdown")
	fs.DurationVar(&s.SplitWait, "split-wait", s.SplitWait, "how long to wait before taking over from two or more silent members, which may be across a network partition; at most 5m, and 0 turns it off, which is the default in an elastic cluster")
	fs.BoolVar(&s.Owner, "owner", s.Owner, "own counters; with --owner=false, the node only forwards checks")
	fs.BoolVar(&s.Leases, "leases", s.Leases, "borrow quota from the owners of busy counters to decide checks locally; up to 2% of a limit may then go unused")
	fs.BoolVar(&s.CallerLimits, "caller-limits", s.CallerLimits, "accept checks that bring their own limit; with --caller-limits=false, only the rules set limits")
	fs.Int64Var(&s.FallbackCapacity, "fallback-capacity", s.FallbackCapacity, "checks per second that the whole cluster may allow under on_failure: local (0 selects the default)")
	fs.BoolVar(&s.IgnorePathCase, "ignore-path-case", s.IgnorePathCase, "match paths case-insensitively, so that /V1/Charges counts as /v1/charges; must be the same on every node")
	fs.StringSliceVar(&s.IdentityAttributes, "identity-attributes", s.IdentityAttributes, "where gateway requests have an attribute, such as org=header:X-Org-Id; replaces identity.attributes (repeatable)")
	fs.StringSliceVar(&s.TrustedProxies, "trusted-proxies", s.TrustedProxies, "IP address or CIDR range of a proxy that may report its client's address, private for all private networks, or none; by default, private networks are trusted but earn no exemption; replaces identity.trusted_proxies (repeatable)")
	fs.StringVar(&s.ClientIPHeader, "client-ip-header", s.ClientIPHeader, "header in which trusted proxies send the client's IP address, such as CF-Connecting-IP; replaces identity.client_ip_header")
	fs.IntVar(&s.ProxyCount, "proxy-count", s.ProxyCount, "number of entries that your proxies append to X-Forwarded-For; replaces identity.proxy_count")
	fs.StringVar(&s.Names, "names", s.Names, "how to store secret client keys, such as API keys from headers: plain, hashed, or both (while switching between the two)")
	fs.StringVar(&s.LogRefusals, "log-refusals", s.LogRefusals, "log up to three sampled denials every five seconds: rules (without client keys), clients (with client keys), or off")
	fs.StringVar(&s.LogQuotas, "log-quotas", s.LogQuotas, "log when a client passes this share of a quota, such as 80%, and when it uses the quota up (default: off)")
	AcceptSpellings(fs)
}
