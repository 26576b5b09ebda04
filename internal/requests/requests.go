// Package requests has what nodes, clients and servers need to know about a [limit.Request], and programs do not.
package requests

import (
	"net/netip"
	"strings"

	"github.com/ringlimit/ringlimit/internal/requests/free"
	"github.com/ringlimit/ringlimit/limit"
)

// Units returns the cost, or 1 if Cost is zero. A free request peeks at 1 unit.
func Units(r *limit.Request) int64 {
	if r.Cost == 0 || r.Cost == free.Cost {
		return 1
	}
	return r.Cost
}

// IsShadow reports whether the request brings along a limit that is a dry run; see [limit.CallerLimit].Shadow.
func IsShadow(r *limit.Request) bool { return r.Limit != nil && r.Limit.Shadow }

// AreShadows reports whether all requests are dry runs.
func AreShadows(reqs []limit.Request) bool {
	for i := range reqs {
		if !IsShadow(&reqs[i]) {
			return false
		}
	}
	return true
}

// IsForAccount reports whether the request has an account but no key; see [limit.ForAccount].
func IsForAccount(r *limit.Request) bool {
	return r.Key == "" && r.Attributes[limit.AccountAttribute] != ""
}

// MaskIP replaces IP with its prefix, and keeps the whole address in FullIP if the two differ.
func MaskIP(r *limit.Request, prefix netip.Addr) {
	if prefix != r.IP {
		r.FullIP = r.IP
		r.IP = prefix
	}
}

// NamesNetwork reports whether the request says that its key, which is an address, stands for an IPv6 network.
func NamesNetwork(r *limit.Request) bool {
	first, _, isNetwork := strings.Cut(r.Client, "/")
	return isNetwork && r.IP.Is6() && strings.TrimPrefix(r.Key, "ip:") == first
}

// EffectiveAlgorithm returns the algorithm by which l counts. The default is [limit.SlidingWindow], or [limit.FixedWindow] if l has
// a Calendar or begins with the first request.
func EffectiveAlgorithm(l *limit.CallerLimit) limit.Algorithm {
	switch {
	case l.Algorithm != 0:
		return l.Algorithm
	case l.Calendar != 0 || l.Starts == limit.StartsFirstRequest:
		return limit.FixedWindow
	}
	return limit.SlidingWindow
}

// ShareCounters reports whether two limits in code count a client in the same counter.
func ShareCounters(a, b *limit.CallerLimit) bool {
	hasSamePeriod := a.Window == b.Window && a.Calendar == b.Calendar
	return a.Name == b.Name && a.Shadow == b.Shadow && hasSamePeriod && EffectiveAlgorithm(a) == EffectiveAlgorithm(b)
}
