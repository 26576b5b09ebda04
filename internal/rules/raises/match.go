package rules

import (
	"net/netip"
	"slices"
	"strings"

	"github.com/ringlimit/ringlimit/internal/algorithm"
	"github.com/ringlimit/ringlimit/internal/base/address"
	"github.com/ringlimit/ringlimit/internal/counter"
	"github.com/ringlimit/ringlimit/limit"
)

// A customer's raise applies only to counters that have the customer in their names. So all requests that share a
// counter get the same raise, and the raise never gives anything to another customer.

// subjects is a set of the kinds of customers that a raise can name.
type subjects uint8

const (
	ofClient subjects = 1 << iota
	ofAccount
	ofIP
)

// subjectsOf returns the kinds of customers that the name of a counter has.
func subjectsOf(name *counter.Parts) (has subjects) {
	if len(name.Owner) > 0 {
		has = ofClient
	}
	for label := range name.Labels {
		switch string(label) {
		case counter.ByClient:
			has |= ofClient
		case counter.ByAccount:
			has |= ofAccount
		case counter.ByIP:
			has |= ofIP
		case counter.ByBackstop: // it is shared by all keys of an address
			return 0
		}
	}
	return has
}

// customerRaises has the raises of the customers of one request or counter.
type customerRaises struct{ byKey, byKeyAddress, byHidden, byHash, byAccount, byIP []*raise }

func (c *customerRaises) isEmpty() bool {
	return len(c.byKey)+len(c.byKeyAddress)+len(c.byHidden)+len(c.byHash)+len(c.byAccount)+len(c.byIP) == 0
}

// raisesFor finds the raises of a request's customers. hashed is the hash of the key, or nil if the caller does not
// know it. The Set must have raises.
func (s *Set) raisesFor(key string, hashed []byte, account string, ip netip.Addr, m *Matches) (found customerRaises) {
	t := s.raises
	found.byKey = t.byClient.Get(key)
	if t.byIP.Len() > 0 {
		found.byKeyAddress = s.raisesOfKeyAddress(key)
	}
	if t.hidden > 0 {
		found.byHidden = t.byClient.Get(string(m.hidden.of(key)))
	}
	if t.hashed > 0 && s.namer != nil {
		if hashed == nil { // a hashed raise also applies to requests that do not mark the key as secret
			m.raisedKey = s.namer.appendHash(m.raisedKey[:0], key)
			hashed = m.raisedKey
		}
		found.byHash = t.byClient.Get(string(hashed))
	}
	found.byAccount = t.byAccount.Get(account)
	if t.byIP.Len() > 0 && ip.IsValid() {
		found.byIP = s.raisesOfAddress(address.Normal(ip))
	}
	return found
}

// raisesOfKeyAddress returns the raises of the address that a key is, in any spelling.
func (s *Set) raisesOfKeyAddress(key string) []*raise {
	text := strings.TrimPrefix(key, address.KeyPrefix)
	if !address.IsPossible(text) {
		return nil
	}
	addr, ok := address.Parse(text)
	if !ok {
		return nil
	}
	return s.raisesOfAddress(addr)
}

func (s *Set) raisesOfAddress(ip netip.Addr) []*raise {
	if ip.Is4() {
		raw := ip.As4()
		return s.raises.byIP.Get(string(raw[:]))
	}
	network, _ := ip.Prefix(s.networks.ipv6Prefix()) // no error: the length fits an IPv6 address
	raw := network.Addr().As16()
	return s.raises.byIP.Get(string(raw[:]))
}

// applyRaises replaces the rules of the winners with the customers' raised versions. The counters stay.
func (s *Set) applyRaises(q *search, hashed []byte) {
	found := s.raisesFor(q.req.Key, hashed, q.account, q.req.IP, q.m)
	if q.m.hidden.ownKey(q.req) == "" {
		found.byKey = nil
		found.byKeyAddress = nil
	}
	if found.isEmpty() {
		return
	}
	for i := range q.m.Winners {
		w := &q.m.Winners[i]
		if raised := s.raise(&found, w.Counter, w.Rule, (*raise).versionOf); raised != w.Rule {
			w.Rule = raised
			w.byAddress = nil // the tier's backstop would cap the raise
		}
	}
}

