package node

import (
	"cmp"
	"errors"
	"fmt"
	"net"
	"net/netip"
	"slices"
	"strings"
	"time"
	"unicode/utf8"

	"github.com/ringlimit/ringlimit/forward"
	"github.com/ringlimit/ringlimit/internal/node/validate"
	"github.com/ringlimit/ringlimit/internal/transport/trust"
	"github.com/ringlimit/ringlimit/membership/gossip"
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

// isErrorOf reports whether err is a ConfigError about one of the fields.
func isErrorOf(err error, fields ...string) bool {
	failure, ok := errors.AsType[*ConfigError](err)
	return ok && slices.Contains(fields, failure.Field)
}

// Validate checks the fields as [Start] does, without opening any port or file.
func (c Config) Validate() error {
	_, err := c.valid()
	return err
}

// valid returns the Config in the form that the node uses, with all its secrets in Secrets. The error names
// all fields that are wrong.
func (c Config) valid() (Config, error) {
	check := validate.Checker{ZeroIsDefault: true}
	var joinErr, zoneErr error
	c.Join, joinErr = check.Join(c.Join)
	c.Zone, zoneErr = check.Zone(c.Zone)
	err := errors.Join(
		validName(c.Name),
		wrongIf("memory", check.Memory(c.Memory)),
		wrongIf("deadline", check.Timeout(c.Deadline)),
		wrongIf("join timeout", check.Timeout(c.JoinTimeout)),
		wrongIf("expect", check.Expect(c.Expect)),
		validQuotaShare(c.LogQuotas),
		wrongIf("fallback-capacity", check.FallbackCapacity(c.FallbackCapacity)),
		validSplitWait(check, c.SplitWait),
		validCluster(c.Cluster),
		wrongIf("zone", zoneErr),
		c.validAdvertise(),
		c.validAddress("peer", c.Peer),
		c.validAddress("gossip", c.Gossip),
		c.validExposure(check),
		wrongIf("join", joinErr),
		c.validNoPorts(),
		c.validSecrets(),
		c.validPeerTLS(),
		wrongIf("names", check.Names(c.Names, len(c.secrets()) > 0)),
		c.validRegion(check),
	)
	c.Secret, c.Secrets = nil, c.secrets()
	return c, err
}

func (c *Config) validNoPorts() error {
	needsPorts := len(c.Join) > 0 || c.Expect > 1 || c.Forwarder || c.Region != nil
	if c.NoPorts && needsPorts {
		return wrong("no ports", "is set, but Join, Expect, Forwarder or Region needs other nodes")
	}
	return nil
}

func validSplitWait(check validate.Checker, wait time.Duration) error {
	switch {
	case wait == NoSplitWait:
		return nil
	case wait < 0:
		return wrongIf("split-wait", fmt.Errorf("is %v; to turn the wait off, use NoSplitWait", wait))
	}
	return wrongIf("split-wait", check.SplitWait(wait))
}

func validName(name string) error {
	if name == "" || len(name) > longestName {
		return wrong("name", "must be 1 to %d bytes long, but is %d; choose a name that is unique in the cluster and stays the same after a restart, such as %q", longestName, len(name), "gateway-1")
	}
	strange := func(c rune) bool { return c <= ' ' || c > '~' || c == '/' }
	if i := strings.IndexFunc(name, strange); i >= 0 {
		c, _ := utf8.DecodeRuneInString(name[i:])
		parts := strings.FieldsFunc(name, strange)
		return wrong("name", "%q contains %q; use printable ASCII without spaces or slashes, such as %q", name, c, cmp.Or(strings.Join(parts, "-"), "gateway-1"))
	}
	return nil
}

const maxCluster = 255

func validCluster(name string) error {
	if len(name) > maxCluster {
		return wrong("cluster", "has %d bytes; at most %d are allowed", len(name), maxCluster)
	}
	return nil
}

func validQuotaShare(percent int) error {
	if percent < 0 || percent > 100 {
		return wrong("log-quotas", "is %d; it must be a percentage from 1 to 100, or 0 for off", percent)
	}
	return nil
}

// leastMemory has room for some hundred counters in each of the parts that memory is
// divided into, and leastTime is less than any other machine takes to answer. Somebody
// who asks for less has probably left out a unit.
const (
	leastMemory = 64 << 10
	leastTime   = 10 * time.Microsecond
)

// warnings returns the values that are valid but probably mistakes. They are not errors, because
// nodes that have been running with them must still start.
func (c *Config) warnings() error {
	return errors.Join(
		warnIf(c.Memory != 0 && c.Memory < leastMemory, "memory", "%d bytes is too little to store counters, so on_failure decides every check; if you meant mebibytes, use %[1]d<<20 bytes, or %[1]dMiB", c.Memory),
		warnIf(c.Deadline != 0 && c.Deadline < leastTime, "deadline", "%v is too short for another node to answer; the default is %v", c.Deadline, forward.DefaultDeadline),
		warnIf(c.JoinTimeout != 0 && c.JoinTimeout < leastTime, "join timeout", "%v is too short for another node to answer; the default is %v", c.JoinTimeout, DefaultJoinTimeout),
		warnIf(c.SplitWait > 0 && c.SplitWait < leastTime, "split-wait", "%v is too short to outlast a network partition; the default is %v", c.SplitWait, DefaultSplitWait),
	)
}

func warnIf(suspect bool, field, format string, args ...any) error {
	if !suspect {
		return nil
	}
	return wrong(field, format, args...)
}

// minSecret is the least length of a cluster secret in bytes. Gossip is
// encrypted with a key derived from it, so a guessable one opens the cluster.
const minSecret = 16

func (c *Config) validPeerTLS() error {
	switch own := c.PeerCertificates; {
	case own != nil && len(c.secrets()) == 0:
		return wrong("peer-tls", "needs a secret, from which nodes derive the credentials that they present to each other")
	case own != nil && own.Name == "":
		return wrong("peer-name", "is missing; without it, any certificate signed by the CA would be accepted")
	case own != nil && own.Current == nil:
		return wrong("peer-ca", "is missing: PeerCertificates.Current is nil")
	}
	return nil
}

// validRegion refuses an owner that would take the whole of each global limit, or none of it.
func (c *Config) validRegion(check validate.Checker) error {
	var listed []string
	if c.Rules != nil {
		for _, r := range c.Rules.Regions() {
			listed = append(listed, r.Name)
		}
	}
	r := c.Region
	if r == nil {
		if len(listed) > 0 && !c.Forwarder {
			return wrong("region", "is missing, and the rules list regions; set it to the region of this cluster, one of: %s", strings.Join(listed, ", "))
		}
		return nil
	}
	if err := check.Region(r.Name, listed); err != nil {
		return &ConfigError{"region", err}
	}
	if r.Certificates == nil {
		return wrong("region-cert", "is missing: Region.Certificates is nil")
	}
	if own, _ := r.Certificates(); own == nil {
		return wrong("region-cert", "is missing: Region.Certificates returns no certificate")
	}
	return nil
}

// secrets are those of the cluster, the latest first.
func (c *Config) secrets() [][]byte {
	if len(c.Secret) > 0 {
		return [][]byte{c.Secret}
	}
	return c.Secrets
}

func (c *Config) validSecrets() error {
	if len(c.Secret) > 0 && len(c.Secrets) > 0 {
		return wrong("secret", "is set twice, in Secret and in Secrets; set only one of them")
	}
	return validSecrets(c.secrets())
}

func validSecrets(secrets [][]byte) error {
	if len(secrets) > trust.Most {
		return wrong("secret", "%d secrets are set; at most %d are accepted at once", len(secrets), trust.Most)
	}
	for _, secret := range secrets {
		if len(secret) < minSecret {
			return wrong("secret", "is %d bytes long; at least %d are needed", len(secret), minSecret)
		}
	}
	return nil
}

// validAddress refuses a listen address that others could not be told.
func (c Config) validAddress(field, address string) error {
	if address == "" {
		return nil // the default
	}
	host, _, err := net.SplitHostPort(address)
	if err != nil {
		return wrong(field, "%q is not host:port: %w", address, err)
	}
	ip, err := netip.ParseAddr(host)
	switch {
	case c.Advertise == "" && len(c.Join) == 0 && isWildcard(address):
		return wrong(field, "%q listens on every address; set advertise to the address at which other nodes reach this node", address)
	case err == nil:
		return wrongIf(field, gossip.Reachable(ip))
	}
	return nil
}

// validAdvertise refuses what would become part of no address.
func (c Config) validAdvertise() error {
	if c.Advertise == "" {
		return nil
	}
	ip, err := netip.ParseAddr(c.Advertise)
	switch {
	case ip.IsUnspecified():
		return wrong("advertise", "%q is not reachable from other machines; use the address at which they reach this node", c.Advertise)
	case err == nil:
		return wrongIf("advertise", gossip.Reachable(ip))
	case strings.ContainsAny(c.Advertise, ":/[], \t\n"):
		return wrong("advertise", "%q is not a host; expected an IP address or host name without a port, like 10.0.0.1 (the ports come from peer and gossip)", c.Advertise)
	}
	return nil
}

func wrongIf(field string, err error) error {
	if err == nil {
		return nil
	}
	return &ConfigError{field, err}
}

func wrong(field, format string, args ...any) error {
	return &ConfigError{field, fmt.Errorf(format, args...)}
}
