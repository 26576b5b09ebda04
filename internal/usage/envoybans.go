package usage

import (
	"fmt"
	"net/netip"
	"slices"
	"strings"

	"github.com/ringlimit/ringlimit/internal/customer"
	"github.com/ringlimit/ringlimit/internal/envoy/descriptor"
	"github.com/ringlimit/ringlimit/internal/rules"
	"github.com/ringlimit/ringlimit/internal/status"
	"github.com/ringlimit/ringlimit/limit"
)

// addDescriptorBans adds the bans of the client that the lookup of a descriptor or of its value has found, and names
// the entry that would ban it.
func (v *View) addDescriptorBans(found *status.Lookup, set *rules.Set, rows []row) {
	client := v.clientOfDescriptors(set, found.Subject.Name, rows)
	req, err := v.requestOf(set, client, limit.Request{})
	if err != nil { // there is no client
		return
	}
	v.addBans(found, set, append(accountsIn(rows), req))
	ofClient := *found
	ofClient.Subject = client
	ofClient.CanBan = true
	v.addBanEntry(&ofClient, set)
	found.CanBan = ofClient.CanBan
	found.BanEntry = ofClient.BanEntry
	found.BanRefusal = ofClient.BanRefusal
	bans := set.Lists()
	isBanned := func(req limit.Request) bool { return bans.Listing(&req, v.cfg.Now()).Kind == rules.BlockedEntity }
	isAccountOpen := func(r row) bool { return !slices.ContainsFunc(accountsIn([]row{r}), isBanned) }
	if isBanned(req) || !slices.ContainsFunc(rows, isAccountOpen) {
		found.State = status.CustomerDenied
	}
	if network := onlySentNetwork(set, rows); network != "" {
		found.CanBan = false
		found.BanEntry = ""
		found.BanRefusal = fmt.Sprintf("Envoy sends only the network %s, so a ban of one address in it has no effect there. "+
			"Ban the whole network, or add %s to Envoy's actions and to the domain.", network, descriptor.AddressKey)
	}
}

// accountsIn returns a request for each account in the descriptors of the rows.
func accountsIn(rows []row) (accounts []limit.Request) {
	for _, r := range rows {
		for _, p := range r.envoy.pairs {
			if p.IsAccount() && p.Value != "" {
				accounts = append(accounts, limit.ForAccount(p.Value))
			}
		}
	}
	return accounts
}

// onlySentNetwork returns the narrowest network that Envoy sends in place of a client's address, or "" if Envoy may
// send the address too.
func onlySentNetwork(set *rules.Set, rows []row) string {
	var narrowest netip.Prefix
	for _, r := range rows {
		if !r.envoy.isShared || set.Domain(r.envoy.domain).HasKey(descriptor.AddressKey) {
			return ""
		}
		network, _ := customer.Network(r.envoy.client.Value)
		if network.Bits() > narrowest.Bits() {
			narrowest = network
		}
	}
	if !narrowest.IsValid() {
		return ""
	}
	return narrowest.String()
}

// clientOfDescriptors returns the key, address or account that a ban must name, or the zero Subject if there is none. If
// a user and an account have the same name, it returns the user.
func (v *View) clientOfDescriptors(set *rules.Set, name string, rows []row) status.Subject {
	if slices.ContainsFunc(rows, func(r row) bool { return r.envoy.client.Key != "" && !r.envoy.client.IsAccount() }) {
		return subjectOfName(name)
	}
	if slices.ContainsFunc(rows, func(r row) bool { return r.envoy.client.IsAccount() }) {
		return v.accountNamed(name)
	}
	i := slices.IndexFunc(rows, func(r row) bool { return r.envoy.isSpelled })
	if i < 0 {
		return status.Subject{}
	}
	p := set.Domain(rows[i].envoy.domain).NarrowestClient(rows[i].envoy.pairs)
	if p.IsAccount() {
		return v.accountNamed(p.Value)
	}
	if p.Value == "" || strings.HasPrefix(p.Value, rules.HashedPrefix) && !v.isHash(p.Value) {
		return status.Subject{} // only the lists of denied clients know this hash
	}
	if p.Key == descriptor.NetworkKey && !isAddress(p.Value) {
		return status.Subject{} // the ban of a hash does not match a network
	}
	return subjectOfName(p.Value)
}

// accountNamed returns the zero Subject for a hash, because the ban of an account needs its plain name.
func (v *View) accountNamed(name string) status.Subject {
	if v.isHash(name) || strings.HasPrefix(name, rules.HashedPrefix) {
		return status.Subject{}
	}
	return status.Subject{Kind: status.AccountSubject, Name: name}
}
