package rules

import (
	"encoding/binary"
	"errors"
	"net/netip"

	"github.com/ringlimit/ringlimit/internal/counter"
	"github.com/ringlimit/ringlimit/internal/rules/route"
	"github.com/ringlimit/ringlimit/internal/rules/schema"
	"github.com/ringlimit/ringlimit/limit"
)

// A counter's name is a list of parts, each preceded by its length as a uvarint:
//
//	tier, rule, algorithm, label of each property, "", value of each property
//
// For a client's own rule, "" and the client's id take the tier's place. Of the other
// parts before the values, only the one that ends the labels is empty. So a name can be
// parsed, and two names are equal only if all their parts are. With a separator
// instead of lengths, (a, b_c) and (a_b, c) would share a counter.
//
// Limit, window and burst are not in the name, so a rule keeps its counters when they
// change. The algorithm has a suffix for a dry run, and for the period of a limit in code. An addressLimit's counters have the label "address", which no rule can have.

// appendNameParts appends the parts from the rule's name to the end of the labels. Tiers and
// clients with equal rules share them.
func appendNameParts(dst []byte, rule string, algorithm limit.Algorithm, suffix string, by []schema.Property) []byte {
	if algorithm == limit.SlidingWindow { // so that a limit keeps its usage when it changes between the two
		algorithm = limit.SlidingWindowCounter
	}
	dst = appendPart(dst, rule)
	dst = appendPart(dst, algorithm.String()+suffix)
	for _, d := range by {
		dst = appendPart(dst, d.Label)
	}
	return appendPart(dst, "")
}

// nameSuffix returns what follows the algorithm in the names of a rule's counters, or of those of its backstop.
func nameSuffix(of EntityName, d *schema.Rule, spec *limit.Spec) (suffix string) {
	if of.Kind == TierEntity && of.Name == callerCounters {
		suffix = countername.Period(d.Name, spec)
	}
	if d.Shadow {
		suffix += countername.DryRun
	}
	return suffix
}

func appendPart[T string | []byte](dst []byte, part T) []byte {
	return append(binary.AppendUvarint(dst, uint64(len(part))), part...)
}

// addWinner adds a rule of the entity to the winners, unless it is unlimited, with the counter's
// name or the property that the request lacks.
func (q *search) addWinner(e *entity, r *rule) {
	if r.unlimited {
		return
	}
	q.m.Winners = append(q.m.Winners, Winner{})
	w := &q.m.Winners[len(q.m.Winners)-1] // in place: copying a Winner costs as much as naming its counter
	w.Rule = &e.limits[r.index]
	if r.costs != nil {
		w.Weight = r.costs.weightOf(q.parsedRoute())
	}
	if q.req.Claimed && e.byAddress != nil {
		w.byAddress = e.byAddress[r.index]
	}
	if r.denyMissing && !r.onlyByClient { // a valid request has a key
		if w.Missing = q.firstMissing(r); w.Missing != "" {
			w.ofAccount = r.ofAccount
			return
		}
	}
	start := len(q.m.counterNames)
	name := q.appendCounterPrefix(q.m.counterNames, e, r)
	if r.onlyByClient {
		name = q.appendClient(name)
	} else {
		w.ofAccount = r.ofAccount
		for i := range r.by {
			name = q.appendValue(name, r, &r.by[i])
		}
	}
	q.m.counterNames = name
	w.Counter = name[start:len(name):len(name)]
}

// appendCounterPrefix appends the counter's name up to the values. For a tier it was made when the
// rules were compiled; clients share entities, so it needs the id of the request's client.
func (q *search) appendCounterPrefix(dst []byte, e *entity, r *rule) []byte {
	if !e.client {
		return append(dst, e.counterPrefixes[r.index]...)
	}
	if r.shared != nil {
		return append(dst, r.shared.prefix...)
	}
	dst = q.appendClient(append(dst, 0))
	return append(dst, r.nameParts...)
}

// appendClient appends the name by which the request's client is counted.
func (q *search) appendClient(dst []byte) []byte {
	if q.name != nil {
		return appendPart(dst, q.name)
	}
	return appendPart(dst, q.req.Key)
}

// counterPrefixes returns what appendCounterPrefix appends for each rule of a tier; nil for a
// client.
func counterPrefixes(name EntityName, rules []*rule) []string {
	if name.Kind == ClientEntity {
		return nil
	}
	heads := make([]string, len(rules))
	for i, r := range rules {
		heads[i] = string(append(appendPart(nil, name.Name), r.nameParts...))
		if r.shared != nil {
			heads[i] = r.shared.prefix
		}
	}
	return heads
}

// firstMissing returns the first property that the rule counts by and the request lacks.
func (q *search) firstMissing(r *rule) string {
	if r.onlyByClient {
		return "" // Validate makes sure that there is a key
	}
	for i := range r.by {
		if d := &r.by[i]; !q.has(r, d) {
			return d.Label
		}
	}
	return ""
}

// has reports whether the request has the property. An empty value counts as one.
// Requests without it have no counter: in a shared one, strangers would use up each
// other's budget.
func (q *search) has(r *rule, d *schema.Property) bool {
	switch d.Kind {
	case schema.ByClient:
		return q.req.Key != ""
	case schema.ByIP:
		return q.req.IP.IsValid()
	case schema.ByRoute:
		return r.pattern != "" || q.req.Route != ""
	case schema.ByEveryone:
		return true
	case schema.ByAccount:
		return q.account != ""
	}
	_, ok := q.req.Attributes[d.Attribute]
	return ok
}

