package lists

import (
	"strings"

	"github.com/ringlimit/ringlimit/internal/rules/schema"
)

// storedEntry returns the entry with another name of its key or its IPv6 client if the list has such an entry, and
// otherwise e.
func (s Lists) storedEntry(kind schema.EntityKind, e schema.ListEntry) schema.ListEntry {
	e.IP = s.storedIP(kind, e)
	for _, alias := range s.Rules.Keys().Aliases(e.Client) {
		renamed := e
		renamed.Client = alias
		renamed.Secret = false
		if s.has(kind, renamed) {
			return renamed
		}
	}
	return e
}

// Find returns the name under which an entry of blocked or exempt is stored, if there is such an entry.
// The argument may have any spelling of an address, and a key that is stored as a hash. The error is an
// *[schema.Error] if the name is not valid; [schema.ListEntry] describes the names.
func (s Lists) Find(name schema.EntityName) (schema.EntityName, error) {
	if strings.HasPrefix(name.Name, schema.DigestPrefix) {
		return name, nil
	}
	e, err := schema.ReadListRequest(name, []byte("{}"))
	if err != nil {
		return schema.EntityName{}, err
	}
	return schema.ListEntryName(name.Kind, s.storedEntry(name.Kind, e)), nil
}

// Place reads a request to write an entry of blocked or exempt. It returns the entry to store, which
// has the hash of a secret key. A new entry hides its key as the node's settings say, unless the body has
// "secret": false.
// The error is an *[schema.Error].
func (s Lists) Place(name schema.EntityName, body []byte) (schema.ListEntry, error) {
	e, err := schema.ReadListRequest(name, body)
	switch {
	case err != nil:
		return schema.ListEntry{}, err
	case !e.Secret:
		e = s.storedEntry(name.Kind, e)
		if !s.has(name.Kind, e) && !s.Rules.HasAccount(e.Client) { // the name of an account is no secret
			e.Client = s.Rules.Keys().InNewEntry(e.Client, body)
		}
	case s.has(name.Kind, e) && s.Rules.Keys().Secret(e.Client) != e.Client:
		const text = "cannot be set because the client already has an entry that is not secret; delete that entry first"
		return schema.ListEntry{}, schema.NewError([]schema.Problem{{File: string(name.Kind), Line: 1, Column: 1, Field: "secret", Text: text}})
	default:
		e = s.storedEntry(name.Kind, e)
		if e.Secret {
			e.Client = s.Rules.Keys().Secret(e.Client)
			e.Secret = false
		}
	}
	return e, nil
}

// storedIP returns the IP under which a list has an entry. Each address of an IPv6 client stands for the client's whole
// network, so a ban that was made by one of these names must be changed and lifted by the others too.
func (s Lists) storedIP(kind schema.EntityKind, e schema.ListEntry) string {
	network := s.NetworkOfBan(e.IP)
	table := s.list(kind).byNetwork.table
	if kind != schema.BlockedEntity || table == nil || !network.Addr().Is6() || s.has(kind, e) {
		return e.IP
	}
	_, listed, _ := table.LookupPrefixLPM(network)
	for _, other := range listed.entries {
		hasSameFields := other.Client == e.Client && other.Account == e.Account && other.Route == e.Route
		if hasSameFields && s.NetworkOfBan(other.IP) == network {
			return other.IP
		}
	}
	return e.IP
}
