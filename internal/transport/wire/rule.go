package wire

import (
	"google.golang.org/protobuf/types/known/durationpb"

	ringlimitv1 "github.com/ringlimit/ringlimit/api/ringlimit/v1"
	"github.com/ringlimit/ringlimit/internal/algorithm"
	"github.com/ringlimit/ringlimit/limit"
)

// maxRules bounds the rules that a stream has numbers for. Rules that change are new
// ones, and a stream may live for long.
const maxRules = 4096

// Numbers is the rules that one stream or batch has named, and their numbers. It is
// not safe for concurrent use.
type Numbers struct {
	ids   map[*algorithm.Rule]uint32
	fresh []*ringlimitv1.Rule // those that the client has not heard of
}

// of is the rule's number, and 0 on a nil Numbers.
func (n *Numbers) of(r *algorithm.Rule) uint64 {
	if n == nil {
		return 0
	}
	id, ok := n.ids[r]
	if !ok {
		id = uint32(len(n.ids) + 1)
		if n.ids == nil {
			n.ids = map[*algorithm.Rule]uint32{}
		}
		n.ids[r] = id
		n.fresh = append(n.fresh, ruleMessage(id, r))
	}
	return uint64(id)
}

// take appends the rules that were named for the first time since the last take, as
// the field of a message.
func (n *Numbers) take(b []byte, tag uint64) []byte {
	for _, m := range n.fresh {
		b = appendNested(b, tag, m)
	}
	clear(n.fresh)
	n.fresh = n.fresh[:0]
	return b
}

// Renew begins anew when there are too many: numbers that come again replace the
// rules they had. Call it only between two messages.
func (n *Numbers) Renew() {
	if len(n.ids) > maxRules {
		clear(n.ids)
	}
}

func ruleMessage(id uint32, r *algorithm.Rule) *ringlimitv1.Rule {
	m := &ringlimitv1.Rule{
		Id: id, Name: r.Name, Tier: r.Tier, Algorithm: r.Algorithm.String(), Limit: r.Limit, Burst: r.Burst,
		Calendar: r.Calendar.String(), Timezone: r.Timezone, BillingDay: uint32(r.BillingDay), Estimate: r.Estimate,
		RetryJitter: r.Jitter, Shadow: r.Shadow, PerRequest: r.PerRequest, PerAddress: r.PerAddress,
	}
	if r.Window > 0 {
		m.Window = durationpb.New(r.Window)
	}
	if r.Starts != limit.StartsClock {
		m.Starts = r.Starts.String()
	}
	return m
}

// Rules is the rules that a client has heard of on one stream or in one batch. A
// node may number each anew, so that there are maxRules and those of one message.
type Rules struct{ known map[uint64]*algorithm.Rule }

// learn reads a Rule.
func (k *Rules) learn(s string) error {
	var m ringlimitv1.Rule
	if err := readResponse(s, &m); err != nil {
		return err
	}
	return k.add(&m)
}

func (k *Rules) add(m *ringlimitv1.Rule) error {
	if k.known == nil {
		k.known = map[uint64]*algorithm.Rule{}
	}
	if len(k.known) >= 2*maxRules { // only for a client that does not keep to the protocol
		return errMalformed
	}
	k.known[uint64(m.Id)] = ruleOf(m)
	return nil
}

// find is nil when a verdict names no rule. Of one that was not told only the name is
// known; its waits are spread, as is the default.
func (k *Rules) find(id uint64, name string) *algorithm.Rule {
	if r := k.known[id]; r != nil {
		return r
	}
	if name == "" {
		return nil
	}
	return &algorithm.Rule{Name: name, Jitter: true}
}

// ruleOf compiles a rule, so that it knows how long a month is. What this
// version cannot compile (an algorithm of a later one, a time zone that this machine
// lacks) still has its numbers.
func ruleOf(m *ringlimitv1.Rule) *algorithm.Rule {
	spec := limit.Spec{Limit: m.Limit, Window: m.Window.AsDuration(), Timezone: m.Timezone, Burst: m.Burst, BillingDay: uint8(m.BillingDay)}
	// A name of a later version leaves the zero value.
	_ = parseName(m.Algorithm, &spec.Algorithm, limit.ParseAlgorithm)
	_ = parseName(m.Calendar, &spec.Calendar, limit.ParseCalendar)
	_ = parseName(m.Starts, &spec.Starts, limit.ParseStarts)
	r, err := algorithm.NewRule(spec)
	if err != nil {
		r = &algorithm.Rule{Spec: spec}
	}
	r.Name, r.Tier, r.Jitter, r.Shadow = m.Name, m.Tier, m.RetryJitter, m.Shadow
	r.Estimate, r.PerRequest = m.Estimate, m.PerRequest
	r.PerAddress = m.PerAddress
	return r
}
