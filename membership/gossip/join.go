package gossip

import (
	"context"
	"errors"
	"fmt"
	"maps"
	"math/rand/v2"
	"net"
	"net/netip"
	"slices"
	"strconv"
	"strings"
	"time"

	"github.com/ringlimit/ringlimit/internal/timing"
	"github.com/ringlimit/ringlimit/membership"
	"github.com/ringlimit/ringlimit/membership/level"
)

// joinError has the error of each address that Join tried.
type joinError struct {
	Tried map[string]error
	Cause error // why Join stopped trying
}

func (e *joinError) Error() string {
	var b strings.Builder
	fmt.Fprintf(&b, "gossip: join: no member answered (%v)", e.Cause)
	for _, addr := range slices.Sorted(maps.Keys(e.Tried)) {
		fmt.Fprintf(&b, "; %s: %v", addr, e.Tried[addr])
	}
	b.WriteString(": expected the gossip addresses of members with the same cluster name and secret")
	return b.String()
}

func (e *joinError) Unwrap() error { return e.Cause }

// Join tries the addresses in Config.Join and Config.Remembered until another member answers or
// ctx ends. Whether it succeeds or not, the node then keeps trying those that are not members:
// less often, once each has been tried. Our own address does not count. Without addresses, Join
// does nothing.
//
// If the cluster has another ring placement, the error is ErrPlacement, at once. Any other
// error has the error of each address. See also Search.
func (g *Gossip) Join(ctx context.Context) error {
	if g.ctx.Err() != nil || g.left.Load() {
		return ErrClosed
	}
	if !g.joinCalled.Load() {
		untried := map[string]error{}
		for _, s := range g.joinAddresses {
			untried[s.text] = nil
		}
		g.search.aim(targets{unresolved: untried}, nil, time.Now())
		g.joinCalled.Store(true)
	}
	if len(g.joinAddresses) == 0 {
		return nil
	}
	defer timing.Signal(g.joined) // rejoin looks at once whether an address has not been tried yet
	g.joining.Add(1)
	defer g.joining.Add(-1)
	for {
		g.try(ctx)
		if !g.roster.alone() {
			return nil
		}
		if err := g.delegate.takeRefusal(); err != nil {
			return fmt.Errorf("gossip: join: %w", err)
		}
		select {
		case <-time.After(retryJoin):
		case <-g.lookups.late:
		case <-ctx.Done():
			return &joinError{g.Search().Errors, ctx.Err()}
		case <-g.ctx.Done():
			return &joinError{g.Search().Errors, ErrClosed}
		}
	}
}

// rejoin regularly dials join addresses and lost members that are not in the view. Nothing else
// heals a partition once memberlist has forgotten the other side.
func (g *Gossip) rejoin() {
	started := time.Now()
	for {
		select {
		case <-time.After(g.rejoinPause(time.Since(started))):
		case <-g.lookups.late:
		case <-g.joined:
			continue
		case <-g.ctx.Done():
			return
		}
		if g.left.Load() {
			return
		}
		g.try(g.ctx)
	}
}

// rejoinPause returns the time until the next round. A node that has just started looks more often, because
// its first look may have failed while its network was being set up. So does a node that waits to serve.
func (g *Gossip) rejoinPause(age time.Duration) time.Duration {
	usual := rejoinEvery + rand.N(rejoinEvery)
	switch {
	case !g.joinCalled.Load() || len(g.joinAddresses) == 0 || g.joining.Load() > 0:
		return usual
	case !g.Search().Complete:
		return retryJoin
	case g.roster.announcement().State == membership.Joining:
		return min(max(age/backoffDivisor, retryJoin), rejoinWaiting)
	}
	return min(max(age/backoffDivisor, retryJoin), usual)
}

