package usage

import (
	"context"
	"slices"
	"strings"
	"time"

	"github.com/ringlimit/ringlimit/internal/base/address"
	"github.com/ringlimit/ringlimit/internal/base/clientname"
	"github.com/ringlimit/ringlimit/internal/base/wait"
	"github.com/ringlimit/ringlimit/limit"
	"github.com/ringlimit/ringlimit/rules"
	"github.com/ringlimit/ringlimit/status"
)

const (
	maxShownKeys     = 100
	maxShownVariants = 200
	// variantsTime is how long a lookup searches for an account's counters. A person is waiting for it.
	variantsTime = 5 * time.Second

	// An owner has only the deadline of a check to answer, which a busy node can miss. A person can wait longer, so a
	// lookup asks up to lookupTries times, but starts no try after lookupPatience.
	lookupTries    = 4
	lookupPatience = time.Second
	retryPause     = 100 * time.Millisecond
)

// FindCustomer is Lookup for a subject. It adds what takes longer to find: the keys of the account, the account's
// counters for each model or other attribute, and the recent denials. req may have a tier, a route, an IP address and
// attributes.
//
// If the subject has no Kind, its name may be a key, an address or an account. The result is then for the first of
// these that the cluster knows.
func (v *View) FindCustomer(ctx context.Context, subject status.Subject, req limit.Request) (status.Lookup, error) {
	set := v.cfg.Rules()
	var found status.Lookup
	for i, candidate := range readingsOf(subject) {
		reading, err := v.findCustomer(ctx, set, candidate, req, !found.Known)
		switch {
		case err != nil:
			return status.Lookup{}, err
		case found.Known && reading.Known:
			found.Also = appendNew(found.Also, reading.Subject)
		case i == 0 || reading.Known:
			found = reading
		case !found.Known && reading.Incomplete: // the name may be that of an account after all
			markIncomplete(&found)
		}
	}
	if v.cfg.Denied != nil {
		found.Denials = ownDenials(set, &found, v.cfg.Denied(ctx))
	}
	return found, nil
}

// readingsOf returns the subjects that somebody may mean.
func readingsOf(subject status.Subject) []status.Subject {
	if subject.Kind != "" {
		return []status.Subject{subject}
	}
	name := strings.TrimSpace(strings.TrimPrefix(subject.Name, "\uFEFF"))
	first := status.Subject{Kind: status.KeySubject, Name: name}
	if isAddress(name) {
		first.Kind = status.AddressSubject
	}
	return []status.Subject{first, {Kind: status.AccountSubject, Name: name}}
}

func isAddress(text string) bool {
	_, ok := address.ParsePrefix(address.CutKeyPrefix(text))
	return ok
}

// requestOf returns the request that describes a subject to the rules.
func (v *View) requestOf(set *rules.Set, subject status.Subject, req limit.Request) (limit.Request, error) {
	req, err := RequestFor(subject, req)
	if err != nil {
		return req, err
	}
	clientname.Reader{IPv6Prefix: set.IPv6Prefix()}.DefaultIP(&req)
	if v.isHash(req.Key) { // the client's entry may have the plain key
		named := set.CounterReader().Request(&rules.Counted{Client: req.Key})
		req.Key = named.Key
		req.Secret = named.Secret
	}
	return req, req.ValidateQuery()
}

// findCustomer looks up one reading of a name. It lists the cluster's counters only if mayList is true.
func (v *View) findCustomer(ctx context.Context, set *rules.Set, subject status.Subject, req limit.Request, mayList bool) (status.Lookup, error) {
	req, err := v.requestOf(set, subject, req)
	if err != nil {
		return status.Lookup{}, err
	}
	found, err := v.awaitLookup(ctx, set, req, nil)
	if err != nil {
		return status.Lookup{}, err
	}
	if mayList && found.Account != "" && !found.Exempt {
		found, err = v.withAccountCounters(ctx, set, req, &found)
		if err != nil {
			return status.Lookup{}, err
		}
	}
	if subject.Kind != status.AddressSubject || found.Subject.Kind != status.AddressSubject {
		found.Subject = subject
	}
	found.Keys, found.KeyCount = keysOf(set, found.Account)
	found.Known = found.Known || found.KeyCount > 0
	return found, nil
}

