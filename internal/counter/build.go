package counter

import (
	"cmp"
	"encoding/binary"
	"net/netip"
	"slices"

	"github.com/ringlimit/ringlimit/limit"
)

// A name begins with a stem, which a rule has in common for all its counters. A check appends only the request's values.
// One entry may count many clients, so the stem of a client's own rule lacks the client.

// RulePart returns the parts from the rule to the end of the labels. Tiers and clients with equal rules share them.
func RulePart(rule string, algorithm limit.Algorithm, suffix string, labels []string) string {
	if algorithm == limit.SlidingWindow { // so that a limit keeps its usage when it changes between the two
		algorithm = limit.SlidingWindowCounter
	}
	parts := AppendPart(nil, rule)
	parts = AppendPart(parts, algorithm.String()+suffix)
	for _, label := range labels {
		parts = AppendPart(parts, label)
	}
	return string(AppendPart(parts, ""))
}

// Stem returns the stem of a rule. The tier is "" for a client's own rule.
func Stem(tier, rulePart string) string { return string(AppendPart(nil, tier)) + rulePart }

// AppendStem appends the name of a client's counter up to the values.
func AppendStem[S, C string | []byte](dst []byte, stem S, client C) []byte {
	if len(stem) == 0 || stem[0] != 0 {
		return append(dst, stem...)
	}
	dst = AppendPart(append(dst, 0), client)
	return append(dst, stem[1:]...)
}

// Stem returns n up to the values. That is the stem unless the rule is a client's own; see [Name.Split].
func (n Name) Stem() []byte { return n[:len(n)-len(n.Cut().values)] }

// WithStem returns a tier's counter, or that of its preflights, with another stem.
func (n Name) WithStem(stem string) Name {
	ordinary, _ := n.CutPreflight()
	return slices.Concat(n[:len(n)-len(ordinary)], Name(stem), n[len(n.Stem()):])
}

// Split reverses [AppendStem]. The client is "" if the name has none. If n belongs to no rule, all of it is the stem.
func (n Name) Split() (stem, client string, values []byte) {
	main := n.Main()
	p, ok := main.Parse()
	if !ok {
		return string(n), "", nil
	}
	client = cmp.Or(string(p.Owner), p.Value(ByClient))
	return Stem(string(p.Tier), string(p.RulePart())), client, n[len(main)-len(p.values):]
}

// AppendPart appends one part, such as the value of a property.
func AppendPart[T string | []byte](dst []byte, part T) []byte {
	return append(binary.AppendUvarint(dst, uint64(len(part))), part...)
}

// AppendAddr appends the 4 or 16 bytes of an address. An IPv4 address mapped to IPv6 is
// the same client, and a zone names one of our interfaces, not the client.
func AppendAddr(dst []byte, addr netip.Addr) []byte {
	addr = addr.Unmap()
	if addr.Is4() {
		b := addr.As4()
		return AppendPart(dst, b[:])
	}
	b := addr.As16()
	return AppendPart(dst, b[:])
}

// AppendRoute appends a method, which may be empty, and a path as one part.
func AppendRoute(dst []byte, method, path string) []byte {
	if method == "" {
		return AppendPart(dst, path)
	}
	dst = binary.AppendUvarint(dst, uint64(len(method)+1+len(path)))
	dst = append(dst, method...)
	dst = append(dst, ' ')
	return append(dst, path...)
}

// AppendBackstopValues appends the values of n, with an IP address in the client's place.
func (n Name) AppendBackstopValues(dst []byte, addr netip.Addr) []byte {
	p := n.Cut()
	fromClient, _ := p.fromValue(ByClient)
	_, rest := cutPart(fromClient)
	dst = append(dst, p.values[:len(p.values)-len(fromClient)]...)
	return append(AppendAddr(dst, addr), rest...)
}

// Shared describes the counters that rules of several tiers or clients can charge. A rule with `counter: NAME` has
// NAME in the place of its own name. A customer's quota in a tier is shared under its own name, so that its usage
// survives a change of plan.
type Shared struct {
	Name     string
	Stem     string
	RulePart string // that the rule would have without sharing
	IsQuota  bool   // the rule has no `counter`
	IsJoined bool   // but it uses that of another tier

	// QuotaStem is the stem of a customer's quota that has this Name, and has joined no `counter`. It is empty if the
	// rule is no customer's quota.
	QuotaStem string
}