// try dials a few addresses at once that are not members. It returns as soon as one answers,
// because that one knows all others, or when ctx ends. Close waits for the dials that are left.
func (g *Gossip) try(ctx context.Context) {
	var next targets
	if g.joinCalled.Load() {
		next = g.resolveJoin(ctx)
	}
	if ctx.Err() != nil {
		return
	}
	next.earlier = g.roster.remembered.keep(next.earlier, time.Now())
	switch {
	case len(next.unresolved) > 0: // a member that restarts now may be unable to find the cluster by itself
		next.earlier = append(next.earlier, g.roster.lostAddresses(time.Now())...)
		next.earlier = append(next.earlier, g.roster.leftAddresses(time.Now())...)
	case g.cfg.Elastic && slices.Contains(next.listed, g.addr):
		// A name that lists this node also lists the lost members that still exist.
	default:
		next.earlier = append(next.earlier, g.roster.lostAddresses(time.Now())...)
	}
	g.tryKeys(ctx, g.search.aim(next, g.roster.addresses(), time.Now()))
}

// dial tries to join at addresses, all at once. It returns those that have another secret, once each has
// failed; unless this was the last key to try, that is no result yet.
func (g *Gossip) dial(ctx context.Context, addrs []netip.AddrPort, last bool) (again []netip.AddrPort) {
	type result struct {
		addr netip.AddrPort
		err  error
	}
	results, pending := make(chan result, dialsAtOnce), 0
	for _, addr := range addrs {
		if g.spawn(func() {
			err := g.joinAt(addr)
			if last || !mayWantAnotherKey(err) {
				g.search.record(addr.String(), err, time.Now())
			}
			results <- result{addr, err}
		}) {
			pending++
		}
	}
	for range pending {
		select {
		case r := <-results:
			switch {
			case r.err == nil:
				return nil
			case mayWantAnotherKey(r.err):
				again = append(again, r.addr)
			}
		case <-ctx.Done():
			return nil
		}
	}
	return again
}

func mayWantAnotherKey(err error) bool {
	return errors.Is(err, ErrOtherSecret) || errors.Is(err, ErrKeptOutToo)
}

// joinAt exchanges member lists with one address. A silent address takes TCPTimeout, and memberlist accepts
// no context.
func (g *Gossip) joinAt(addr netip.AddrPort) error {
	if g.isOwnAddress(addr) {
		return ErrSelf
	}
	if err := g.inspect(addr); err != nil {
		return err
	}
	_, err := g.list.Join([]string{addr.String()})
	if err == nil && g.roster.alone() {
		return ErrSelf // it was our own, by an address that we did not know
	}
	return explainDial(err)
}

// inspect returns an error if this node must not join the cluster at an address, or if the address does not
// answer. The cluster does not learn of this node.
func (g *Gossip) inspect(addr netip.AddrPort) error {
	if g.cfg.MinLevel == 0 {
		return nil
	}
	members, err := g.gate.format.askForMembers(g.gate, addr, g.gate.timeout)
	switch {
	case errors.Is(err, errNoList):
		return nil // memberlist cannot join there either, and will say why
	case IsRefusal(err):
		return err
	case err != nil:
		return explainDial(err)
	case g.isReused(addr, members):
		return errReused
	}
	if err := g.checkService(addr, members); err != nil {
		return err
	}
	return g.checkLevels(addr, members)
}

// isReused reports whether the address of a former member now leads to a cluster that has nothing to do with ours.
// members are the nodes that are known there.
func (g *Gossip) isReused(addr netip.AddrPort, members []membership.Member) bool {
	former := g.roster.formerMember(addr)
	if former == "" || g.search.isListed(addr) {
		return false
	}
	return !slices.ContainsFunc(members, func(m membership.Member) bool { return m.Name() == former || g.roster.has(m) })
}

// checkLevels returns an error if the cluster at an address has an outdated member.
func (g *Gossip) checkLevels(addr netip.AddrPort, members []membership.Member) error {
	if !g.outdated.turnAway(time.Now(), members...) {
		return nil
	}
	for _, m := range members {
		if m.Gossip == addr.String() && level.Has(m.Level, g.cfg.MinLevel) {
			return errBesideOutdated
		}
	}
	return errOutdated
}

// defaultPort is the default port of gossip.
const defaultPort = 7703

// joinAddress is the address of one member to join.
type joinAddress struct {
	text string
	host string
	port uint16 // 0: the port that all nodes have; see sharedPort
}