// raise returns the rule with all raises that apply to the counter and have not ended. apply applies one of them.
func (s *Set) raise(found *customerRaises, name counter.Name, rule *algorithm.Rule, apply func(*raise, *algorithm.Rule) *algorithm.Rule) *algorithm.Rule {
	p := name.Cut()
	has := subjectsOf(&p)
	applyAll := func(list []*raise, subject subjects) {
		for _, r := range list {
			isNamed := r.Rule == rule.Name || r.Rule == string(p.Rule)
			if isNamed && has&subject != 0 && !r.Expired(s.endings.passed) {
				rule = apply(r, rule)
			}
		}
	}
	applyAll(found.byKey, ofClient)
	applyAll(found.byKeyAddress, ofClient)
	applyAll(found.byHidden, ofClient)
	applyAll(found.byHash, ofClient)
	applyAll(found.byAccount, ofAccount)
	applyAll(found.byIP, ofIP)
	return rule
}

// raisesOfCounter finds the raises of the customers that a counter's name has. keysByHash may be nil.
func (s *Set) raisesOfCounter(name counter.Name, keysByHash map[string]string) customerRaises {
	p := name.Cut()
	v := p.Values()
	ip, _ := netip.ParseAddr(v.Others[counter.ByIP])
	if key, known := keysByHash[v.Client]; known {
		return s.raisesFor(key, []byte(v.Client), v.Account, ip, new(Matches))
	}
	return s.raisesFor(v.Client, nil, v.Account, ip, new(Matches))
}

// RaisedRule returns a rule with the raises that apply to a counter. It returns the rule itself if no
// raise is higher.
func (s *Set) RaisedRule(name counter.Name, rule *algorithm.Rule) *algorithm.Rule {
	if s.raises == nil {
		return rule
	}
	found := s.raisesOfCounter(name, nil)
	rule = s.raise(&found, name, rule, (*raise).compile) // the rule may be a copy, which must not fill the cache
	return s.raiseForEveryone(name, rule, (*raise).compile)
}

// raisedVersion is RaisedRule for a rule of the Set, or a customer's version of one. It returns the same pointer as
// Match does.
func (s *Set) raisedVersion(name counter.Name, rule *algorithm.Rule, keysByHash map[string]string) *algorithm.Rule {
	if s.raises == nil {
		return rule
	}
	found := s.raisesOfCounter(name, keysByHash)
	return s.raise(&found, name, rule, (*raise).versionOf)
}

// RaisedDescriptorRule returns the rule of an Envoy descriptor with the raises of one of its values. It returns the
// rule itself if no raise is higher.
func (s *Set) RaisedDescriptorRule(rule *algorithm.Rule, value string) *algorithm.Rule {
	if s.raises == nil {
		return rule
	}
	found := s.raisesFor(value, nil, "", netip.Addr{}, new(Matches))
	for _, r := range slices.Concat(found.byKey, found.byKeyAddress, found.byHidden, found.byHash) {
		if r.Rule == rule.Name && !r.Expired(s.endings.passed) {
			rule = r.versionOf(rule)
		}
	}
	return rule
}

// RaisesOf returns the raises of a request's key, account and address. Some may have ended.
func (s *Set) RaisesOf(req *limit.Request) (all []Raise) {
	if s.raises == nil {
		return nil
	}
	found := s.raisesFor(req.Key, nil, s.AccountOf(req), req.IP, new(Matches))
	for _, r := range slices.Concat(found.byKey, found.byKeyAddress, found.byHidden, found.byHash, found.byAccount, found.byIP) {
		if !slices.Contains(all, r.Raise) {
			all = append(all, r.Raise)
		}
	}
	return all
}

// RaiseOfCounter returns a Raise with the customer and the rule by which a counter's limit can be raised. It returns
// false if the counter belongs to no single key, account or address.
func RaiseOfCounter(name counter.Name) (Raise, bool) {
	p := name.Cut()
	v := p.Values()
	r := Raise{Rule: string(p.Rule)}
	switch has := subjectsOf(&p); {
	case has == 0:
		return Raise{}, false
	case has&ofClient != 0:
		r.Client = v.Client
	case has&ofAccount != 0:
		r.Account = v.Account
	default:
		r.IP = v.Others[counter.ByIP]
	}
	return r, true
}
