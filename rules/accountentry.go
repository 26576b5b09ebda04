package rules

import (
	"fmt"
	"iter"
	"slices"

	"github.com/ringlimit/ringlimit/internal/rules/document"
)

const accountExample = "{tier: pro, billing_day: 17}"

// Account returns the argument of [New] for an account. Its tier, which may be empty, has the limits that count by
// account. It also applies to the account's keys that have no tier of their own.
func Account(name, tier string) Entry {
	return Entry{name: EntityName{AccountEntity, name}, tier: tier}
}

// InAccount returns a copy of a client's entry whose key belongs to the account, whatever account its requests name.
func (e Entry) InAccount(name string) Entry {
	e.account = name
	return e
}

// ParseAccountBody reads the body of a PUT request for an account, and returns it in canonical form. It does not
// check whether the tier exists; [Set.With] does. The error is an *[Error].
func ParseAccountBody(name string, body []byte) (canonical []byte, err error) {
	return canonicalBody(compileBody(EntityName{AccountEntity, name}, body, false))
}

// AccountsOf yields the names of the accounts in the tier, in no particular order. It may visit every account.
func (s *Set) AccountsOf(tier string) iter.Seq[string] { return s.accounts.inTier(tier) }

// Accounts returns the number of accounts whose entries name the tier.
func (s *Set) Accounts(tier string) int {
	if tier == "" {
		return 0
	}
	return s.accounts.table.InTier(tier)
}

// readAccount reads an account, which looks the same in a file and in a request body.
func (r *reader) readAccount(ed *entityDraft, v *document.Value) {
	fields, ok := r.entries(v, ed.path, accountExample)
	fields = slices.DeleteFunc(fields, isEmptyEntryField)
	if ok && len(fields) == 0 {
		r.report(v.At, ed.path, "is empty; give the account a tier, overrides or a billing_day, like %s", accountExample)
	}
	for _, f := range fields {
		path := document.Join(ed.path, f.Key)
		switch f.Key {
		case "tier":
			r.readTierName(ed, f.Value, path)
		case "billing_day":
			r.readBillingDay(ed, f.Value, path)
		case "overrides":
			r.readOverrides(ed, f.Value, path)
		case "rules", "limit":
			r.report(f.At, path, "cannot be set for an account; put a rule with by: [account] into its tier, and change it with %s", clientFieldExamples["overrides"])
		case "keys", "clients":
			r.report(f.At, path, "cannot be set for an account; name the account in each key's entry, like clients: {key_1: {account: acme}}")
		default:
			r.report(f.At, path, "unknown field; expected one of: tier, overrides, billing_day")
		}
	}
}

func (r *reader) readAccountName(v *document.Value, path string) string {
	name, ok := r.id(v, path, "acme")
	if problem := accountProblem(name); ok && problem != "" {
		r.report(v.At, path, "%s", problem)
	}
	return name
}

// accountProblem checks the name of an account, which is an attribute of its requests.
func accountProblem(name string) string {
	if name == "" {
		return "is empty; give the name of the account"
	}
	return clientProblem(name)
}

// checkAccountRule refuses an account rule in a client's entry. It would replace the account's limit for that key.
func (d *ruleDraft) checkAccountRule(of EntityKind) {
	if of == ClientEntity && isAccountRule(d.by) {
		d.refuse("by", "has account, but a client's own rule counts only that client; move the rule to a tier")
	}
}

// accountJSON is the canonical body of an account.
type accountJSON struct {
	Tier       string                  `json:"tier,omitempty"`
	BillingDay uint8                   `json:"billing_day,omitempty"`
	Overrides  map[string]overrideJSON `json:"overrides,omitempty"`
}

// accountWarnings warns of an account whose tier does not exist, which two concurrent changes can cause.
func (s *Set) accountWarnings(name string) []string {
	e := s.accounts.get(name)
	if !e.exists() || e.tierName() == "" || s.tiers[e.tierName()].exists() {
		return nil
	}
	label := EntityName{AccountEntity, name}.label()
	return []string{fmt.Sprintf("%s: tier: %q does not exist; the tier %s applies", label, e.tierName(), DefaultTier)}
}

// skippedAccountRule describes an account rule that a client seems to get from its tier, although its account
// has no tier.
func (s *Set) skippedAccountRule(client entity) []string {
	if !client.hasAccount || client.tierName() == DefaultTier {
		return nil
	}
	tier := s.tiers[client.tierName()]
	account := s.accounts.get(client.account)
	if !tier.exists() || tier.accountDims == 0 || account.exists() && account.tierName() != "" {
		return nil
	}
	return []string{fmt.Sprintf("the rules of the tier %s that count by account do not apply, because the client's account has no tier; "+
		"write accounts: {NAME: {tier: %[1]s}}", tier.tierName())}
}
