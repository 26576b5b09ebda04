package rules

import (
	"bytes"
	"slices"

	"github.com/ringlimit/ringlimit/limit"
)

// ParseCounter returns what a counter counts, as far as its name tells. The result has no Rule. Its Tier is
// [limit.CallerTier] for a limit that a caller has named, and otherwise empty. ParseCounter returns false if the name
// is not that of a rule's counter or of its block.
func ParseCounter(name []byte) (Counted, bool) {
	c, _, ok := parseCounter(name)
	return c, ok
}

func parseCounter(name []byte) (c Counted, parts counterParts, ok bool) {
	parts, ok = cutCounter(name)
	if !ok {
		return Counted{}, parts, false
	}
	c.Name = parts.rule
	switch parts.of.Kind {
	case ClientEntity:
		c.Client = parts.of.Name
	case CallerEntity:
		c.Tier = limit.CallerTier
	}
	suffix, ok := c.readValues(parts.by, name[len(parts.prefix):])
	c.Counter = name[:len(name)-len(suffix)]
	c.IsBlock = len(suffix) > 0
	return c, parts, ok
}

// CounterPart returns a value as the names of counters contain it. Pass an IP address as its 4 or 16 bytes.
func CounterPart(value string) []byte { return appendPart(nil, value) }

var (
	clientLabel = CounterPart("client")
	groupLabels = [][]byte{CounterPart("account"), CounterPart("ip"), []byte("attribute ")}
)

// IsGroupCounter reports whether a counter counts by an account, an IP address or an attribute, and not by client.
// It does not allocate. It can be wrong if a name or a value looks like one of those labels.
func IsGroupCounter(name []byte) bool {
	isOwnRule := len(name) > 0 && name[0] == 0
	if isOwnRule || bytes.Contains(name, clientLabel) {
		return false
	}
	return slices.ContainsFunc(groupLabels, func(label []byte) bool { return bytes.Contains(name, label) })
}
