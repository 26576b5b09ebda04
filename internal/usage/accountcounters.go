package usage

import (
	"bytes"
	"context"
	"fmt"
	"maps"
	"slices"

	"github.com/ringlimit/ringlimit/internal/listing"
	"github.com/ringlimit/ringlimit/limit"
	"github.com/ringlimit/ringlimit/rules"
)

// A rule such as by: [account, attribute model] has a counter for each model, and only the counters tell which
// models an account has used. They are spread over the whole cluster, so finding them takes a listing.

// accountRequest returns req for its account as a whole, or false if req has no account.
func accountRequest(set *rules.Set, req limit.Request) (limit.Request, bool) {
	account := set.AccountOf(&req)
	whole := limit.Request{Route: req.Route, Tier: req.Tier, IP: req.IP, Attributes: req.Attributes}
	return withAttribute(whole, limit.AccountAttribute, account), account != "" && req.Limit == nil
}

// openRules returns the names of the account's rules that count by something that the request lacks. The
// request must have an account and no key, so that the rules explain only the account's own limits.
func openRules(set *rules.Set, account limit.Request) (names []string) {
	tiers := []string{account.Tier}
	if account.Tier == "" {
		tiers = append(tiers, set.Tiers()...)
	}
	for _, account.Tier = range tiers {
		x, _ := set.Explain(&account) // the callers refuse an invalid request when they match it
		for _, c := range x.Rules {
			if !c.Unlimited && c.Lacks(&account) != "" {
				names = appendNew(names, c.Name)
			}
		}
	}
	return names
}

// findVariants returns a copy of the account's request for each combination of values that it has a counter for.
// After an error, it returns the copies that it has found so far.
func (v *View) findVariants(ctx context.Context, set *rules.Set, account limit.Request) ([]limit.Request, error) {
	name := account.Attributes[limit.AccountAttribute]
	reader := set.CounterReader()
	found := map[string]map[string]string{}
	err := v.cfg.List(ctx, func(page *listing.Page) error {
		for i := range page.Entries {
			entry := &page.Entries[i]
			if !bytes.Contains(entry.Name, []byte(name)) { // much quicker than Read
				continue
			}
			c, ok := reader.Read(entry.Name, entry.Rule)
			if ok && c.Account == name && c.Client == "" && len(c.Others) > 0 && agrees(&account, c.Others) {
				found[fmt.Sprintf("%q", c.Others)] = c.Others
			}
		}
		return nil
	})
	var variants []limit.Request
	for _, id := range slices.Sorted(maps.Keys(found)) {
		variants = append(variants, routeVariants(account, found[id])...)
	}
	return variants, err
}

// agrees reports whether the values of a counter leave the attributes and the address of req as they are.
func agrees(req *limit.Request, others map[string]string) bool {
	variant := withValues(*req, others)
	for name, value := range req.Attributes {
		if variant.Attributes[name] != value {
			return false
		}
	}
	return !req.IP.IsValid() || variant.IP == req.IP
}
