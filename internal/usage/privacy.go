package usage

import (
	"fmt"
	"slices"
	"strings"

	"github.com/ringlimit/ringlimit/internal/counter"
	"github.com/ringlimit/ringlimit/internal/customer/keyname"
	"github.com/ringlimit/ringlimit/internal/envoy/descriptor"
	"github.com/ringlimit/ringlimit/internal/rules"
	"github.com/ringlimit/ringlimit/internal/status"
	"github.com/ringlimit/ringlimit/internal/transport/address"
	"github.com/ringlimit/ringlimit/limit"
)

// Privacy says how customers are named in the lists of denied clients and in logs. Any value that a client sends may
// be a secret. The name of an account never is.
type Privacy struct {
	Names rules.Names
	// Hide returns a value or its hash. If it is nil, values are shown as they are.
	Hide func(string) string
	// LogClients allows logs to have values that are not hashes.
	LogClients bool
}

// Show returns the text that stands for a value of a request, such as its key.
func (p *Privacy) Show(value string) string {
	if p.Hide == nil || keyname.IsHidden(value) {
		return value
	}
	return p.Hide(value)
}

// ShowDescriptor is Show for a value in a descriptor of Envoy.
func (p *Privacy) ShowDescriptor(pair descriptor.Pair) string {
	if pair.IsCredential() && p.Names == rules.PlainNames {
		return counter.HideKey(pair.Value)
	}
	return p.Show(pair.Value)
}

// NamesOfValue returns the results that ShowDescriptor may have for a value.
func (p *Privacy) NamesOfValue(value string) []string {
	return appendNew([]string{p.Show(value)}, counter.HideKey(value))
}

// showCounted is Show for a value in the name of a counter, where a secret key may already be hashed.
func (p *Privacy) showCounted(value string) string {
	if p.Names == rules.HashedNames {
		return value
	}
	return p.Show(value)
}

// ListedAs returns how the lists of denied clients name a counter, and the customer that the counter belongs to.
func (p *Privacy) ListedAs(name counter.Name) (text string, subject status.Subject) {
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
	subject = subjectOfValues(parts.Values())
	if subject.Kind == status.KeySubject {
		subject = p.ListedKey(subject.Name, p.showCounted(subject.Name))
	}
	return Clip(strings.Join(values, ", ")), subject
}

// ListedKey returns the subject of a key that is listed as the given text. The subject has no name if a lookup could
// not find the key by that text.
func (p *Privacy) ListedKey(key, text string) status.Subject {
	subject := subjectOfKey(key)
	addr, isParsed := address.Parse(text)
	switch {
	case isParsed && slices.Contains(address.Spellings(addr)[1:], text): // nobody would choose such a name
		return status.Subject{Kind: status.AddressSubject, Name: addr.String()}
	case subject.Kind != status.KeySubject:
	case text != key && p.Names == rules.PlainNames:
		subject.Name = ""
	default:
		subject.Name = text
	}
	return subject
}

// ListedClient is ListedAs for the client of a store, which is an address, a network, a key or the hash of a key.
func (p *Privacy) ListedClient(client string) (text string, subject status.Subject) {
	if isAddress(client) {
		return client, status.Subject{Kind: status.AddressSubject, Name: client}
	}
	shown := client
	if p.Names == rules.PlainNames || !strings.HasPrefix(client, rules.HashedPrefix) {
		shown = p.showCounted(client)
	}
	return Clip(shown), p.ListedKey(client, shown)
}

// Clip returns a name as valid UTF-8 that is no longer than a key.
func Clip(name string) string {
	return strings.ToValidUTF8(fmt.Sprintf("%.*s", limit.MaxKeyBytes, name), "\uFFFD")
}
