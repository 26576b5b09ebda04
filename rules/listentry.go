package rules

import (
	"crypto/sha256"
	"fmt"
	"net/netip"
	"strings"
	"time"
)

// Limits on the size of the lists blocked and exempt. Each list has its own.
const (
	MaxListEntries = 150_000
	MaxListRoutes  = 1_000 // entries with a route, which are tried one by one
)

// ListEntry is an entry of the list blocked or exempt. It needs at least one of IP, Client, Account and Route,
// and matches a request if all of those that it has match.
type ListEntry struct {
	IP     string    `json:"ip,omitempty"`     // an address or a network
	Client string    `json:"client,omitempty"` // a key, or its hashed name
	Route  string    `json:"route,omitempty"`  // a pattern, as in route_pattern
	Until  time.Time `json:"until,omitzero"`   // when the entry ends; the zero Time means never
	Secret bool      `json:"secret,omitempty"` // nodes store only the hash of Client

	Account string `json:"account,omitempty"` // matches all keys of the account
	Reason  string `json:"reason,omitempty"`  // a note for operators, which clients never see
}

// Blocked returns the argument of [New] for requests that are always denied. It wins over [Exempt].
func Blocked(entries ...ListEntry) Entry {
	return Entry{name: EntityName{Kind: BlockedEntity}, listed: entries}
}

// Exempt returns the argument of [New] for requests that are never limited or counted.
func Exempt(entries ...ListEntry) Entry {
	return Entry{name: EntityName{Kind: ExemptEntity}, listed: entries}
}

// IsList reports whether entities of this kind are entries of blocked or exempt.
func (k EntityKind) IsList() bool { return k == BlockedEntity || k == ExemptEntity }

// Expired reports whether the entry has ended at the given time.
func (e ListEntry) Expired(now time.Time) bool { return !e.Until.IsZero() && !now.Before(e.Until) }

// Outlasts reports whether the entry ends later than the other entry.
func (e ListEntry) Outlasts(other ListEntry) bool {
	return !other.Until.IsZero() && !e.Expired(other.Until)
}

var (
	nameEscaper   = strings.NewReplacer("%", "%25", "&", "%26")
	nameUnescaper = strings.NewReplacer("%25", "%", "%26", "&")
)

// Name returns the entry's name in the admin API, such as "ip=192.0.2.0/24" or
// "client=monitoring&route=GET /status". In the values, & is written as %26 and % as %25.
func (e ListEntry) Name() string {
	var parts []string
	for _, field := range [][2]string{{"ip", e.IP}, {"client", e.Client}, {"account", e.Account}, {"route", e.Route}} {
		if field[1] != "" {
			parts = append(parts, field[0]+"="+nameEscaper.Replace(field[1]))
		}
	}
	return strings.Join(parts, "&")
}

// Nodes replicate names of up to maxEntityNameBytes. An entry with a longer name is stored under its digest.
const (
	maxEntityNameBytes = 512
	digestPrefix       = "sha256="
)

// entityName returns the name under which the entry is stored. It depends only on what the entry
// matches, so that writes for different addresses never conflict.
func (e ListEntry) entityName(kind EntityKind) EntityName {
	name := e.Name()
	if len(name) > maxEntityNameBytes {
		name = fmt.Sprintf("%s%x", digestPrefix, sha256.Sum256([]byte(name)))
	}
	return EntityName{kind, name}
}

const notANetwork = "is not an IP address or network; write it like 192.0.2.1, 192.0.2.0/24 or 2001:db8::/32"

func networkText(network netip.Prefix) string {
	if network.IsSingleIP() {
		return network.Addr().String()
	}
	return network.String()
}

// listEntry is a compiled ListEntry.
type listEntry struct {
	ListEntry
	route *level // holds the pattern; nil if the entry has no Route
}

// isIPv4Host reports whether the entry has one IPv4 address, and matches nothing else.
func (e *listEntry) isIPv4Host() bool {
	return e.IP != "" && e.Client == "" && e.Account == "" && e.Route == "" && !strings.ContainsAny(e.IP, ":/")
}

func (ed *entityDraft) compileListEntry() entity {
	e := &listEntry{ListEntry: ed.listed}
	if e.Route != "" {
		p := ed.patterns[0]
		if ed.ignoreCase {
			p = p.ToLower()
		}
		e.route = new(level)
		e.route.addByPattern(&rule{pattern: e.Route}, p)
	}
	return e.entity()
}

// body returns the canonical body of a valid entry.
func (e ListEntry) body() []byte {
	if e == (ListEntry{IP: e.IP}) { // most entries of a long list; an address needs no escaping
		return []byte(`{"ip":"` + e.IP + `"}`)
	}
	return encode(e)
}

// entity returns the entry as an entity. Lists do not keep this form, which is several times as large.
func (e *listEntry) entity() entity {
	return entity{plan: new(plan), origin: &origin{template: e.body(), listed: e}}
}
