package usage

import (
	"net/netip"
	"slices"
	"sort"
	"strings"

	"github.com/ringlimit/ringlimit/internal/customer"
	"github.com/ringlimit/ringlimit/internal/rules"
	"github.com/ringlimit/ringlimit/internal/status"
	"github.com/ringlimit/ringlimit/limit"
)

// Middleware may count a wider IPv6 network than the node does. Its key, such as ip:2001:db8:0:100::, then looks like
// that of the network's first /64. Only an alias tells the two apart.

// wideNames returns the requests under which the rules count the wider networks that contain the client of req.
func (v *View) wideNames(set *rules.Set, req limit.Request, f *findings) (names []limit.Request) {
	networks := v.reader(set).Networks(&req)
	for _, alias := range f.aliases {
		wide := req
		wide.Key, _, _ = strings.Cut(string(alias.Counter), " ")
		wide.Client = alias.Client
		first, isAddress := customer.Network(wide.Key)
		isKnown := slices.ContainsFunc(names, func(name limit.Request) bool { return name.Key == wide.Key })
		if !isAddress || isKnown || !slices.Contains(networks, wide.Client) {
			continue
		}
		wide.IP = v.reader(set).ClientOf(first).Addr()
		wide.FullIP = netip.Addr{}
		names = append(names, wide)
	}
	sort.Slice(names, func(i, j int) bool { return names[i].Key < names[j].Key })
	return names
}

// isWide reports whether the key of req is the first address of the network that it stands for.
func isWide(req *limit.Request) bool {
	return isNetwork(req.Client) && isAddress(req.Key) && !isNetwork(req.Key)
}

// isNeighborOf reports whether a limit in code counts only the first subnet of the network that req stands for.
func (c *foundCounter) isNeighborOf(req *limit.Request) bool {
	return c.isInCode() && c.alias.Client == "" && isWide(req)
}

// showWideNetworks shows the limits of a key that stands for a network as those of the network. The rows are those of the
// lookup's limits.
func showWideNetworks(found *status.Lookup, rows []row) {
	for i := range rows {
		l := &found.Limits[i]
		req := rows[i].request
		if isWide(req) && l.Origin != status.OriginCode && l.Subject == subjectOf(req) {
			l.Subject = status.Subject{Kind: status.AddressSubject, Name: req.Client}
		}
	}
}
