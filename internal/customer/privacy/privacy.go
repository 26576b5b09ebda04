// Package privacy names customers in the lists of denied clients and in logs.
package privacy

import (
	"cmp"
	"fmt"
	"net/netip"
	"slices"
	"strings"

	"github.com/ringlimit/ringlimit/internal/counter"
	"github.com/ringlimit/ringlimit/internal/customer"
	"github.com/ringlimit/ringlimit/internal/customer/keyname"
	"github.com/ringlimit/ringlimit/internal/envoy/descriptor"
	"github.com/ringlimit/ringlimit/internal/status"
	"github.com/ringlimit/ringlimit/internal/transport/address"
	"github.com/ringlimit/ringlimit/limit"
)

// A Policy says which values may be shown. Any value that a client sends may be a secret. The name of an account never is.
type Policy struct {
	Names customer.Names
	// Hide returns a value or its hash. If it is nil, values are shown as they are.
	Hide func(string) string
	// LogClients allows logs to have values that are not hashes.
	LogClients bool
}

// Show returns the text that stands for a value of a request, such as its key.
func (p *Policy) Show(value string) string {
	if p.Hide == nil || keyname.IsHidden(value) {
		return value
	}
	return p.Hide(value)
}

// ShowDescriptor is Show for a value in a descriptor of Envoy.
func (p *Policy) ShowDescriptor(pair descriptor.Pair) string {
	if pair.IsCredential() && p.Names == customer.PlainNames {
		return counter.HideKey(pair.Value)
	}
	return p.Show(pair.Value)
}

// NamesOfValue returns the results that ShowDescriptor may have for a value.
func (p *Policy) NamesOfValue(value string) []string {
	return slices.Compact([]string{p.Show(value), counter.HideKey(value)})
}

// showCounted is Show for a value in the name of a counter, where a secret key may already be hashed.
func (p *Policy) showCounted(value string) string {
	if p.Names == customer.HashedNames {
		return value
	}
	return p.Show(value)
}

// ListedAs returns how the lists of denied clients name a counter, and the customer that the counter belongs to.
func (p *Policy) ListedAs(name counter.Name) (text string, subject status.Subject) {
	if ordinary, found := name.CutPreflight(); found {
		text, subject = p.ListedAs(ordinary)
		return Clip(text + " (CORS preflights)"), subject
	}
	parts, _ := name.Parse() // cannot fail: the rules have just made the name
	values := parts.List()
	if parts.IsOwn && !slices.Contains(values, string(parts.Owner)) {
		values = slices.Insert(values, 0, string(parts.Owner))
	}
	for i, value := range values {
		values[i] = p.showCounted(value)
	}
	subject = SubjectOf(parts.Values())
	if subject.Kind == status.KeySubject {
		subject = p.ListedKey(subject.Name, p.showCounted(subject.Name))
	}
	return Clip(strings.Join(values, ", ")), subject
}

// ListedKey returns the subject of a key that is listed as the given text. The subject has no name if a lookup could
// not find the key by that text.
func (p *Policy) ListedKey(key, text string) status.Subject {
	subject := subjectOfKey(key)
	addr, isParsed := address.Parse(text)
	switch {
	case isParsed && slices.Contains(address.Spellings(addr)[1:], text): // nobody would choose such a name
		return status.Subject{Kind: status.AddressSubject, Name: addr.String()}
	case subject.Kind != status.KeySubject:
	case text != key && p.Names == customer.PlainNames:
		subject.Name = ""
	default:
		subject.Name = text
	}
	return subject
}

// ListedClient is ListedAs for the client of a store, which is an address, a network, a key or the hash of a key.
func (p *Policy) ListedClient(client string) (text string, subject status.Subject) {
	if _, isAddress := customer.Network(client); isAddress {
		return client, status.Subject{Kind: status.AddressSubject, Name: client}
	}
	shown := client
	if p.Names == customer.PlainNames || !strings.HasPrefix(client, customer.HashedPrefix) {
		shown = p.showCounted(client)
	}
	return Clip(shown), p.ListedKey(client, shown)
}

// Clip returns a name as valid UTF-8 that is no longer than a key.
func Clip(name string) string {
	return strings.ToValidUTF8(fmt.Sprintf("%.*s", limit.MaxKeyBytes, name), "\uFFFD")
}

// SubjectOf returns the customer that the values belong to, or the zero Subject.
func SubjectOf(c counter.Values) status.Subject {
	ip := cmp.Or(c.Others[counter.ByIP], c.Others[counter.ByBackstop])
	switch {
	case c.Client != "":
		return subjectOfKey(c.Client)
	case c.Account != "":
		return status.Subject{Kind: status.AccountSubject, Name: c.Account}
	case ip != "":
		return status.Subject{Kind: status.AddressSubject, Name: ip}
	}
	return status.Subject{}
}

// subjectOfKey returns an address for the key that servers give to a client without a key, such as ip:192.0.2.1.
func subjectOfKey(key string) status.Subject {
	text, hasPrefix := strings.CutPrefix(key, address.KeyPrefix)
	if _, err := netip.ParseAddr(text); hasPrefix && err == nil {
		return status.Subject{Kind: status.AddressSubject, Name: text}
	}
	return status.Subject{Kind: status.KeySubject, Name: key}
}
