package usage

import (
	"net/netip"
	"slices"

	"github.com/ringlimit/ringlimit/internal/customer"
	"github.com/ringlimit/ringlimit/internal/envoy/descriptor"
	"github.com/ringlimit/ringlimit/internal/transport/address"
)

// An envoyName is a name that an operator has typed, with the values that Envoy may send for it. A counter's name is a
// hash of the values as they were sent, so a lookup has to try each spelling.
type envoyName struct {
	text      string
	network   netip.Prefix // valid if the name is an address or a network
	spellings []string     // of the name itself
	networks  []string     // the values of masked_remote_address that contain the address
}

// readEnvoyName returns the name's values. A literal name is not read as an address.
func readEnvoyName(text string, literal bool) *envoyName {
	n := &envoyName{text: text, spellings: []string{text}}
	network, isAddress := customer.Network(text)
	if !isAddress || literal {
		return n
	}
	n.network = network
	for _, form := range formsOf(network) {
		if form.IsSingleIP() {
			n.spellings = appendNew(n.spellings, form.Addr().String())
		}
		n.networks = append(n.networks, form.String())
	}
	for bits := network.Bits() - 1; bits >= 0; bits-- {
		if bits <= address.SubnetBits || bits%8 == 0 { // nobody divides a subnet at other places
			n.networks = append(n.networks, netip.PrefixFrom(network.Addr(), bits).Masked().String())
		}
	}
	return n
}

// formsOf returns a network, and for IPv4 also its mapped and NAT64 forms.
func formsOf(network netip.Prefix) []netip.Prefix {
	forms := []netip.Prefix{network}
	if network.Addr().Is6() {
		return forms
	}
	for _, start := range []string{"::ffff:", "64:ff9b::"} {
		addr := netip.MustParseAddr(start + network.Addr().String())
		forms = append(forms, netip.PrefixFrom(addr, network.Bits()+96))
	}
	return forms
}

// valuesFor returns the values that stand for the name under a key.
func (n *envoyName) valuesFor(key string) []string {
	p := descriptor.Pair{Key: key}
	switch {
	case n.network.IsValid() && key == descriptor.NetworkKey:
		return n.networks
	case n.network.IsValid():
		return n.spellings
	case p.IsAddress():
		return nil // a user may have a name that looks like somebody's address
	case p.IsCredential():
		return []string{n.text, descriptor.BearerPrefix + n.text}
	}
	return n.spellings
}

// soughtValues returns the values under which a node may have noted a denial of the name.
func (n *envoyName) soughtValues() []string {
	if !n.network.IsValid() {
		return []string{n.text, descriptor.BearerPrefix + n.text}
	}
	return slices.Concat(n.spellings, n.networks)
}

// An envoyMatch says what a descriptor's counter has to do with a name.
type envoyMatch struct {
	client    descriptor.Pair // the pair whose client is the name; it has no key if there is none
	isShared  bool            // that pair has a network, which the name shares with its neighbors
	hasOthers bool            // the descriptor names another client too, such as the user's organization
	isSpelled bool            // the name is the text of the whole descriptor
}

// isOwn reports whether the counter belongs to the named client alone.
func (m *envoyMatch) isOwn() bool { return m.client.Key != "" && !m.isShared && !m.hasOthers }

// match compares the name with the pairs of a descriptor.
func (n *envoyName) match(domain *descriptor.Domain, pairs []descriptor.Pair) (m envoyMatch) {
	for _, p := range pairs {
		switch {
		case !domain.NamesClient(p):
		case !slices.Contains(n.valuesFor(p.Key), p.Value):
			m.hasOthers = m.hasOthers || !p.IsAddress()
		case m.client.Key == "" || m.isShared || m.client.IsAccount():
			m.client = p
			m.isShared = p.Key == descriptor.NetworkKey && n.sharesNetwork(domain, p.Value)
		}
	}
	return m
}

// sharesNetwork reports whether a network around the name's address has other clients too.
func (n *envoyName) sharesNetwork(domain *descriptor.Domain, value string) bool {
	network, _ := address.ParsePrefix(value) // it is one of n.networks
	return network != n.network && !domain.IsOneVisitor(value, network)
}
