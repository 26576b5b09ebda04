package raises

import (
	"cmp"
	"net/netip"
	"slices"
	"strings"
	"time"

	"github.com/ringlimit/ringlimit/internal/algorithm"
	"github.com/ringlimit/ringlimit/internal/counter"
	"github.com/ringlimit/ringlimit/internal/customer"
	"github.com/ringlimit/ringlimit/internal/rules/schema"
	"github.com/ringlimit/ringlimit/internal/transport/address"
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

// Found has the raises of the customers of one request or counter.
type Found struct {
	byClient        [4][]*raise // by its key, the address in its key, its hidden name and its hash
	byAccount, byIP []*raise
	passed          time.Time
}

// IsEmpty reports whether the customers have no raises.
func (f *Found) IsEmpty() bool {
	return len(f.byAccount)+len(f.byIP) == 0 && !slices.ContainsFunc(f.byClient[:], func(list []*raise) bool { return len(list) > 0 })
}

// find finds the raises of a customer's key, account and address.
func (s Raises) find(c *customer.Customer) (found Found) {
	if !s.Any() {
		return found
	}
	found.passed = s.Passed
	found.byClient[0] = s.byClient.Get(c.Key)
	if s.byIP.Len() > 0 {
		found.byClient[1] = s.raisesOfKeyAddress(c.Key)
	}
	if s.hidden > 0 {
		found.byClient[2] = s.byClient.Get(string(c.Hidden()))
	}
	if s.hashed > 0 && s.Keys.Namer != nil { // a hashed raise also applies to requests that do not mark the key as secret
		found.byClient[3] = s.byClient.Get(string(c.Hashed()))
	}
	found.byAccount = s.byAccount.Get(c.Account)
	if s.byIP.Len() > 0 && c.IP.IsValid() {
		found.byIP = s.raisesOfAddress(address.Normal(c.IP))
	}
	return found
}

// raisesOfKeyAddress returns the raises of the address that a key is, in any spelling.
func (s Raises) raisesOfKeyAddress(key string) []*raise {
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

func (s Raises) raisesOfAddress(ip netip.Addr) []*raise {
	if ip.Is4() {
		raw := ip.As4()
		return s.byIP.Get(string(raw[:]))
	}
	network, _ := ip.Prefix(s.Prefix.Bits()) // no error: the length fits an IPv6 address
	raw := network.Addr().As16()
	return s.byIP.Get(string(raw[:]))
}

// ForCheck finds the raises of a request's customer without allocating.
func (s Raises) ForCheck(c *customer.Customer) Found {
	found := s.find(c)
	if c.Own() == "" {
		clear(found.byClient[:2])
	}
	return found
}

// Apply returns the rule of a counter with all raises that apply to it and have not ended.
func (f *Found) Apply(name counter.Name, rule *algorithm.Rule) *algorithm.Rule {
	return f.applyWith(name, rule, (*raise).versionOf)
}

// applyWith is Apply with a function that applies one raise.
func (f *Found) applyWith(name counter.Name, rule *algorithm.Rule, apply func(*raise, *algorithm.Rule) *algorithm.Rule) *algorithm.Rule {
	p := name.Cut()
	has := subjectsOf(&p)
	applyAll := func(list []*raise, subject subjects) {
		for _, r := range list {
			isNamed := r.Rule == rule.Name || r.Rule == string(p.Rule)
			if isNamed && has&subject != 0 && !r.Expired(f.passed) {
				rule = apply(r, rule)
			}
		}
	}
	for _, list := range f.byClient {
		applyAll(list, ofClient)
	}
	applyAll(f.byAccount, ofAccount)
	applyAll(f.byIP, ofIP)
	return rule
}

// forCounter finds the raises of the customers that a counter's name has. keysByHash may be nil.
func (s Raises) forCounter(name counter.Name, keysByHash map[string]string) Found {
	p := name.Cut()
	v := p.Values()
	ip, _ := netip.ParseAddr(v.Others[counter.ByIP])
	var c customer.Customer
	key, isKnown := keysByHash[v.Client]
	c.Reset(&limit.Request{Key: cmp.Or(key, v.Client), IP: ip}, s.Keys.Namer, s.Prefix)
	c.Account = v.Account
	if isKnown {
		c.SetHashed(v.Client)
	}
	return s.find(&c)
}

// OfCounter returns a rule with the raises that apply to a counter. It returns the rule itself if no raise is higher.
func (s Raises) OfCounter(name counter.Name, rule *algorithm.Rule) *algorithm.Rule {
	if !s.Any() {
		return rule
	}
	found := s.forCounter(name, nil)
	rule = found.applyWith(name, rule, (*raise).compile) // the rule may be a copy, which must not fill the cache
	return s.forEveryoneWith(name, rule, (*raise).compile)
}

// VersionOf is OfCounter for one of the rules, or a customer's version of one. It returns the same pointer as a check gets.
func (s Raises) VersionOf(name counter.Name, rule *algorithm.Rule, keysByHash map[string]string) *algorithm.Rule {
	if !s.Any() {
		return rule
	}
	found := s.forCounter(name, keysByHash)
	return found.Apply(name, rule)
}

// OfDescriptor returns the rule of an Envoy descriptor with the raises of one of its values. It returns the
// rule itself if no raise is higher.
func (s Raises) OfDescriptor(rule *algorithm.Rule, value string) *algorithm.Rule {
	var c customer.Customer
	c.Reset(&limit.Request{Key: value}, s.Keys.Namer, s.Prefix)
	found := s.find(&c)
	for _, r := range slices.Concat(found.byClient[:]...) {
		if r.Rule == rule.Name && !r.Expired(s.Passed) {
			rule = r.versionOf(rule)
		}
	}
	return rule
}

// OfCustomer returns the raises of a resolved customer's key, account and address. Some may have ended.
func (s Raises) OfCustomer(c *customer.Customer) (all []schema.Raise) {
	found := s.find(c)
	for _, r := range slices.Concat(append(found.byClient[:], found.byAccount, found.byIP)...) {
		if !slices.Contains(all, r.Raise) {
			all = append(all, r.Raise)
		}
	}
	return all
}

// TargetOf returns a Raise with the customer and the rule by which a counter's limit can be raised. It returns
// false if the counter belongs to no single key, account or address.
func TargetOf(name counter.Name) (schema.Raise, bool) {
	p := name.Cut()
	v := p.Values()
	r := schema.Raise{Rule: string(p.Rule)}
	switch has := subjectsOf(&p); {
	case has == 0:
		return schema.Raise{}, false
	case has&ofClient != 0:
		r.Client = v.Client
	case has&ofAccount != 0:
		r.Account = v.Account
	default:
		r.IP = v.Others[counter.ByIP]
	}
	return r, true
}
