package rules

import (
	"github.com/ringlimit/ringlimit/internal/rules/schema"
)

// Parse parses and compiles a rule file in YAML or JSON. The argument file is the name to use in
// messages. The error is an *[Error] that lists all problems, not just the first. A route_pattern in
// another gateway's syntax is only a warning here, but [match.Table.Check] rejects it. A configuration file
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