// appendValue appends the request's value of a property.
func (q *search) appendValue(dst []byte, r *rule, d *schema.Property) []byte {
	switch d.Kind {
	case schema.ByClient:
		return q.appendClient(dst)
	case schema.ByIP:
		return appendAddr(dst, q.req.IP)
	case schema.ByRoute:
		if r.pattern != "" {
			return appendPart(dst, r.pattern)
		}
		if q.m.sampling {
			return appendPart(dst, sampledRoute)
		}
		return appendRoute(dst, q.parsedRoute())
	case schema.ByEveryone:
		return appendPart(dst, d.Label)
	case schema.ByAccount:
		return appendPart(dst, q.account)
	}
	return appendPart(dst, q.req.Attributes[d.Attribute])
}

// appendAddr appends the 4 or 16 bytes of an address. An IPv4 address mapped to IPv6 is
// the same client, and a zone names one of our interfaces, not the client.
func appendAddr(dst []byte, addr netip.Addr) []byte {
	addr = addr.Unmap()
	if addr.Is4() {
		b := addr.As4()
		return appendPart(dst, b[:])
	}
	b := addr.As16()
	return appendPart(dst, b[:])
}

var errCounterName = errors.New("rules: not the name of a counter")

// CounterName is the parsed name of a counter.
type CounterName struct {
	Of     EntityName // the tier or client that the rule belongs to, or only the Kind CallerEntity
	Rule   string
	Values []string // the values of the properties in `by`, in order; IP addresses in standard notation

	// ByAddress reports whether this is a per-IP backstop counter, which limits one IP address across
	// all its keys in addition to the rule's own counters.
	ByAddress bool

	// Shared reports whether rules share the counter by their field `counter`. Rule is then the value
	// of that field, and Of is zero.
	Shared bool

	// Account is the account whose keys share the counter. It is empty unless the rule counts by account and not
	// by client.
	Account string
}

// DescribeCounter parses the name of a counter.
func DescribeCounter(name []byte) (CounterName, error) {
	c, rest, ok1 := cutEntity(name)
	rule, rest, ok2 := cutPart(rest)
	algorithm, rest, ok3 := cutPart(rest)
	algorithm, _ = countername.CutSuffix(algorithm)
	if _, unknown := limit.ParseAlgorithm(algorithm); !ok1 || !ok2 || !ok3 || unknown != nil {
		return CounterName{}, errCounterName
	}
	by, rest, ok := cutLabels(rest)
	if !ok {
		return CounterName{}, errCounterName
	}
	described := CounterName{Of: c, Rule: rule}
	if c == (EntityName{Kind: TierEntity, Name: sharedTier}) {
		described = CounterName{Rule: rule, Shared: true}
	}
	for _, d := range by {
		described.ByAddress = described.ByAddress || d == addressProperty
		value, behind, ok := cutPart(rest)
		if ok && d.Kind == schema.ByIP {
			value, ok = addrText(value)
		}
		if !ok {
			return CounterName{}, errCounterName
		}
		if d == schema.AccountProperty && schema.IsAccountRule(by) {
			described.Account = value
		}
		described.Values, rest = append(described.Values, value), behind
	}
	if len(rest) != 0 {
		return CounterName{}, errCounterName
	}
	return described, nil
}

// cutEntity parses the tier or client that has the rule.
func cutEntity(name []byte) (of EntityName, rest []byte, ok bool) {
	tier, rest, ok := cutPart(name)
	if tier == callerCounters {
		return EntityName{Kind: CallerEntity}, rest, ok
	}
	if !ok || tier != "" {
		return EntityName{Kind: TierEntity, Name: tier}, rest, ok
	}
	id, rest, ok := cutPart(rest)
	return EntityName{Kind: ClientEntity, Name: id}, rest, ok && id != ""
}

// cutLabels parses the labels up to the empty part that ends them.
func cutLabels(name []byte) (by []schema.Property, rest []byte, ok bool) {
	for len(by) <= schema.MaxDimensions {
		label, rest, ok := cutPart(name)
		if !ok || label == "" {
			return by, rest, ok && len(by) > 0
		}
		d, problem := schema.ParseProperty(label)
		if label == addressProperty.Label {
			d, problem = addressProperty, ""
		}
		if problem != "" {
			return nil, nil, false
		}
		by, name = append(by, d), rest
	}
	return nil, nil, false
}

// cutPart parses one part. It refuses a length that is encoded in more bytes than needed,
// because each counter has exactly one name.
func cutPart(name []byte) (part string, rest []byte, ok bool) {
	n, size := binary.Uvarint(name)
	if size <= 0 || n > uint64(len(name)-size) || size > 1 && name[size-1] == 0 {
		return "", nil, false
	}
	name = name[size:]
	return string(name[:n]), name[n:], true
}

func addrText(value string) (string, bool) {
	addr, ok := netip.AddrFromSlice([]byte(value))
	return addr.String(), ok && !addr.Is4In6()
}

// appendRoute appends the route as one part, in its canonical spelling. Otherwise a client
// would get a fresh counter for each way to write the same path.
func appendRoute(dst []byte, rt *route.Route) []byte {
	if rt.Method == "" {
		return appendPart(dst, rt.CounterPath)
	}
	dst = binary.AppendUvarint(dst, uint64(len(rt.Method)+1+len(rt.CounterPath)))
	dst = append(dst, rt.Method...)
	dst = append(dst, ' ')
	return append(dst, rt.CounterPath...)
}
