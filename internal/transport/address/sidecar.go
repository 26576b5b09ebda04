package address

import "net/netip"

// Istio's sidecar connects to the application from these addresses.
var (
	sidecar4 = netip.MustParseAddr("127.0.0.6")
	sidecar6 = netip.MustParseAddr("::6")
)

// carrierNAT is the shared address space of RFC 6598, which many Kubernetes clusters use for pods.
var carrierNAT = netip.MustParsePrefix("100.64.0.0/10")

// IsSidecar reports whether a is the address from which a service mesh delivers the requests of other machines.
func IsSidecar(a netip.Addr) bool { return a == sidecar4 || a == sidecar6 }

// IsInternal reports whether a is an address that no client on the internet can have.
func IsInternal(a netip.Addr) bool {
	return a.IsPrivate() || a.IsLoopback() || a.IsLinkLocalUnicast() || carrierNAT.Contains(a) || IsSidecar(a)
}
