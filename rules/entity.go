package rules

import (
	"fmt"
	"strings"
	"unicode/utf8"

	"github.com/ringlimit/ringlimit/limit"
)

// Limits on the size of a [Set], and of each tier or client.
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

// EntityName names a tier, a client or a domain. Each is written and replicated as a whole, with all
// its rules.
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
	if problem := n.problem(); problem != "" {
		return EntityName{}, fmt.Errorf("%.64q %s", text, problem)
	}
	return n, nil
}

func (n EntityName) problem() string {
	switch n.Kind {
	case TierEntity:
		return nameProblem(n.Name)
	case ClientEntity, BlockedEntity, ExemptEntity:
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

// maxBytes bounds the entity's body. A domain is a whole file.
func (n EntityName) maxBytes() int {
	if n.Kind == DomainEntity {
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
