package usage

import (
	"net/netip"
	"slices"

	"github.com/ringlimit/ringlimit/internal/customer"
	"github.com/ringlimit/ringlimit/internal/status"
)

// ownChanges returns the changes that concern a customer or its account. An address has those of the networks that it is
// in, because an IPv6 client is banned and reset as a network. The lookup must have its aliases.
func ownChanges(reader customer.Reader, found *status.Lookup, changes []status.Change) []status.Change {
	names := append([]string{found.Subject.Name, found.Key}, found.Aliases...)
	network := clientNetwork(reader, found.Subject.Name)
	isCustomer := func(s status.Subject) bool {
		if s.Kind == status.AccountSubject {
			return s.Name == found.Account
		}
		isNamed := slices.Contains(names, s.Name) || network.Overlaps(clientNetwork(reader, s.Name))
		return isNamed && found.Subject.Kind != status.AccountSubject
	}
	return slices.DeleteFunc(changes, func(c status.Change) bool { return !slices.ContainsFunc(c.Subjects, isCustomer) })
}

// clientNetwork returns all addresses of the clients that a name stands for, or the zero Prefix for a key.
func clientNetwork(reader customer.Reader, name string) netip.Prefix {
	network, _ := customer.Network(name)
	if reader.IsOneClient(network) {
		return reader.ClientOf(network)
	}
	return network
}
