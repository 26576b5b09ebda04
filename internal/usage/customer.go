package usage

import (
	"context"
	"slices"
	"strings"
	"time"

	"github.com/ringlimit/ringlimit/internal/counter"
	"github.com/ringlimit/ringlimit/internal/customer/keytext"
	"github.com/ringlimit/ringlimit/internal/requests"
	"github.com/ringlimit/ringlimit/internal/rules"
	"github.com/ringlimit/ringlimit/internal/rules/match"
	"github.com/ringlimit/ringlimit/internal/status"
	"github.com/ringlimit/ringlimit/internal/timing"
	"github.com/ringlimit/ringlimit/internal/usage/search"
	"github.com/ringlimit/ringlimit/limit"
)

const (
	maxShownKeys = 100

	// An owner has only the deadline of a check to answer, which a busy node can miss. A person can wait longer, so a
	// lookup asks up to lookupTries times, but starts no try after lookupPatience.
	lookupTries    = 4
	lookupPatience = time.Second
	retryPause     = 100 * time.Millisecond
)

// FindCustomer is Lookup for a subject. It adds the keys of the account, and the recent denials and changes. req may have
// a tier, a route, an IP address and attributes.
//
// If the subject has no Kind, its name may be a key, an address, an account, an attribute, a value in Envoy's
// descriptors, or the client of a store. The result is then for the first of these that the cluster knows.
func (v *View) FindCustomer(ctx context.Context, subject status.Subject, req limit.Request) (status.Lookup, error) {
	set := v.cfg.Rules()
	f := &findings{patience: lookupSearchTime}
	found, err := v.findTyped(ctx, set, subject, req, f)
	if err != nil {
		return status.Lookup{}, err
	}
	requireEvidence(&found)
	v.addBanEntry(&found, set)
	v.addShownName(&found, set, f)
	if v.cfg.Recent != nil {
		found.Recent = v.cfg.Recent(ctx)
		found.Denials = ownDenials(set, &found, found.Denials)
		found.Changes = ownChanges(v.reader(set), &found, found.Changes)
	}
	return found, nil
}

// findTyped looks up a subject whose name may have been pasted with spaces around it. They are part of the name only if
// the cluster knows a customer that has them.
func (v *View) findTyped(ctx context.Context, set *rules.Set, subject status.Subject, req limit.Request, f *findings) (status.Lookup, error) {
	trimmed := status.Subject{Name: strings.TrimSpace(strings.TrimPrefix(subject.Name, "\uFEFF"))}
	if subject.Kind != "" || subject == trimmed {
		return v.findLikeliest(ctx, set, subject, req, f)
	}
	found, err := v.findLikeliest(ctx, set, trimmed, req, f)
	if err != nil || isAddress(trimmed.Name) {
		return found, err
	}
	exact, err := v.findLikeliest(ctx, set, subject, req, f)
	if err != nil {
		return status.Lookup{}, err
	}
	if exact.Known {
		return likelier(&exact, &found), nil
	}
	return likelier(&found, &exact), nil
}

// findLikeliest looks up each reading of a subject.
func (v *View) findLikeliest(ctx context.Context, set *rules.Set, subject status.Subject, req limit.Request, f *findings) (status.Lookup, error) {
	readings, err := v.readingsOf(ctx, set, subject, req, f)
	if err != nil {
		return status.Lookup{}, err
	}
	var found status.Lookup
	for i, candidate := range readings {
		reading, err := v.findCustomer(ctx, set, candidate, req, f)
		if err != nil {
			return status.Lookup{}, err
		}
		if i == 0 {
			found = reading
			continue
		}
		found = likelier(&found, &reading)
	}
	return found, nil
}

// likelier returns the reading of a name that somebody more likely means, with the other reading in Also if that is known
// too. A key with only a ban or an entry yields to a descriptor, whose lookup shows the ban too.
func likelier(first, second *status.Lookup) status.Lookup {
	switch {
	case !second.Known:
		first.Incomplete = first.Incomplete || !first.Known && second.Incomplete
		return *first
	case !first.Known:
		return *second
	case second.Subject.Kind == status.DescriptorSubject && !hasUsage(first):
		second.Also = append([]status.Subject{first.Subject}, first.Also...)
		return *second
	}
	first.Also = appendNew(first.Also, second.Subject)
	return *first
}

// readingsOf returns the subjects that somebody may mean. It searches for all of them at once.
func (v *View) readingsOf(ctx context.Context, set *rules.Set, subject status.Subject, req limit.Request, f *findings) ([]status.Subject, error) {
	if subject.Kind == status.KeySubject && v.isHash(subject.Name) && len(set.Domains()) > 0 {
		return v.readingsOfHash(ctx, set, subject, req, f)
	}
	if subject.Kind != "" {
		return []status.Subject{subject}, nil
	}
	name := keytext.Fit(subject.Name)
	first := subjectOfName(name)
	req, err := v.requestOf(set, first, req)
	if err != nil {
		return nil, err
	}
	value := name
	if _, afterName, isPair := strings.Cut(name, "="); isPair {
		value = afterName
	}
	q := v.queryFor(set, v.namesOf(set, req))
	q.Add(&search.Query{Accounts: []string{name}, Attributes: []string{name, value}})
	q.Add(v.descriptorQuery(readEnvoyName(name, false)))
	v.search(ctx, f, q)

	readings := append(v.clientsOfKey(set, name, f), first, status.Subject{Kind: status.AccountSubject, Name: name})
	readings = append(readings, f.attributesWith(name)...)
	if pair := (status.Subject{Kind: status.AttributeSubject, Name: name}); slices.Contains(f.attributesWith(value), pair) {
		readings = append(readings, pair)
	}
	if len(set.Domains()) > 0 {
		readings = append(readings, status.Subject{Kind: status.DescriptorSubject, Name: f.deniedValue(name)})
	}
	return readings, nil
}