// ReadJoin returns the addresses in the entries of Config.Join, one each. The error says which
// entry is wrong, and what would be right.
func ReadJoin(join []string) ([]string, error) {
	addresses, err := parseJoin(join)
	members := make([]string, len(addresses))
	for i, s := range addresses {
		members[i] = s.text
	}
	return members, err
}

// longestLabel is the length of the longest DNS name without a dot.
const longestLabel = 63

var errSecretAsName = errors.New("is not a host name; the value is not shown because it may be the secret")

// mayBeSecret reports whether an entry looks like a secret in hex or base64, and cannot be an address.
func mayBeSecret(text string) bool {
	return !strings.ContainsAny(text, ".:") && (len(text) > longestLabel || strings.ContainsAny(text, "+="))
}

// parseJoin parses the entries. Templates and variables may leave an entry empty, or with
// several addresses, separated by commas or spaces.
func parseJoin(join []string) ([]joinAddress, error) {
	var addresses []joinAddress
	for _, entry := range join {
		for _, text := range strings.FieldsFunc(entry, func(c rune) bool { return c == ',' || c <= ' ' }) {
			if mayBeSecret(text) {
				return nil, errSecretAsName
			}
			s, err := parseJoinAddress(text)
			if err != nil {
				return nil, fmt.Errorf("%q: %w", entry, err)
			}
			addresses = append(addresses, s)
		}
	}
	return addresses, nil
}

func parseJoinAddress(text string) (joinAddress, error) {
	if _, rest, ok := strings.Cut(text, "://"); ok {
		return joinAddress{}, fmt.Errorf("want a member's gossip address without a scheme, like %s", hostOnly(rest))
	}
	if strings.Contains(text, "/") {
		return joinAddress{}, fmt.Errorf("want host:port, without a path, like %s", hostOnly(text))
	}
	if ip, err := netip.ParseAddr(strings.Trim(text, "[]")); err == nil {
		if ip.Is6() && !strings.HasPrefix(text, "[") && strings.HasSuffix(text, ":"+strconv.Itoa(defaultPort)) {
			return joinAddress{}, fmt.Errorf("want an IPv6 address in brackets, like [%s]:%d", strings.TrimSuffix(text, ":"+strconv.Itoa(defaultPort)), defaultPort)
		}
		return joinAddress{text: text, host: ip.String()}, Reachable(ip)
	}
	if !strings.Contains(text, ":") {
		return joinAddress{text: text, host: text}, nil
	}
	host, port, err := net.SplitHostPort(text)
	if err != nil || host == "" {
		return joinAddress{}, fmt.Errorf("want host:port, like 10.0.0.1:%d or [fd00::1]:%d", defaultPort, defaultPort)
	}
	p, err := strconv.ParseUint(port, 10, 16)
	if err != nil || p == 0 {
		return joinAddress{}, fmt.Errorf("the port must be from 1 to 65535; use a member's gossip port, usually %d", defaultPort)
	}
	if ip, err := netip.ParseAddr(host); err == nil {
		return joinAddress{text, host, uint16(p)}, Reachable(ip)
	}
	return joinAddress{text, host, uint16(p)}, nil
}

// hostOnly returns the host of a URL with the default port of gossip. The port in the URL is
// probably that of HTTP.
func hostOnly(url string) string {
	authority, _, _ := strings.Cut(url, "/")
	host, _, err := net.SplitHostPort(authority)
	if err != nil {
		host = strings.Trim(authority, "[]")
	}
	return net.JoinHostPort(host, strconv.Itoa(defaultPort))
}

var errLinkLocal = errors.New("a link-local address needs a network interface, which gossip does not send to other members; " +
	"use another address of that interface, such as one in fd00::/8")

// Reachable refuses an address that is of no use to other members.
func Reachable(ip netip.Addr) error {
	if ip.Zone() != "" || ip.Is6() && ip.IsLinkLocalUnicast() {
		return fmt.Errorf("%s: %w", ip, errLinkLocal)
	}
	return nil
}
