package watch

import (
	"fmt"

	"github.com/ringlimit/ringlimit/internal/status"
)

// mistakes describes each mistake of a caller. The severity applies from one mistake per hundred decisions, and
// rarer mistakes are a notice. What health checks or the clients of a correct gateway can cause is always a
// notice, so that they cannot make a cluster unhealthy.
var mistakes = [...]struct {
	kind         status.Mistake
	severity     status.Severity
	text, advice string
}{
	{
		status.PlainToTLS, status.Warning, "Callers sent plain text to a TLS port",
		"Their requests were not checked. Turn on TLS in the gateway or client. The node's log names the caller.",
	},
	{
		status.TLSToPlain, status.Warning, "Callers began TLS on a port without TLS",
		"Their requests were not checked. Set tls_cert and tls_key on the node, or turn off TLS in the caller. The node's log names the caller.",
	},
	{
		status.FailedHandshake, status.Warning, "TLS handshakes failed",
		"The caller must trust the CA of tls_cert, and expect a name that the certificate has. The node's log has the caller and the error.",
	},
	{
		status.UnusedTLS, status.Notice, "Callers hung up right after the TLS handshake",
		"Some health checks do this. So do nginx and Apache if they do not accept the certificate; see their error logs.",
	},
	{
		status.WrongPort, status.Warning, "Callers connected to the wrong port",
		"Their requests were not checked. HTTP, gRPC, SPOE and the admin API each have their own port. The node's log names the caller.",
	},
	{
		status.WrongPath, status.Warning, "Gateways called the wrong path",
		"Their requests were not checked. A gateway must call /v1/authorize. The node's log names the gateway.",
	},
	{
		status.UntrustedProxy, status.Warning, "Clients shared the limit of their proxy's IP address",
		"Add the proxy to identity.trusted_proxies or RINGLIMIT_TRUSTED_PROXIES, and make it send X-Forwarded-For. The node's log names the proxy.",
	},
	{
		status.MissingRoute, status.Warning, "Gateways sent checks without a route",
		"Rules for routes did not apply. Make the gateway set X-Forwarded-Method and X-Forwarded-Uri, " +
			"or the two headers that identity.route names. The node's log names the gateway.",
	},
	{
		status.MissingKey, status.Notice, "Requests without a key were denied",
		"If these clients sent a key, make the gateway pass on the header that identity.key names.",
	},
	{
		status.InvalidHeader, status.Notice, "Requests with a repeated or invalid header were denied",
		"If the gateway sets the header, it must replace the client's value. The node's log names the header.",
	},
}

// CallerMistake counts a connection or request of a misconfigured caller. It ignores unknown mistakes.
func (r *Recorder) CallerMistake(kind status.Mistake) {
	if kind == status.WrongCredentials {
		r.unauthorized.add()
	}
	for i := range mistakes {
		if mistakes[i].kind == kind {
			r.mistakes[i].add()
		}
	}
}

// Unidentified counts a request whose client is unknown. The reasons are those of gate.UnidentifiedReasons.
func (r *Recorder) Unidentified(reason string) {
	switch reason {
	case "missing":
		r.CallerMistake(status.MissingKey)
	case "unusable":
		r.CallerMistake(status.InvalidHeader)
	case "shared_address":
		r.CallerMistake(status.UntrustedProxy)
	}
}

// CallerMistakes returns the counts of the last status.Window, or nil if there were no mistakes.
func (r *Recorder) CallerMistakes() map[status.Mistake]uint64 {
	var counts map[status.Mistake]uint64
	for i := range mistakes {
		n := r.mistakes[i].total()
		if n == 0 {
			continue
		}
		if counts == nil {
			counts = map[status.Mistake]uint64{}
		}
		counts[mistakes[i].kind] = n
	}
	return counts
}

// ofMistakes reports misconfigured callers.
func (f *findings) ofMistakes() {
	traffic := latest(f.Traffic, steps)
	decided := traffic.Allowed + traffic.Denied
	for _, m := range mistakes {
		var count uint64
		for _, n := range f.Nodes {
			count += n.CallerMistakes[m.kind]
		}
		if m.kind == status.MissingRoute && count <= strayRequests {
			continue // an operator who tries /v1/authorize by hand need not send a route
		}
		severity := status.Notice
		if count > strayRequests && count*100 >= decided {
			severity = m.severity
		}
		text := fmt.Sprintf("%s (%d in the last minute) on", m.text, count)
		f.at(severity, text, m.advice, func(n *status.Node) bool { return n.CallerMistakes[m.kind] > 0 })
	}
}