// withAccountCounters repeats a lookup with the account's counters that req does not lead to, if there can be any.
func (v *View) withAccountCounters(ctx context.Context, set *rules.Set, req limit.Request, first *status.Lookup) (status.Lookup, error) {
	account, _ := accountRequest(set, withAttribute(req, limit.AccountAttribute, first.Account))
	open := openRules(set, account)
	if len(open) == 0 {
		return *first, nil
	}
	searching, cancel := context.WithTimeout(ctx, variantsTime)
	defer cancel()
	variants, missed := v.findVariants(searching, set, account)
	found, err := v.awaitLookup(ctx, set, req, variants[:min(len(variants), maxShownVariants)])
	if err != nil {
		return status.Lookup{}, err
	}
	if missed != nil || len(variants) > maxShownVariants {
		markIncomplete(&found)
		return found, nil
	}
	found.Omitted = slices.DeleteFunc(found.Omitted, func(o status.OmittedRule) bool { return slices.Contains(open, o.Name) })
	return found, nil
}

// awaitLookup is lookUp, but asks again if an owner has not answered.
func (v *View) awaitLookup(ctx context.Context, set *rules.Set, req limit.Request, variants []limit.Request) (status.Lookup, error) {
	deadline := v.cfg.Now().Add(lookupPatience)
	for try := 1; ; try++ {
		found, err := v.lookUp(ctx, set, req, variants)
		if err != nil || !found.Incomplete || try == lookupTries || v.cfg.Now().After(deadline) {
			return found, err
		}
		if err := wait.Sleep(ctx, retryPause); err != nil {
			return status.Lookup{}, err
		}
	}
}

// markIncomplete records that counters may be missing, any of which might deny the customer.
func markIncomplete(found *status.Lookup) {
	found.Incomplete = true
	if found.State == status.CustomerAllowed {
		found.State = status.CustomerUnknown
	}
}

// keysOf returns the first keys whose entries name the account, and how many there are.
func keysOf(set *rules.Set, account string) (keys []status.Subject, count int) {
	if account == "" {
		return nil, 0
	}
	var names []string
	for client := range rules.Customers(set, rules.ClientEntity) {
		if client.Account == account {
			names = append(names, client.Name)
		}
	}
	slices.Sort(names)
	for _, name := range names[:min(len(names), maxShownKeys)] {
		keys = append(keys, status.Subject{Kind: status.KeySubject, Name: name})
	}
	return keys, len(names)
}

// ownDenials returns the denials that concern a customer. Those of an account include the denials of its keys.
func ownDenials(set *rules.Set, found *status.Lookup, denied []status.Client) []status.Client {
	isAccount := found.Subject.Kind == status.AccountSubject
	var reader *rules.CounterReader
	if isAccount && len(denied) > 0 {
		reader = set.CounterReader()
	}
	return slices.DeleteFunc(denied, func(c status.Client) bool {
		isOfLimit := func(l status.ClientLimit) bool { return l.Rule == c.Rule && l.ListedAs == c.Client }
		switch {
		case c.Subject.Kind == status.AccountSubject:
			return c.Subject.Name != found.Account
		case c.Subject.Kind == status.KeySubject && isAccount:
			req := reader.Request(&rules.Counted{Client: c.Subject.Name})
			return set.AccountOf(&req) != found.Account
		case c.Subject.Name != "":
			return isAccount || !slices.Contains(found.ListedAs, c.Subject.Name)
		}
		return !slices.ContainsFunc(found.Limits, isOfLimit) && !slices.Contains(found.ListedAs, c.Client)
	})
}
