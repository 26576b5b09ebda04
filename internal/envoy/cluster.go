package envoy

import (
	"context"
	"errors"
	"fmt"
	"log/slog"
	"net"
	"slices"
	"strings"

	"github.com/ringlimit/ringlimit/internal/envoy/replicas"
	"github.com/ringlimit/ringlimit/internal/server/nodeconfig"
	"github.com/ringlimit/ringlimit/internal/server/settings"
	"github.com/ringlimit/ringlimit/internal/transport/address"
	"github.com/ringlimit/ringlimit/internal/transport/ownaddress"
	"github.com/ringlimit/ringlimit/membership"
)

const (
	anyLocalPort = "127.0.0.1:0"
	// unset is a placeholder that passes validation, for an address that depends on other settings.
	unset = "localhost:00"
)

func ifUnset(address, preset string) string {
	if address == unset {
		return preset
	}
	return address
}

// configureCluster decides where a replica listens for the others, and how it finds them. If no others are
// configured, or if it has no secret, it listens only on loopback.
func (v *variables) configureCluster(m *mode, hostname string, environ []string) error {
	s := m.settings
	host, port, _ := net.SplitHostPort(s.GRPC)
	m.finder = &replicas.Finder{Port: port, TLS: s.TLSCert != ""}
	var workload string
	if len(s.Join) == 0 {
		workload, m.finder.Service = v.service(hostname, port, environ)
	}
	others := s.Join
	if m.finder.Service != "" {
		others = []string{m.finder.Service}
		if s.Cluster == settings.Default().Cluster { // a pod may get the address that one of another service had
			s.Cluster = workload
		}
	}
	peer, gossip := anyLocalPort, anyLocalPort
	if len(others) > 0 || s.HasSecret() || s.Advertise != "" {
		own, err := v.ownHost(s, host, others)
		if err != nil {
			return err
		}
		switch {
		case m.finder.Service == "":
		case canAuthenticate(s):
			s.Join = []string{serviceAlias}
		default:
			m.sole = replicas.NewSole(m.finder, own)
		}
		// Without a secret, a replica with others starts on loopback, where its health check can say what it lacks.
		if canAuthenticate(s) || address.LoopbackHost(own) || len(others) == 0 {
			peer, gossip = net.JoinHostPort(own, "7702"), net.JoinHostPort(own, "7703")
		}
	}
	s.Peer = ifUnset(s.Peer, peer)
	s.Gossip = ifUnset(s.Gossip, gossip)
	s.Admin = ifUnset(s.Admin, freeAdminAddress(host))
	if s.Name == "" && s.DataDir == "" {
		s.Name = nodeconfig.NameFromHost(hostname, "-"+strings.TrimPrefix(s.GRPC, "0.0.0.0:"))
	}
	return nil
}

// canAuthenticate reports whether a replica has a secret, or a private key that can stand in for it.
func canAuthenticate(s *settings.Settings) bool { return s.HasSecret() || s.TLSKey != "" }

// service returns a name that all replicas share, and the address of the load balancer for their gRPC ports. Both
// are empty if there is no such service.
func (v *variables) service(hostname, port string, environ []string) (workload, address string) {
	name := v.text("RINGLIMIT_SERVICE", "")
	workload = name
	if name == "" && v.text("KUBERNETES_SERVICE_HOST", "") != "" {
		name, workload = replicas.Service(hostname, port, environ), replicas.Workload(hostname)
	}
	if name == "" || strings.EqualFold(name, "none") {
		return "", ""
	}
	if host, _, err := net.SplitHostPort(name); err == nil {
		return host, name
	}
	prefix := replicas.VariablePrefix(name)
	return workload, net.JoinHostPort(v.text(prefix+"HOST", name), v.text(prefix+"PORT_GRPC", port))
}

// ownHost returns the host at which a replica listens for the others.
func (v *variables) ownHost(s *settings.Settings, grpcHost string, others []string) (string, error) {
	switch ip := net.ParseIP(grpcHost); {
	case s.Advertise != "" && canAuthenticate(s):
		return "", nil // everywhere
	case s.Advertise != "":
		return s.Advertise, nil
	case s.Gossip != unset:
		host, _, err := net.SplitHostPort(s.Gossip)
		return host, err
	case v.text("POD_IP", "") != "":
		return v.text("POD_IP", ""), nil
	case ip != nil && !ip.IsUnspecified() && v.text("GRPC_UDS", "") == "":
		return grpcHost, nil
	}
	return v.ownAddress(ownaddress.ThisMachine(), others)
}

