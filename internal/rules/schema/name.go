package schema

import (
	"cmp"
	"fmt"
	"iter"
	"slices"
	"strconv"
	"strings"
	"unicode/utf8"

	"github.com/ringlimit/ringlimit/internal/rules/document"
	"github.com/ringlimit/ringlimit/limit"
)

// Limits on the size of the rules, and of each tier or client.
const (
	MaxTiers     = 1_000
	MaxClients   = 100_000
	MaxAccounts  = 100_000
	MaxDomains   = 10_000
	MaxRules     = 1_000 // per tier or client
	MaxBodyBytes = 1 << 20
)

// EntityKind distinguishes tiers, clients, accounts, domains, the list of regions, and the entries of blocked and exempt.
type EntityKind string

const (
	TierEntity   EntityKind = "tier"
	ClientEntity EntityKind = "client"
	DomainEntity EntityKind = "domain" // an Envoy domain; see package descriptor

	AccountEntity EntityKind = "account" // a customer with several keys

	RegionsEntity EntityKind = "regions" // the list of regions, whose name is always RegionList

	BlockedEntity EntityKind = "blocked" // one entry of the list blocked; see ListEntry
	ExemptEntity  EntityKind = "exempt"  // one entry of the list exempt
)

// IsCustomer reports whether entities of this kind are clients or accounts. Both can have a tier, overrides and a
// billing day.
func (k EntityKind) IsCustomer() bool { return k == ClientEntity || k == AccountEntity }

// EntityName names a tier, a client, an account, a domain, the list of regions, or one entry of blocked or exempt. Each
// is written and replicated as a whole.
type EntityName struct {
	Kind EntityKind
	Name string
}

// String returns the name in the form "tier/free" or "client/cust_42".
func (n EntityName) String() string { return string(n.Kind) + "/" + n.Name }

// ParseEntityName parses what String returns.
func ParseEntityName(text string) (EntityName, error) {
	kind, name, _ := strings.Cut(text, "/")
	n := EntityName{EntityKind(kind), name}
	if problem := NameProblem(n); problem != "" {
		return EntityName{}, fmt.Errorf("%.64q %s", text, problem)
	}
	return n, nil
}

// NameProblem says what is wrong with the name of an entity, or returns "".
func NameProblem(n EntityName) string {
	switch n.Kind {
	case TierEntity:
		return asciiNameProblem(n.Name)
	case ClientEntity, BlockedEntity, ExemptEntity, RaiseEntity:
		return clientProblem(n.Name)
	case AccountEntity:
		return accountProblem(n.Name)
	case DomainEntity:
		if n.Name == "" {
			return "is empty; give the domain that Envoy sends"
		}
		return clientProblem(n.Name) // it may be any text, too
	case RegionsEntity:
		if n.Name != RegionList {
			return "is not valid; the list of regions is named regions/" + RegionList
		}
		return ""
	}
	return "is not a tier, client or domain; write tier/NAME, client/ID or domain/NAME"
}

// MaxBytes bounds the body of an entity. A domain is a whole file.
func MaxBytes(kind EntityKind) int {
	if kind == DomainEntity {
		return maxDomainBytes
	}
	return MaxBodyBytes
}

// clientProblem checks a client's id, which is the Key of its requests.
func clientProblem(id string) string {
	switch {
	case id == "":
		return "is empty; give the key that the client sends"
	case len(id) > limit.MaxKeyBytes:
		return fmt.Sprintf("is %d bytes long; at most %d are allowed", len(id), limit.MaxKeyBytes)
	case !utf8.ValidString(id):
		return "is not valid UTF-8"
	}
	return ""
}

// IsList reports whether entities of this kind are entries of blocked or exempt.
func (k EntityKind) IsList() bool { return k == BlockedEntity || k == ExemptEntity }

// MarshalText returns the name in the form "tier/free".
func (n EntityName) MarshalText() ([]byte, error) { return []byte(n.String()), nil }

// UnmarshalText parses what MarshalText returns.
func (n *EntityName) UnmarshalText(text []byte) (err error) {
	*n, err = ParseEntityName(string(text))
	return err
}

// Label returns the entity's name for messages, which stay on one line.
func Label(n EntityName) string {
	if strings.ContainsFunc(n.Name, func(c rune) bool { return !strconv.IsPrint(c) }) {
		return string(n.Kind) + "/" + strconv.Quote(n.Name)
	}
	return n.String()
}

const maxNameBytes = 128

// asciiNameProblem checks the name of a rule or tier. HTTP headers contain names as quoted strings
// (RFC 9651), which are ASCII.
func asciiNameProblem(name string) string {
	unprintable := func(c rune) bool { return c < ' ' || c > '~' }
	switch {
	case name == "":
		return "is empty; give a name, such as free"
	case len(name) > maxNameBytes:
		return fmt.Sprintf("is %d bytes long; at most %d are allowed", len(name), maxNameBytes)
	case strings.ContainsFunc(name, unprintable):
		return fmt.Sprintf("is %q; a name must be printable ASCII, because it is sent in HTTP headers", name)
	}
	return ""
}

// accountProblem checks the name of an account, which is an attribute of its requests.
func accountProblem(name string) string {
	if name == "" {
		return "is empty; give the name of the account"
	}
	return clientProblem(name)
}

// HiddenKey stands for the key of a client with secret: true in messages, which may be logged.
const (
	HiddenKey  = "(secret)"
	secretPath = "clients." + HiddenKey
)

// saysSecret reports whether the value is a client with secret: true.
func saysSecret(v *document.Value) bool {
	is := v.Member("secret")
	if is == nil {
		return false
	}
	secret, ok := is.AsBool()
	return secret && ok
}

// maxKnownTiers is how many tiers an error names at most.
const maxKnownTiers = 10

// KnownTiers says for an error which tiers there are.
func KnownTiers(names []string) string {
	if len(names) == 0 {
		return "there are no tiers"
	}
	slices.Sort(names)
	listed := names[:min(len(names), maxKnownTiers)]
	text := "expected one of: " + strings.Join(listed, ", ")
	if more := len(names) - len(listed); more > 0 {
		text += fmt.Sprintf(" and %d more", more)
	}
	return text
}

// SortedNames returns the names in the order of [TiersFirst].
func SortedNames(names iter.Seq[EntityName]) []EntityName {
	return slices.SortedFunc(names, TiersFirst)
}

// TiersFirst orders names so that the entities which concern the most clients come first, and each kind by name.
func TiersFirst(a, b EntityName) int {
	return cmp.Or(cmp.Compare(b.Kind, a.Kind), cmp.Compare(a.Name, b.Name))
}
