package gate

import (
	"cmp"
	"log/slog"
	"slices"

	"github.com/ringlimit/ringlimit/internal/algorithm"
	"github.com/ringlimit/ringlimit/limit"
)

// unidentifiedReason is a reason why a request's client cannot be identified.
type unidentifiedReason uint8

const (
	missingKey    unidentifiedReason = iota // the request has none of the configured keys
	unusableKey                             // a header occurs twice, or has an invalid value
	sharedAddress                           // it is counted by the address of a proxy that is not trusted
	reasonCount
)

var reasonNames = [reasonCount]string{missingKey: "missing", unusableKey: "unusable", sharedAddress: "shared_address"}

// UnidentifiedReasons returns the reasons that may be passed to backend.Local.Unidentified.
func UnidentifiedReasons() []string { return slices.Clone(reasonNames[:]) }

// reportUnidentified counts and logs a request that the operator has to deal with, because the
// client cannot. The attributes must not contain what the client sent.
func (g *Gate) reportUnidentified(d unidentifiedReason, message string, attributes ...any) {
	g.Backend.Unidentified(reasonNames[d])
	if n, due := g.unidentified[d].Count(g.Now()); due {
		g.Logger.Warn(message, append([]any{slog.Int64("requests", n)}, attributes...)...)
	}
}

// trustYourProxy returns the advice for a proxy that is not trusted.
func (g *Gate) trustYourProxy() string {
	header := cmp.Or(g.Identity.source.header, forwardedFor)
	return "add your proxy to " + g.Identity.names.of("trusted_proxies") + ", and configure it to send " + header
}

// warnOfUnknownProxy warns that an unknown proxy forwards requests without their client's address.
func (g *Gate) warnOfUnknownProxy(req *headerRequest) {
	switch {
	case req.ByAddress:
		g.reportUnidentified(sharedAddress, "clients share one limit because they are identified by their proxy's IP address: "+g.trustYourProxy(), "proxy", req.fullIP())
	case !req.IP.IsValid() && g.Identity.addressLimit:
		g.adviceLogged.Do(func() {
			g.Logger.Warn(`a client can get a fresh quota by changing its key, because its proxy connects through a Unix socket: ` +
				`add "unix" to ` + g.Identity.names.of("trusted_proxies"))
		})
	}
}

// warnOfUnknownAddress warns that requests without an IP address share a counter.
func (g *Gate) warnOfUnknownAddress() {
	g.noAddress.Do(func() {
		g.Logger.Warn(`requests without an IP address share one limit; if a proxy connects through a Unix socket, ` +
			`add "unix" to ` + g.Identity.names.of("trusted_proxies") + `, and configure the proxy to send X-Forwarded-For`)
	})
}

// isDeniedForItsProxy reports whether a denial comes from a counter that all clients of an unknown proxy share.
func isDeniedForItsProxy(req *headerRequest, v *limit.Verdict) bool {
	return req.viaUnknownProxy && isDeniedForItsAddress(req, v)
}

// isDeniedForItsAddress reports whether a denial comes from a counter of the request's IP address.
func isDeniedForItsAddress(req *headerRequest, v *limit.Verdict) bool {
	countsAddress := req.ByAddress || v.Rule != nil && (v.Rule.PerAddress || v.Rule.Quiet)
	return countsAddress && dependsOnUsage(v)
}

// dependsOnUsage reports whether a denial results from earlier requests on the same counter.
func dependsOnUsage(v *limit.Verdict) bool {
	switch v.Reason {
	case limit.CostExceedsLimit, limit.MissingDimension, limit.Unavailable, limit.TooManyHolds:
		return false
	case limit.Blocked: // by a rule's block_for, or else by the list
		return v.Rule != nil && algorithm.RuleOf(v.Rule).Block() != nil
	default:
		return true
	}
}

// warnOfAddressRule warns if a client has a key, but is denied by a rule or a backstop that counts the address of a proxy.
// warnOfUnknownProxy covers the clients without a key.
func (g *Gate) warnOfAddressRule(req *headerRequest, v *limit.Verdict) {
	if req.sharing == shared && !req.ByAddress && isDeniedForItsAddress(req, v) {
		g.reportUnidentified(sharedAddress, "clients share one limit because a rule counts by their proxy's IP address: "+g.trustYourProxy(),
			"proxy", req.fullIP(), "rule", v.Rule.Name)
	}
}