// ownAddress chooses the address at which the replicas in join can reach this machine. If several addresses fit, it
// warns and takes the first, because Envoy's service would start there.
func (v *variables) ownAddress(m ownaddress.Machine, join []string) (string, error) {
	var peers ownaddress.Peers
	if len(m.Addresses) > 1 {
		peers = ownaddress.Resolve(context.Background(), join, nil)
	}
	ip, err := m.Choose(peers)
	if ambiguous, ok := errors.AsType[*ownaddress.AmbiguousError](err); ok {
		guess := ambiguous.Candidates[0]
		v.warnings = append(v.warnings, fmt.Sprintf("%v; using %v; to choose another, set RINGLIMIT_ADVERTISE", err, guess))
		return guess.String(), nil
	}
	if err != nil {
		return "", fmt.Errorf("%w; set RINGLIMIT_ADVERTISE", err)
	}
	return ip.String(), nil
}

// freeAdminAddress returns the default admin address, or any free port if that address is in use. Envoy's service has
// no admin port, so a setup with two replicas on one machine does not assign one to each.
func freeAdminAddress(grpcHost string) string {
	usual := settings.Default().Admin
	if _, port, _ := net.SplitHostPort(usual); address.LoopbackHost(grpcHost) {
		usual = net.JoinHostPort(grpcHost, port)
	}
	l, err := net.Listen("tcp", usual)
	if err != nil {
		return anyLocalPort
	}
	l.Close()
	return usual
}

// serviceAlias is a join address that stands for all replicas behind the service.
const serviceAlias = "replicas.invalid"

// lookupThrough resolves serviceAlias.
func lookupThrough(finder *replicas.Finder) func(context.Context, string) ([]string, error) {
	return func(ctx context.Context, host string) ([]string, error) {
		if host != serviceAlias {
			return net.DefaultResolver.LookupHost(ctx, host)
		}
		hosts, err := finder.Find(ctx)
		if err != nil { // not wrapped: the gossip would keep only what the name server said
			return nil, fmt.Errorf("found no instance through the service %s (set RINGLIMIT_SERVICE to use another service): %s", finder.Service, err.Error())
		}
		return hosts, nil
	}
}

var errSameHost = errors.New("the gRPC port on this host belongs to this instance")

// probeReplica reports whether the replica at a host that cannot be joined serves.
func (m *mode) probeReplica(ctx context.Context, host string) (bool, error) {
	if !m.waitsForCluster {
		return false, nil
	}
	grpcHost, _, _ := net.SplitHostPort(m.settings.GRPC)
	gossipHost, _, _ := m.describe() // empty while the node starts
	if host == grpcHost || host == gossipHost {
		return false, errSameHost
	}
	return m.finder.Serves(ctx, host)
}

// warnIfOnlyCopy logs a warning if no other replica and no disk has the counters of this replica.
func (m *mode) warnIfOnlyCopy(consequence string) {
	n := m.server.Node()
	takesOver := func(m membership.Member) bool { return m.Owns() && string(m.ID) != n.Name() }
	// The default data directory of a pod ends with the pod.
	hasDisk := m.settings.DataDir != "" || m.settings.DefaultDataDir.Path != "" && m.finder.Service == ""
	if hasDisk || !m.settings.Owner || slices.ContainsFunc(n.Members(), takesOver) {
		return
	}
	m.log.Warn("no other instance is serving and there is no data directory, so "+consequence,
		"advice", "set RINGLIMIT_DATA_DIR to a persistent volume, or run at least two instances and replace them one at a time (strategy: RollingUpdate)")
}

// countsAlone reports whether the replica neither joins others nor can be joined.
func countsAlone(s *settings.Settings) bool { return s.Gossip == anyLocalPort && len(s.Join) == 0 }

// usesKeyAsSecret reports whether the private key of the gRPC port is also the cluster's secret.
func usesKeyAsSecret(s *settings.Settings) bool {
	return !countsAlone(s) && !s.HasSecret() && s.TLSKey != ""
}

// logClusterAdvice logs what the replica lacks to find other replicas and to authenticate them.
func (m *mode) logClusterAdvice(audit *slog.Logger) {
	s := m.settings
	switch {
	case m.sole != nil:
		m.log.Warn("this instance has no secret, so it is healthy only while no other instance serves; to run several, set RINGLIMIT_SECRET_FILE on all of them")
	case countsAlone(s):
		m.log.Warn("this instance is counting alone; if there are other instances, set RINGLIMIT_JOIN or RINGLIMIT_SERVICE on all of them")
	case usesKeyAsSecret(s):
		audit.Info("using the key in GRPC_SERVER_TLS_KEY as the cluster secret; if the instances have different keys, set RINGLIMIT_SECRET_FILE on all of them")
	}
}
