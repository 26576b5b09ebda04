package main

import (
	"errors"
	"slices"
	"strings"
	"time"

	"github.com/spf13/pflag"

	"github.com/ringlimit/ringlimit/front/envoyfront"
	"github.com/ringlimit/ringlimit/front/httpfront"
	"github.com/ringlimit/ringlimit/membership/gossip"
	"github.com/ringlimit/ringlimit/rules"
)

// settings are the settings of one node. Each field except identity is a flag (--data-dir), an
// environment variable (RINGLIMIT_DATA_DIR) and a line of the settings file (data_dir). For
// their meaning see bind.
type settings struct {
	name, dataDir                   string
	http, grpc, peer, gossip, admin string
	spoe                            string // empty: there is no agent
	advertise                       string
	join                            []string
	expect                          int
	cluster                         string
	rules                           string
	secretFiles                     []string
	adminTokenFile, tokenFile       string
	tlsCert, tlsKey                 string
	clientCA, clientCerts, peerTLS  string
	peerCert, peerKey               string
	peerCA, peerName                string
	region, regionListen            string
	regionCert, regionKey, regionCA string
	adminNames                      []string
	memory                          size
	deadline, envoyDeadline         time.Duration
	shutdownDelay, drainTimeout     time.Duration
	owner, leases                   bool
	fallbackCapacity                int64
	ignorePathCase, trustedNetwork  bool
	names, logRefusals              string

	identity httpfront.IdentityConfig // settings file only

	// Only the command ratelimit sets these.
	folder        *folderOptions // see ruleSource
	needsNoSecret bool           // although other machines reach the ports
}

func defaultSettings() *settings {
	return &settings{
		http:         "127.0.0.1:7700",
		grpc:         "127.0.0.1:7701",
		peer:         "127.0.0.1:7702",
		gossip:       "127.0.0.1:7703",
		admin:        "127.0.0.1:7704",
		regionListen: "127.0.0.1:7705",
		cluster:      "ringlimit",
		clientCerts:  "ask",
		peerTLS:      "auto",
		logRefusals:  "rules",
		names:        rules.PlainNames.String(),

		memory:   1 << 30,
		deadline: 50 * time.Millisecond,
		owner:    true,

		envoyDeadline: envoyfront.DefaultDeadline,

		// Three failed probes at intervals of two seconds, and a moment to react to them.
		// `docker stop` kills the process after ten seconds.
		shutdownDelay: 7 * time.Second,
		drainTimeout:  15 * time.Second,
	}
}

const ignorePathCaseUsage = "limit /V1/Charges as /v1/charges, for applications that serve both alike; the same on every node"