// warnOfPossibleProxy warns if a public address that claims to be a proxy has used up its limit. Any client can
// cause this, so it is not reported to the Observer, and cannot make the cluster unhealthy.
func (g *Gate) warnOfPossibleProxy(req *headerRequest, v *limit.Verdict) {
	if req.sharing != maybeShared || !isDeniedForItsAddress(req, v) {
		return
	}
	if n, due := g.possibleProxy.Count(g.Now()); due {
		g.Logger.Warn("denied an IP address that sends X-Forwarded-For but is not a trusted proxy; if it is your proxy, "+
			"its clients share one limit until you add it to "+g.Identity.names.of("trusted_proxies"), "requests", n, "address", req.fullIP())
	}
}

// warnOfMissingSource warns if requests that lack the configured address have used up the limit of the address that they
// got instead. It waits for a denial, because health probes lack it too. A client that bypasses the CDN can cause this, so it
// is not reported to the Observer.
func (g *Gate) warnOfMissingSource(req *headerRequest, v *limit.Verdict) {
	if req.sharing != sourceMissing || !isDeniedForItsAddress(req, v) {
		return
	}
	if n, due := g.missingSource.Count(g.Now()); due {
		source := g.Identity.source
		g.Logger.Warn("denied a request that has no address where "+g.Identity.names.of(source.setting)+" expects it, so clients may share "+
			"one limit; check that setting, and that every proxy passes the header on", "requests", n, "header", source.header, "address", req.fullIP())
	}
}

// warnOfSidecar warns if requests that have a sidecar's address have used up its limit. It waits for a denial, because
// health probes also have this address.
func (g *Gate) warnOfSidecar(req *headerRequest, v *limit.Verdict) {
	if req.sharing == viaSidecar && isDeniedForItsAddress(req, v) {
		g.reportUnidentified(sharedAddress, "clients share one limit because their sidecar does not send X-Forwarded-For: "+
			"declare the port as HTTP in your service mesh, and make your ingress send that header", "proxy", req.fullIP())
	}
}

// warnOfExemptProxy warns if an allowed request has the address of an unknown proxy, and that address is
// exempt. All clients of the proxy are then exempt.
func (g *Gate) warnOfExemptProxy(a *Admission) {
	if a.sharing != shared && a.sharing != viaSidecar || a.Verdict.Rule != nil {
		return
	}
	if v, listed := g.Backend.CheckLists(limit.Request{IP: a.IP, FullIP: a.FullIP, UnverifiedIP: a.UnverifiedIP, Peek: true}); !listed || !v.Allowed {
		return
	}
	if n, due := g.exemptProxy.Count(g.Now()); due {
		g.Logger.Warn("nothing limits the clients of a proxy, because they all have its IP address, which is exempt: "+
			g.trustYourProxy(), "requests", n, "proxy", a.fullIP())
	}
}

// warnOfAddressLimit warns if an address is refused for what it did with many keys. It may
// belong to a gateway that sends no headers of its own, and whose clients are then refused
// because of each other.
func (g *Gate) warnOfAddressLimit(req *headerRequest, v *limit.Verdict) {
	if v.Rule == nil || !v.Rule.Quiet {
		return
	}
	n, due := g.addressLimited.Count(g.Now())
	switch {
	case !due:
	case req.Preflight:
		g.Logger.Warn("denied a CORS preflight because its IP address has used up the per-IP backstop, so browsers there "+
			"cannot call the API; answer preflights before the limits, or let browsers cache preflights with Access-Control-Max-Age",
			"requests", n, "address", req.IP, "rule", v.Rule.Name)
	default:
		g.Logger.Warn("denied an IP address that used more than the quota of ten clients across many keys; if it is a gateway, "+
			g.trustYourProxy()+"; if many clients share it, set "+g.Identity.names.of("address_limit")+" to off",
			"requests", n, "address", req.IP, "rule", v.Rule.Name)
	}
}
