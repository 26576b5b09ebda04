package usage

import (
	"context"
	"slices"

	"github.com/ringlimit/ringlimit/internal/base/clientname"
	"github.com/ringlimit/ringlimit/internal/rules"
	"github.com/ringlimit/ringlimit/limit"
)

// Libraries such as express-rate-limit name an IPv6 visitor by a network, whose size the application chooses. Such a
// name may be hashed, so a search asks for every network that contains the visitor's address.

// networkNames returns a request for each network by which a store may name the client of req.
func (v *View) networkNames(set *rules.Set, req limit.Request) (names []limit.Request) {
	for _, network := range (clientname.Reader{IPv6Prefix: set.IPv6Prefix()}).Networks(&req) {
		name := req
		name.Key = network
		names = append(names, name)
		if v.isHashing() {
			name.Secret = true
			names = append(names, name)
		}
	}
	return names
}

// searchClient searches for the counters of the client that req describes. It returns the requests that the client may
// have sent, including those with a network that a store has named as its client.
func (v *View) searchClient(ctx context.Context, set *rules.Set, req limit.Request, f *findings) []limit.Request {
	names := v.namesOf(set, req)
	v.search(ctx, f, v.queryFor(set, names))
	clients := map[string]bool{}
	for _, alias := range f.aliases {
		clients[alias.Client] = true
	}
	for _, network := range v.networkNames(set, req) {
		isKnown := slices.ContainsFunc(names, func(name limit.Request) bool {
			return name.Key == network.Key && name.Secret == network.Secret
		})
		if !isKnown && clients[v.cfg.Namer.Name(&network)] {
			names = append(names, network)
		}
	}
	return names
}