// bind defines a flag for each setting. The environment and the settings file set the same
// flags, so that all values are parsed alike.
func (s *settings) bind(fs *pflag.FlagSet) {
	fs.StringVar(&s.name, "name", s.name, "this node's id, unique in the cluster and the same after a restart (default: the id kept in --data-dir; without one HOSTNAME-GOSSIPPORT)")
	fs.StringVar(&s.dataDir, "data-dir", s.dataDir, "folder of this node alone for what has to outlive a stop of all nodes: counters, rules, the list of members, and the node's id if --name is absent")
	fs.StringVar(&s.http, "http", s.http, "listen address of the HTTP API")
	fs.StringVar(&s.grpc, "grpc", s.grpc, "listen address of the gRPC API and grpc.health.v1")
	fs.StringVar(&s.spoe, "spoe", s.spoe, "listen address of the agent for HAProxy's filter spoe, such as 127.0.0.1:7706 (default: none)")
	fs.StringVar(&s.peer, "peer", s.peer, "listen address for other nodes' checks")
	fs.StringVar(&s.gossip, "gossip", s.gossip, "listen address of the gossip, TCP and UDP")
	fs.StringVar(&s.admin, "admin", s.admin, "listen address of the admin API and /metrics; off loopback it needs --admin-token-file")
	fs.StringVar(&s.advertise, "advertise", s.advertise, "host that others reach this node by (default: the host of --peer and --gossip)")
	fs.StringSliceVar(&s.join, "join", s.join, "gossip address of a member, host:port; repeat it for more")
	fs.IntVar(&s.expect, "expect", s.expect, "how many nodes that own counters a new cluster has at least; until they have found each other, each gives its share of every limit (0: 1 without --join, else 2)")
	fs.StringVar(&s.cluster, "cluster", s.cluster, "the cluster's name; nodes with another one do not join, even with the same secret")
	fs.StringVar(&s.rules, "rules", s.rules, "rule file, ours or one of Envoy's rate limit service; without rules every request is allowed")
	fs.StringArrayVar(&s.secretFiles, "secret-file", s.secretFiles, "`file` with the cluster's secret, at least 16 bytes; repeat it, the latest first, or name a folder, while the secret changes; without one all addresses must be loopback")
	fs.StringVar(&s.adminTokenFile, "admin-token-file", s.adminTokenFile, "file with the tokens that changes of rules, and ringlimit begin, need, one a line, of at least 16 characters; without it or --admin-names, --admin must be loopback")
	fs.StringSliceVar(&s.adminNames, "admin-names", s.adminNames, "DNS name in a client certificate that is as good as an admin token; repeat it for more")
	fs.StringVar(&s.peerTLS, "peer-tls", s.peerTLS, "require: refuse nodes that speak plain text, as those of 0.1.0 do; auto: take it from them (nodes with a secret speak TLS to each other); certificates: refuse nodes without one of --peer-ca")
	fs.StringVar(&s.peerCA, "peer-ca", s.peerCA, "PEM file with the authorities whose certificates other nodes may show")
	fs.StringVar(&s.peerName, "peer-name", s.peerName, "DNS name that the certificates of all nodes have")
	fs.StringVar(&s.peerCert, "peer-cert", s.peerCert, "PEM file with the certificate that this node shows to other nodes (default: one that comes from the secret)")
	fs.StringVar(&s.peerKey, "peer-key", s.peerKey, "PEM file with the private key of --peer-cert")
	fs.StringVar(&s.region, "region", s.region, "which of the regions in the rules this cluster is; the same on every node")
	fs.StringVar(&s.regionListen, "region-listen", s.regionListen, "listen address for other regions, if there is a --region")
	fs.StringVar(&s.regionCert, "region-cert", s.regionCert, "PEM file with the certificate that this node shows to other regions; it has the name of --region as a DNS name")
	fs.StringVar(&s.regionKey, "region-key", s.regionKey, "PEM file with the private key of --region-cert")
	fs.StringVar(&s.regionCA, "region-ca", s.regionCA, "PEM file with the authorities whose certificates other regions may show")
	fs.StringVar(&s.tokenFile, "token-file", s.tokenFile, "file with the tokens of those who may use the HTTP and gRPC API, one a line, each with what it may do, if not all: check, refund, read; without one everybody may who reaches them")
	fs.StringVar(&s.tlsCert, "tls-cert", s.tlsCert, "PEM file with the certificate that the HTTP, gRPC and admin API show; with it they take nothing but TLS")
	fs.StringVar(&s.tlsKey, "tls-key", s.tlsKey, "PEM file with the private key of --tls-cert")
	fs.StringVar(&s.clientCA, "client-ca", s.clientCA, "PEM file with the authorities whose certificates clients may show")
	fs.StringVar(&s.clientCerts, "client-certs", s.clientCerts, "ask: a client certificate is as good as a token; require: nobody may use the HTTP and gRPC API without one")
	fs.BoolVar(&s.trustedNetwork, "trusted-network", s.trustedNetwork, "only trusted callers can reach this node: do not warn about ports without tokens or TLS")
	fs.Var(&s.memory, "memory", "bound on the memory of counters, such as 512MiB")
	fs.DurationVar(&s.deadline, "deadline", s.deadline, "how long a check may take that has to leave this node, or to wait here")
	fs.DurationVar(&s.envoyDeadline, "envoy-deadline", s.envoyDeadline, "the same for Envoy's rate limit calls, if it is shorter; keep it below the timeout of Envoy's filter")
	fs.DurationVar(&s.shutdownDelay, "shutdown-delay", s.shutdownDelay, "how long the node goes on answering after SIGTERM, while load balancers see that it is not ready")
	fs.DurationVar(&s.drainTimeout, "drain-timeout", s.drainTimeout, "how long a stop may take to hand all counters over to other nodes, or to write them to --data-dir")
	fs.BoolVar(&s.owner, "owner", s.owner, "false: a member that forwards checks and never owns counters")
	fs.BoolVar(&s.leases, "leases", s.leases, "borrow units of busy counters from their owners, and admit from these without a hop; up to 2 % of a limit may then be refused although it is unused")
	fs.Int64Var(&s.fallbackCapacity, "fallback-capacity", s.fallbackCapacity, "checks a second that the whole cluster may admit by on_failure: local (0: the default bound)")
	fs.BoolVar(&s.ignorePathCase, "ignore-path-case", s.ignorePathCase, ignorePathCaseUsage)
	fs.StringVar(&s.names, "names", s.names, "how clients are counted whose keys are secrets, as those in headers: plain: by the key; hashed: by a hash of it, so that others do not see it; both: while a cluster goes over from one to the other")
	fs.StringVar(&s.logRefusals, "log-refusals", s.logRefusals, "rules: log a sample of refusals, at most three lines in five seconds; clients: with the clients' keys; off")
	acceptSpellings(fs)
}

