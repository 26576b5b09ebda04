package engine

import (
	"slices"
	"strings"

	"github.com/ringlimit/ringlimit/internal/algorithm"
	"github.com/ringlimit/ringlimit/internal/counter"
	"github.com/ringlimit/ringlimit/internal/customer/keyname"
	"github.com/ringlimit/ringlimit/internal/customer/privacy"
	"github.com/ringlimit/ringlimit/internal/envoy/descriptor"
	"github.com/ringlimit/ringlimit/internal/rules/match"
	"github.com/ringlimit/ringlimit/internal/transport/address"
	"github.com/ringlimit/ringlimit/internal/usage/search"
	"github.com/ringlimit/ringlimit/limit"
)

// noteDenial remembers which of the winners has denied a request, so that a lookup of its key finds the counter.
func (e *Engine) noteDenial(req *limit.Request, winners []match.Winner, v *limit.Verdict) {
	for i := range winners {
		if winners[i].Rule == algorithm.RuleOf(v.Rule) {
			e.noteDenyingCounter(req, winners[i].Counter, v)
			return
		}
	}
}

// noteDenyingCounter is noteDenial for a known counter. A lookup needs no help to find a counter that is named after
// the key, or after the address in the key.
func (e *Engine) noteDenyingCounter(req *limit.Request, name counter.Name, v *limit.Verdict) {
	isOwnAddress := v.Rule.PerAddress && strings.HasPrefix(req.Key, address.KeyPrefix)
	_, isForPreflights := name.CutPreflight() // lookups do not show such counters
	if req.Peek || isOwnAddress || isForPreflights || !name.MayBeOfGroup() {
		return
	}
	e.cfg.Denials.Note(e.cfg.Now(), req.Key, name, v.RetryAfter, func() search.Denial {
		// An account from the key's entry must not be remembered, because the entry may change.
		if c, _ := match.ParseCounter(name); c.Account != "" && c.Account != req.Attributes[limit.AccountAttribute] {
			return search.Denial{}
		}
		return search.Denial{Clients: []string{strings.Clone(e.shownName(req))}}
	})
}

// noteDeniedDescriptor is noteDenial for a descriptor of Envoy. A lookup finds it by its text, or by one of its values.
func (e *Engine) noteDeniedDescriptor(d *descriptor.Descriptor, s *descriptor.Status) {
	e.cfg.Denials.Note(e.cfg.Now(), "", s.Counter(), s.ResetAfter, func() search.Denial {
		text := strings.Clone(privacy.Clip(s.Client(d.Pairs, e.cfg.Privacy.ShowDescriptor)))
		rule := *s.Limit.Rule
		rule.Tier = s.Rule.Tier // the rule of an override has no names
		rule.Name = s.Rule.Name
		denial := search.Denial{Clients: []string{text}, Rule: &rule, Descriptor: text}
		for _, value := range s.SearchValues(d.Pairs) {
			names := e.cfg.Privacy.NamesOfValue(value)
			if !slices.ContainsFunc(names, func(name string) bool { return strings.Contains(text, name) }) {
				continue // the text is clipped
			}
			for _, name := range names {
				if strings.Contains(text, name) || keyname.IsHidden(name) { // a ban has the hidden name of any value
					denial.Clients = append(denial.Clients, strings.Clone(name))
				}
			}
		}
		return denial
	})
}
