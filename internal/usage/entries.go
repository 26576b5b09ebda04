package usage

import (
	"cmp"
	"net/netip"
	"slices"

	"github.com/ringlimit/ringlimit/internal/bans/lists"
	"github.com/ringlimit/ringlimit/internal/customer"
	"github.com/ringlimit/ringlimit/internal/rules"
	"github.com/ringlimit/ringlimit/internal/status"
	"github.com/ringlimit/ringlimit/internal/transport/address"
)

// A lookup names the entries that would ban its customer or raise a limit, so that no caller has to work them out.

// addBanEntry names the own ban of a lookup's subject, or says why there can be none. The lookup must have its blocks
// and CanBan.
func (v *View) addBanEntry(found *status.Lookup, set *rules.Set) {
	switch {
	case found.BanEntry != "": // a descriptor has the ban of its client
	case !found.CanBan:
		found.BanRefusal = cmp.Or(found.BanRefusal, "A ban of this name would not deny its requests.")
	case found.Subject.Kind == status.AccountSubject:
		found.BanEntry = rules.ListEntry{Account: found.Subject.Name}.Name()
	case found.Subject.Kind == status.AddressSubject:
		v.addAddressBan(found, set)
	default:
		found.BanEntry = keyBan(found, set)
	}
}

func keyBan(found *status.Lookup, set *rules.Set) string {
	name, _ := rules.ListEntry{Client: found.Subject.Name}.Entity(rules.BlockedEntity)
	stored, _ := set.Lists().Find(name) // no block has the empty name of an invalid entry
	if slices.ContainsFunc(found.Blocks, func(b status.Block) bool { return b.Entry == stored.Name }) {
		return stored.Name
	}
	return rules.ListEntry{Client: keyInEntry(found, found.Subject.Name)}.Name()
}

// keyInEntry returns the hash of a secret key, because the name of an entry is part of a URL, which proxies log.
func keyInEntry(found *status.Lookup, key string) string {
	if key == found.Key {
		return cmp.Or(found.Hash, key)
	}
	return key
}

// addAddressBan is addBanEntry for an address or a network. A store that counts a visitor by a wide IPv6 network denies
// it if any part of that network is banned. So one client's part is enough, and support staff may ban that.
func (v *View) addAddressBan(found *status.Lookup, set *rules.Set) {
	reader := v.reader(set)
	network, _ := customer.Network(found.Subject.Name)
	client := reader.ClientOf(network)
	isInCode := func(l status.ClientLimit) bool { return l.Origin == status.OriginCode } // shown even after a reset
	isCounted := hasUsage(found) || slices.ContainsFunc(found.Limits, isInCode)
	isVisitor := reader.IsOneClient(network) || network.Addr().Is6() && isCounted
	if !isVisitor {
		found.CanBan = false
		found.BanRefusal = "This network has many clients. To ban all of them, use ringlimit ban and a token with the role full."
		return
	}
	if reader.IsOneClient(network) {
		network = client
	}
	own := banWithin(network, found.Blocks, reader)
	ofNetwork := banWithin(onlyCountedNetwork(found), found.Blocks, reader)
	found.BanEntry = cmp.Or(own, ofNetwork, rules.ListEntry{IP: address.NetworkText(client)}.Name())
}

// onlyCountedNetwork returns the network by which all of a visitor's limits count it, or the zero Prefix. A ban of
// another part of that network is then as good as the visitor's own.
func onlyCountedNetwork(found *status.Lookup) (counted netip.Prefix) {
	for _, l := range found.Limits {
		if l.Shared || l.Used == 0 && l.Origin != status.OriginCode && !isNetwork(l.Subject.Name) {
			continue
		}
		network, _ := customer.Network(l.Subject.Name)
		if !isNetwork(l.Subject.Name) || counted.IsValid() && network != counted {
			return netip.Prefix{}
		}
		counted = network
	}
	return counted
}

// banWithin returns the first entry that bans one client in a network, unless only a published list has that entry.
func banWithin(network netip.Prefix, blocks []status.Block, reader customer.Reader) string {
	for _, b := range blocks {
		banned, _ := customer.Network(b.IP)
		hasOnlyIP := b.Entry == rules.ListEntry{IP: b.IP}.Name()
		if hasOnlyIP && b.Source != string(lists.ListBan) && reader.IsOneClient(banned) && network.Contains(banned.Addr()) {
			return b.Entry
		}
	}
	return ""
}

// raiseEntry names the raise of one of a lookup's limits. The lookup must have its raises.
func (v *View) raiseEntry(found *status.Lookup, target *status.RaiseTarget) string {
	raise := rules.Raise{Rule: target.Rule}
	switch target.Subject.Kind {
	case status.AccountSubject:
		raise.Account = target.Subject.Name
	case status.AddressSubject:
		raise.IP = target.Subject.Name
	default:
		raise.Client = target.Subject.Name
	}
	if v.cfg.Raise != nil {
		if active, isActive := v.cfg.Raise(raise.Name()); isActive {
			return active.Entry
		}
	}
	for _, active := range found.Raises { // the counter and the raise may have different names of the customer
		isOwn := active.Subject.Kind == target.Subject.Kind || active.IP != "" && isAddress(raise.Client)
		if isOwn && active.Rule == target.Rule && !isValue(found.Subject) {
			return active.Entry
		}
	}
	raise.Client = keyInEntry(found, raise.Client)
	return raise.Name()
}