// validate returns everything that is wrong with the settings. from has their origins, for errors.
func (s *settings) validate(from origins) error {
	var problems []error
	wrong := func(setting, problem string, args ...any) {
		problems = append(problems, from.errorf(setting, problem, args...))
	}
	local := len(s.secretFiles) == 0 && !s.needsNoSecret
	for _, a := range s.addresses() {
		if err := a.check(); err != nil {
			wrong(a.setting, "%v", err)
		} else if a.setting != "admin" && local && !loopback(a.address) {
			wrong(a.setting, "%q can be reached from other machines, which needs a secret (--secret-file); without one listen on 127.0.0.1, [::1] or localhost", a.address)
		}
	}
	if err := (address{"advertise", s.advertise}).checkHost(); err != nil {
		wrong("advertise", "%v", err)
	} else if local && s.advertise != "" && !loopbackHost(s.advertise) {
		wrong("advertise", "%q can be reached from other machines, which needs a secret (--secret-file)", s.advertise)
	}
	if s.adminTokenFile == "" && len(s.adminNames) == 0 && !loopback(s.admin) {
		wrong("admin", "%q can be reached from other machines, which could then change the rules; give a token (--admin-token-file), or listen on 127.0.0.1, [::1] or localhost", s.admin)
	}
	s.validateTrust(wrong)
	s.validatePeers(wrong)
	s.validateRegion(wrong)
	if _, err := gossip.ReadJoin(s.join); err != nil {
		wrong("join", "%v", err)
	}
	if s.logRefusals = strings.ToLower(strings.TrimSpace(s.logRefusals)); !slices.Contains([]string{"off", "rules", "clients"}, s.logRefusals) {
		wrong("log-refusals", "is %.20q; want off, rules or clients", s.logRefusals)
	}
	if s.expect < 0 {
		wrong("expect", "must not be negative; give the number of nodes that the cluster has, such as 3")
	}
	if s.memory <= 0 {
		wrong("memory", "must be positive")
	}
	if s.deadline <= 0 {
		wrong("deadline", "must be positive")
	}
	if s.envoyDeadline <= 0 {
		wrong("envoy-deadline", "must be positive")
	}
	if s.shutdownDelay < 0 {
		wrong("shutdown-delay", "must not be negative")
	}
	if s.drainTimeout <= 0 {
		wrong("drain-timeout", "must be positive")
	}
	if s.fallbackCapacity < 0 {
		wrong("fallback-capacity", "must not be negative")
	}
	if _, err := httpfront.NewIdentity(s.identity); err != nil {
		problems = append(problems, from.identity(err))
	}
	return errors.Join(problems...)
}

