package descriptor

import (
	"slices"

	"github.com/ringlimit/ringlimit/internal/customer/keyname"
)

// CountsByValue reports whether the entry has a counter for each value that requests send, such as each API key.
func (e *Entry) CountsByValue() bool { return slices.ContainsFunc(e.trail, (*Entry).isOpen) }

// raise gives a descriptor the raises of its values. It skips the values that the domain spells out, such as the name of
// a plan, because they do not stand for one customer. It also skips hidden names, which any visitor may know.
func (s *Status) raise(req *Request, pairs []Pair) {
	if req.Raise == nil || s.Entry == nil || !s.Counts() {
		return
	}
	rule := s.Limit.Rule
	for i, p := range pairs {
		if s.Entry.trail[i].isOpen() && !keyname.IsHidden(p.Value) {
			rule = req.Raise(rule, p.Value)
		}
	}
	if rule == s.Limit.Rule {
		return
	}
	raised := *s.Limit
	raised.Rule = rule
	raised.Requests = uint32(rule.Limit)
	raised.derive()
	s.Limit = &raised
}