// readingsOfHash is readingsOf for a hashed key. The list of bans has a value of Envoy's descriptors in that form too.
func (v *View) readingsOfHash(ctx context.Context, set *rules.Set, hash status.Subject, req limit.Request, f *findings) ([]status.Subject, error) {
	req, err := v.requestOf(set, hash, req)
	if err != nil {
		return nil, err
	}
	q := v.queryFor(set, v.namesOf(set, req))
	q.Add(v.descriptorQuery(readEnvoyName(hash.Name, true)))
	v.search(ctx, f, q)
	return []status.Subject{hash, {Kind: status.DescriptorSubject, Name: f.deniedValue(hash.Name)}}, nil
}

// requestOf returns the request that describes a subject to the rules.
func (v *View) requestOf(set *rules.Set, subject status.Subject, req limit.Request) (limit.Request, error) {
	req, err := RequestFor(subject, req)
	if err != nil {
		return req, err
	}
	v.reader(set).DefaultIP(&req)
	if v.isHash(req.Key) { // the client's entry may have the plain key
		named := set.CounterReader().Request(&match.Counted{Values: counter.Values{Client: req.Key}})
		req.Key = named.Key
		req.Secret = named.Secret
	}
	return req, requests.ValidateQuery(&req)
}

// findCustomer looks up one reading of a name.
func (v *View) findCustomer(ctx context.Context, set *rules.Set, subject status.Subject, req limit.Request, f *findings) (status.Lookup, error) {
	if isValue(subject) {
		return v.awaitLookup(ctx, f, func() (status.Lookup, error) { return v.lookUpValue(ctx, set, subject, f) })
	}
	req, err := v.requestOf(set, subject, req)
	if err != nil {
		return status.Lookup{}, err
	}
	found, err := v.awaitLookup(ctx, f, func() (status.Lookup, error) { return v.lookUp(ctx, set, req, f) })
	if err != nil {
		return status.Lookup{}, err
	}
	// The address that a server has made is cut to its network, so it would not find the keys with the whole address.
	isUsedKey := func(l status.ClientLimit) bool { return l.Subject.Kind == status.KeySubject && l.Used > 0 }
	isOfNetwork := func(l status.ClientLimit) bool { return isNetwork(l.Subject.Name) }
	hasOtherName := slices.ContainsFunc(found.Limits, isUsedKey) || slices.ContainsFunc(found.Limits, isOfNetwork)
	if subject.Kind != status.AddressSubject || found.Subject.Kind != status.AddressSubject || hasOtherName {
		found.Subject = subject
	}
	if subject.Kind == status.AddressSubject { // the lookup may have read the address as a key
		isCovered := func(l status.ClientLimit) bool { return l.CanReset && isResetWith(subject, &l) }
		found.CanReset = found.CanReset || slices.ContainsFunc(found.Limits, isCovered)
	}
	found.Keys, found.KeyCount = keysOf(set, found.Account)
	found.Known = found.Known || found.KeyCount > 0
	return found, nil
}

// awaitLookup repeats a lookup if an owner has not answered a peek. A search has been patient already.
func (v *View) awaitLookup(ctx context.Context, f *findings, lookUp func() (status.Lookup, error)) (status.Lookup, error) {
	deadline := v.cfg.Now().Add(lookupPatience)
	for try := 1; ; try++ {
		found, err := lookUp()
		if err != nil || !found.Incomplete || f.isIncomplete() || try == lookupTries || v.cfg.Now().After(deadline) {
			return found, err
		}
		if err := timing.Sleep(ctx, retryPause); err != nil {
			return status.Lookup{}, err
		}
	}
}

// keysOf returns the first keys whose entries name the account, and how many there are.
func keysOf(set *rules.Set, account string) (keys []status.Subject, count int) {
	if account == "" {
		return nil, 0
	}
	names := slices.Sorted(set.KeysOfAccount(account))
	for _, name := range names[:min(len(names), maxShownKeys)] {
		keys = append(keys, status.Subject{Kind: status.KeySubject, Name: name})
	}
	return keys, len(names)
}

// ownDenials returns the denials that concern a customer. Those of an account include the denials of its keys.
func ownDenials(set *rules.Set, found *status.Lookup, denied []status.Client) []status.Client {
	isAccount := found.Subject.Kind == status.AccountSubject
	var reader *match.CounterReader
	if isAccount && len(denied) > 0 {
		reader = set.CounterReader()
	}
	return slices.DeleteFunc(denied, func(c status.Client) bool {
		isOfLimit := func(l status.ClientLimit) bool { return l.Rule == c.Rule && l.ListedAs == c.Client }
		switch {
		case isValue(found.Subject) || isValue(c.Subject):
			return !slices.ContainsFunc(found.Limits, isOfLimit)
		case c.Subject.Kind == status.AccountSubject:
			return c.Subject.Name != found.Account
		case c.Subject.Kind == status.KeySubject && isAccount:
			req := reader.Request(&match.Counted{Values: counter.Values{Client: c.Subject.Name}})
			return set.AccountOf(&req) != found.Account
		case c.Subject.Name != "":
			return isAccount || !slices.Contains(found.ListedAs, c.Subject.Name)
		}
		return !slices.ContainsFunc(found.Limits, isOfLimit) && !slices.Contains(found.ListedAs, c.Client)
	})
}