// validateTrust looks at who is let in, and by what.
func (s *settings) validateTrust(wrong func(setting, problem string, args ...any)) {
	if (s.tlsCert == "") != (s.tlsKey == "") {
		wrong(given("tls-cert", s.tlsCert, "tls-key"), "--tls-cert and --tls-key go together: a certificate and its private key")
	}
	if s.clientCA != "" && s.tlsCert == "" {
		wrong("client-ca", "clients show certificates by TLS only; give --tls-cert and --tls-key, too")
	}
	s.clientCerts = strings.ToLower(strings.TrimSpace(s.clientCerts))
	if _, ok := certificateRights[s.clientCerts]; !ok {
		wrong("client-certs", "is %.20q; want ask or require", s.clientCerts)
	} else if s.clientCerts == "require" && s.clientCA == "" {
		wrong("client-certs", "needs the authorities of those certificates (--client-ca)")
	}
	if len(s.adminNames) > 0 && s.clientCA == "" {
		wrong("admin-names", "needs the authorities of those certificates (--client-ca)")
	}
	if names, err := rules.ParseNames(s.names); err != nil {
		wrong("names", "%v", err)
	} else if names != rules.PlainNames && len(s.secretFiles) == 0 {
		wrong("names", "%v needs a secret (--secret-file): without one everybody can compute the hashes", names)
	}
}

// validatePeers looks at how nodes prove themselves to each other.
func (s *settings) validatePeers(wrong func(setting, problem string, args ...any)) {
	s.peerTLS = strings.ToLower(strings.TrimSpace(s.peerTLS))
	switch {
	case !slices.Contains([]string{"auto", "require", "certificates"}, s.peerTLS):
		wrong("peer-tls", "is %.20q; want auto, require or certificates", s.peerTLS)
	case s.peerTLS == "certificates" && s.peerCert == "":
		wrong("peer-tls", "certificates needs one for this node, too (--peer-cert)")
	}
	if (s.peerCert == "") != (s.peerKey == "") {
		wrong(given("peer-cert", s.peerCert, "peer-key"), "--peer-cert and --peer-key go together: a certificate and its private key")
	}
	if (s.peerCA == "") != (s.peerName == "") {
		wrong(given("peer-ca", s.peerCA, "peer-name"), "--peer-ca and --peer-name go together: the authority of the nodes' certificates, and the DNS name in them")
	}
	if s.peerCert != "" && s.peerCA == "" {
		wrong("peer-cert", "needs the authority of the nodes' certificates (--peer-ca)")
	}
}

// validateRegion looks at how the node talks to other regions. Its port needs no secret: it has certificates.
func (s *settings) validateRegion(wrong func(setting, problem string, args ...any)) {
	s.region = strings.ToLower(strings.TrimSpace(s.region))
	for _, f := range []struct{ setting, file string }{{"region-cert", s.regionCert}, {"region-key", s.regionKey}, {"region-ca", s.regionCA}} {
		if (f.file == "") != (s.region == "") {
			wrong(given("region", s.region, f.setting), "--region and --%s go together: regions prove themselves to each other by certificates", f.setting)
		}
	}
	if err := rules.CheckRegionName(s.region); s.region != "" && err != nil {
		wrong("region", "%v", err)
	}
	if err := (address{"region-listen", s.regionListen}).check(); err != nil {
		wrong("region-listen", "%v", err)
	}
}

// given is the first setting if it has a value, else the second.
func given(first, value, second string) string {
	if value != "" {
		return first
	}
	return second
}

// warnings returns warnings about settings that are valid, but probably a mistake.
func (s *settings) warnings(from origins) (all []error) {
	if s.deadline >= time.Minute {
		all = append(all, from.errorf("deadline", "a check may take %v, and callers have long gone; milliseconds are written ms", s.deadline))
	}
	if s.expect == 1 && len(s.join) > 0 {
		all = append(all, from.errorf("expect", "is 1: should this node not find the others at its first start, it serves alone, with the whole of every limit"))
	}
	if s.tokenFile == "" && s.clientCA == "" && !s.trustedNetwork {
		for _, a := range s.checkAddresses() {
			if !loopback(a.address) {
				all = append(all, from.errorf(a.setting, "whoever reaches %s may spend anybody's budget and give it back; --token-file or --client-ca keeps strangers out, or a firewall", a.address))
			}
		}
	}
	for _, a := range append(s.checkAddresses(), address{"admin", s.admin}) {
		if s.tlsCert == "" && !loopback(a.address) && !s.trustedNetwork {
			all = append(all, from.errorf(a.setting, "%s speaks plain text, so that keys and tokens can be read on the network; --tls-cert encrypts it", a.address))
		}
	}
	if slices.Contains(strings.Split(s.dataDir, "/"), "~") {
		all = append(all, from.errorf("data-dir", "%s is a folder named ~, not a home directory: no shell has expanded it", s.dataDir))
	}
	return all
}
