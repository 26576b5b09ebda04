package rules

import (
	"slices"

	"github.com/ringlimit/ringlimit/internal/rules/schema"
)

// Parse parses and compiles a rule file in YAML or JSON. The argument file is the name to use in
// messages. The error is an *[Error] that lists all problems, not just the first. A route_pattern in
// another gateway's syntax is only a warning here, but [Set.Check] rejects it. A configuration file
// for Envoy's rate limit service is parsed as by [ParseDomains].
//
// Parse does not check that nodes can store the rules. Use [ParseToStore] for a file that a user has written.
func Parse(file string, data []byte) (*Set, error) {
	return ParseToStore(file, data, func(_ EntityName, body []byte) (int, string) { return len(body), "" })
}

// A Measure returns the number of bytes that nodes would store for a canonical body, and a problem if they could not
// store it. Package upgrade has the one that nodes use.
type Measure func(name EntityName, body []byte) (size int, problem string)

// ParseToStore is like [Parse], but also refuses a file that nodes could not store.
func ParseToStore(file string, data []byte, measure Measure) (*Set, error) {
	b := newSetBuilder(measure)
	if err := schema.ReadFile(file, data, b); err != nil {
		return nil, err
	}
	return b.set, nil
}

// File is the content of a file, with the name to use in error messages.
type File = schema.DomainFile

// ParseDomains parses and compiles configuration files for Envoy's rate limit service. Each file
// defines one domain. If merge is true, several files may add top-level entries to the same domain, in
// the order given. The error is an *[Error].
func ParseDomains(files []File, merge bool, measure Measure) (*Set, error) {
	b := newSetBuilder(measure)
	if err := schema.ReadDomainFiles(files, merge, b); err != nil {
		return nil, err
	}
	return b.set, nil
}

// ParseTierBody parses the body of a PUT request for a tier, and returns the tier's new body in
// canonical form. The request contains either all rules of the tier, {"rules":[…]}, or a single rule.
// A single rule is merged into current, the tier's existing body, which is nil for a new tier:
//
//   - A rule with a name replaces the rule with that name, or is added at the end.
//   - A rule without a name sets the limit for its route_pattern. It replaces the rule with
//     that pattern, and keeps that rule's name and the omitted fields that api/openapi.yaml lists. If no
//     rule has the pattern, the rule is added and named after the pattern. If several rules
//     have it, the rule named after the pattern is replaced; without such a rule, the error
//     lists the candidates.
//
// A route_pattern in another gateway's syntax is rejected, and the error shows how to write it. A
// single rule is also rejected if this version cannot read current, which a newer version may have
// written, because the other rules would be lost. The error is an *[Error].
func ParseTierBody(tier string, body, current []byte) (canonical []byte, err error) {
	return schema.CanonicalTier(tier, body, current)
}

// ParseClientBody reads the body of a PUT request for a client, {"tier":…,"rules":[…]}, and
// returns it in canonical form. It does not check whether the tier exists; [Set.With] does.
// The error is an *[Error].
func ParseClientBody(id string, body []byte) (canonical []byte, err error) {
	return schema.CanonicalBody(EntityName{Kind: ClientEntity, Name: id}, body)
}

// ParseAccountBody reads the body of a PUT request for an account, and returns it in canonical form. It does not
// check whether the tier exists; [Set.With] does. The error is an *[Error].
func ParseAccountBody(name string, body []byte) (canonical []byte, err error) {
	return schema.CanonicalBody(EntityName{Kind: AccountEntity, Name: name}, body)
}

// Check rejects what Parse accepts only for compatibility with older files: patterns in the syntax of
// other gateways, and entries for IP addresses that never apply. It checks the named entities, or all
// entities if names is empty. The error is an *[Error].
func (s *Set) Check(names ...EntityName) error {
	var problems []Problem
	for name, e := range s.entities() {
		if len(names) == 0 || slices.Contains(names, name) {
			for _, m := range e.foreignPatterns {
				problems = append(problems, m.Problem)
			}
		}
	}
	if problems = append(problems, s.unusedProblems(names)...); len(problems) > 0 {
		return schema.NewError(problems)
	}
	return nil
}
