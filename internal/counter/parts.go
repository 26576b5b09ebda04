package counter

import (
	"bytes"
	"encoding/binary"
	"net/netip"

	"github.com/ringlimit/ringlimit/limit"
)

// Parts is a name, taken apart. It shares the name's memory.
type Parts struct {
	Preflight bool   // see [Name.AppendPreflight]
	IsOwn     bool   // the rule belongs to Owner, and not to Tier
	Tier      []byte // may be CallerTier or SharedTier
	Owner     []byte // the client that has the rule
	Rule      []byte // with SharedTier, the rule's `counter` if it has one

	algorithm []byte // with its suffix

	// The rest of the name, from the rule, the labels and the values on.
	fromRule, labels, values []byte
}

// Cut takes a name or the start of a name apart, without allocating. It checks nothing, and leaves the parts that it
// cannot read empty.
func (n Name) Cut() (p Parts) {
	var rest []byte
	rest, p.Preflight = n.CutPreflight()
	p.IsOwn = isOwn(rest)
	p.Tier, rest = cutPart(rest)
	if p.IsOwn {
		p.Owner, rest = cutPart(rest)
		if len(p.Owner) == 0 {
			return p
		}
	}
	p.fromRule = rest
	p.Rule, rest = cutPart(rest)
	p.algorithm, p.labels = cutPart(rest)
	label, rest := cutPart(p.labels)
	for len(label) > 0 {
		label, rest = cutPart(rest)
	}
	p.values = rest
	return p
}

// Parse is like [Name.Cut], but returns no parts and false unless n is the whole name of a rule's counter.
func (n Name) Parse() (Parts, bool) {
	p := n.Cut()
	if p.Preflight || len(p.values) == 0 {
		return Parts{}, false
	}
	algorithm, _ := cutSuffix(p.algorithm)
	_, unknown := limit.ParseAlgorithm(string(algorithm))
	rest := p.values
	for label := range p.Labels {
		var value []byte
		value, rest = cutPart(rest)
		if value == nil || !isProperty(label, value) {
			return Parts{}, false
		}
	}
	if unknown != nil || len(rest) > 0 {
		return Parts{}, false
	}
	return p, true
}

func isProperty(label, value []byte) bool {
	switch string(label) {
	case ByClient, ByAccount, ByRoute, ByEveryone:
		return true
	case ByIP, ByBackstop:
		addr, ok := netip.AddrFromSlice(value)
		return ok && !addr.Is4In6()
	}
	return bytes.HasPrefix(label, []byte(ByAttribute))
}

func isOwn(name []byte) bool { return len(name) > 0 && name[0] == 0 }

// cutPart returns the first part and what follows. Both are nil if there is no valid part. A length must not have more
// bytes than it needs, because each counter has exactly one name.
func cutPart(name []byte) (part, rest []byte) {
	n, size := binary.Uvarint(name)
	if size <= 0 || n > uint64(len(name)-size) || size > 1 && name[size-1] == 0 {
		return nil, nil
	}
	return name[size:][:n:n], name[size:][n:]
}

// InCode reports whether the counter is that of a limit in code.
func (p *Parts) InCode() bool { return string(p.Tier) == CallerTier }

// IsShared reports whether rules of several tiers or clients can charge the counter.
func (p *Parts) IsShared() bool { return string(p.Tier) == SharedTier }

// RulePart returns the parts that [RulePart] has made.
func (p *Parts) RulePart() []byte { return p.fromRule[:len(p.fromRule)-len(p.values)] }

// Labels yields what the counter counts by.
func (p *Parts) Labels(yield func(label []byte) bool) {
	label, rest := cutPart(p.labels)
	for len(label) > 0 && yield(label) {
		label, rest = cutPart(rest)
	}
}

// Has reports whether the counter counts by the property with this label.
func (p *Parts) Has(label string) bool {
	_, found := p.fromValue(label)
	return found
}

// Value returns the value of a property, or "".
func (p *Parts) Value(label string) string {
	tail, _ := p.fromValue(label)
	value, _ := cutPart(tail)
	return textOf(label, value)
}

// fromValue returns the rest of the name from a property's value on. It does not use Labels, which would move the
// name of every check to the heap.
func (p *Parts) fromValue(label string) (tail []byte, found bool) {
	tail = p.values
	for has, rest := cutPart(p.labels); len(has) > 0; has, rest = cutPart(rest) {
		if string(has) == label {
			return tail, true
		}
		_, tail = cutPart(tail)
	}
	return nil, false
}

// textOf returns a value as text, and an IP address in standard notation.
func textOf(label string, value []byte) string {
	if addr, ok := netip.AddrFromSlice(value); ok && (label == ByIP || label == ByBackstop) {
		return addr.String()
	}
	return string(value)
}

// List returns the values in the order of their labels.
func (p *Parts) List() (values []string) {
	rest := p.values
	for label := range p.Labels {
		var value []byte
		value, rest = cutPart(rest)
		values = append(values, textOf(string(label), value))
	}
	return values
}

// Values say whose counter a counter is.
type Values struct {
	Client  string // a key, or another name of it
	Account string
	Others  map[string]string // by their labels
}

// Values returns the values by their meaning. A client's own rule has that Client, whatever it counts by.
func (p *Parts) Values() Values {
	v := Values{Client: string(p.Owner)}
	for label := range p.Labels {
		switch value := p.Value(string(label)); {
		case string(label) == ByClient:
			v.Client = value
		case string(label) == ByAccount:
			v.Account = value
		case string(label) == ByEveryone:
		case v.Others == nil:
			v.Others = map[string]string{string(label): value}
		default:
			v.Others[string(label)] = value
		}
	}
	return v
}

// Values returns [Parts.Values]. There are none unless n is the name of a rule's counter.
func (n Name) Values() Values {
	p, _ := n.Parse()
	return p.Values()
}

// name puts the parts of a tier's counter together again.
func (p *Parts) name() (n Name) {
	if p.Preflight {
		n = append(n, preflightPrefix...)
	}
	for _, part := range [][]byte{p.Tier, p.Rule, p.algorithm} {
		n = AppendPart(n, part)
	}
	return append(n, p.labels...)
}
