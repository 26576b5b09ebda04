// Package validate has the checks of a node's settings that the root package, the command and the Caddy module share:
// ranges, join, names, zone, region and ports that other machines can reach.
package validate

import (
	"errors"
	"fmt"
	"slices"
	"strings"
	"time"

	"github.com/ringlimit/ringlimit/internal/rules"
	"github.com/ringlimit/ringlimit/internal/rules/schema"
	"github.com/ringlimit/ringlimit/internal/transport/address"
	"github.com/ringlimit/ringlimit/membership/gossip"
)

// Checker checks settings. Its errors do not name the setting that they are about, because each caller spells that name
// in its own way.
type Checker struct {
	// Spell returns how the caller writes a setting, given the name of its flag: "secret-file" may become
	// "--secret-file" or "secret_file". Errors use it for advice about other settings. If it is nil, they name none.
	Spell func(setting string) string
	// ZeroIsDefault accepts 0 for every number, as in a Go struct.
	ZeroIsDefault bool
}

// Memory checks the bytes that counters may take.
func (c Checker) Memory(bytes int64) error { return c.positive(bytes) }

// Timeout checks a deadline or a timeout.
func (c Checker) Timeout(d time.Duration) error { return c.positive(int64(d)) }

// Delay checks a time to wait, which may be 0.
func (c Checker) Delay(d time.Duration) error { return c.notNegative(int64(d)) }

// SplitWait checks how long nodes wait for silent members.
func (c Checker) SplitWait(d time.Duration) error {
	const longest = 5 * time.Minute
	if d > longest {
		return fmt.Errorf("is %v; must be at most %.0fm", d, longest.Minutes())
	}
	return c.Delay(d)
}

// FallbackCapacity checks the number of checks a second that on_failure may admit.
func (c Checker) FallbackCapacity(n int64) error { return c.notNegative(n) }

// Expect checks the expected number of nodes. 0 is always the default.
func (c Checker) Expect(nodes int) error {
	switch {
	case nodes >= 0:
		return nil
	case c.ZeroIsDefault:
		return belowMinimum(int64(nodes), 1)
	}
	return errors.New("must not be negative; give the number of nodes that the cluster has, such as 3")
}

func (c Checker) positive(n int64) error {
	switch {
	case n > 0, n == 0 && c.ZeroIsDefault:
		return nil
	case c.ZeroIsDefault:
		return belowMinimum(n, 1)
	}
	return errors.New("must be positive")
}

func (c Checker) notNegative(n int64) error {
	switch {
	case n >= 0:
		return nil
	case c.ZeroIsDefault:
		return belowMinimum(n, 0)
	}
	return errors.New("must not be negative")
}

func belowMinimum(n, minimum int64) error {
	return fmt.Errorf("is %d; must be at least %d", n, minimum)
}

// Join checks the addresses to join, and returns them without empty entries.
func (c Checker) Join(addresses []string) ([]string, error) { return gossip.ReadJoin(addresses) }

// Names checks how clients are named.
func (c Checker) Names(names rules.Names, hasSecret bool) error {
	if names > rules.HashedNames {
		return fmt.Errorf("is %d; want one of the constants in package rules", uint8(names))
	}
	if names != rules.PlainNames && !hasSecret {
		return fmt.Errorf("%v needs a secret%s: without a secret, anyone can compute the hashes", names, c.see("secret-file"))
	}
	return nil
}

// Region checks the name of a cluster's region. listed are the regions in the rules, or nil if those are not known yet.
func (c Checker) Region(name string, listed []string) error {
	if len(listed) > 0 && !slices.Contains(listed, name) {
		return fmt.Errorf("%.64q is not one of the regions in the rules: %s", name, strings.Join(listed, ", "))
	}
	return schema.CheckRegionName(name)
}

// PortWithoutSecret checks a listen address of a node that has no secret.
func (c Checker) PortWithoutSecret(hostPort string) error {
	if address.Loopback(hostPort) {
		return nil
	}
	return fmt.Errorf("%w; without a secret, listen on 127.0.0.1, [::1] or localhost", c.needsSecret(hostPort))
}

// HostWithoutSecret checks the advertised host, if any, of a node that has no secret.
func (c Checker) HostWithoutSecret(host string) error {
	if host == "" || address.LoopbackHost(host) {
		return nil
	}
	return c.needsSecret(host)
}

func (c Checker) needsSecret(address string) error {
	return fmt.Errorf("%q is reachable from other machines, so the node needs a secret%s", address, c.see("secret-file"))
}

// AdminWithoutToken checks the address of an admin API that does not authenticate its callers.
func (c Checker) AdminWithoutToken(hostPort string) error {
	if address.Loopback(hostPort) {
		return nil
	}
	return fmt.Errorf("%q is reachable from other machines, which could change the rules; set a token%s, or listen on 127.0.0.1, [::1] or localhost",
		hostPort, c.see("admin-token-file"))
}

// see returns a reference to another setting, such as " (--secret-file)".
func (c Checker) see(setting string) string {
	if c.Spell == nil {
		return ""
	}
	return " (" + c.Spell(setting) + ")"
}
