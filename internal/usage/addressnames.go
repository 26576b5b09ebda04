package usage

import (
	"context"
	"slices"
	"strings"

	"github.com/ringlimit/ringlimit/internal/rules"
	"github.com/ringlimit/ringlimit/limit"
)

// Programs spell an address in many ways, and libraries such as express-rate-limit name an IPv6 visitor by a network,
// whose size the application chooses. Such a name may be hashed, so a search asks for all of them.

// withKeys returns req with each of the keys, and again as a secret if secrets are hashed.
func (v *View) withKeys(req limit.Request, keys []string) (names []limit.Request) {
	for _, key := range keys {
		name := req
		name.Key = key
		names = append(names, name)
		if v.isHashing() {
			name.Secret = true
			names = append(names, name)
		}
	}
	return names
}

// spelledNames returns a request for each spelling of the address of req.
func (v *View) spelledNames(set *rules.Set, req limit.Request) []limit.Request {
	return v.withKeys(req, v.reader(set).Spellings(&req))
}

// networkNames returns a request for each network by which a store may name the client of req.
func (v *View) networkNames(set *rules.Set, req limit.Request) []limit.Request {
	return v.withKeys(req, v.reader(set).Networks(&req))
}

// isUsualNetwork reports whether a network has a size that providers give to one customer. Only those are searched for as
// keys, because each key makes a scan slower.
func isUsualNetwork(network string) bool {
	_, bits, _ := strings.Cut(network, "/")
	return slices.Contains([]string{"48", "52", "56", "60", "64", "128"}, bits)
}

// searchClient searches for the counters of the client that req describes. It returns the requests that the client may
// have sent, including those with the spellings and the networks that the search has found.
func (v *View) searchClient(ctx context.Context, set *rules.Set, req limit.Request, f *findings) []limit.Request {
	names := v.namesOf(set, req)
	v.search(ctx, f, v.queryFor(set, names))
	if wide := v.wideNames(set, req, f); len(wide) > 0 {
		v.search(ctx, f, v.queryFor(set, wide))
		names = append(names, wide...)
	}
	inUse := map[string]bool{}
	for _, alias := range f.aliases {
		inUse[alias.Client] = true
	}
	for _, c := range f.counters {
		if c.alias.Client == "" {
			inUse[c.Client] = true
		}
	}
	for _, other := range slices.Concat(v.spelledNames(set, req), v.networkNames(set, req)) {
		isKnown := slices.ContainsFunc(names, func(name limit.Request) bool {
			return name.Key == other.Key && name.Secret == other.Secret
		})
		if !isKnown && inUse[v.cfg.Namer.Name(&other)] {
			names = append(names, other)
		}
	}
	return names
}
