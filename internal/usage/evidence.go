package usage

import (
	"fmt"
	"slices"
	"strings"

	"github.com/ringlimit/ringlimit/internal/advice/explain"
	"github.com/ringlimit/ringlimit/internal/counter"
	"github.com/ringlimit/ringlimit/internal/rules"
	"github.com/ringlimit/ringlimit/internal/rules/match"
	"github.com/ringlimit/ringlimit/internal/status"
	"github.com/ringlimit/ringlimit/limit"
)

// requireEvidence completes a lookup's state. Finding no reason for a denial is not enough to call a customer allowed:
// the lookup must also have seen the customer, and all counters that can deny it.
func requireEvidence(found *status.Lookup) {
	found.CanBan = found.CanBan || !isValue(found.Subject)
	if found.State != status.CustomerAllowed && found.State != status.CustomerUnknown {
		return
	}
	found.StateText = doubtAbout(found)
	if found.StateText != "" {
		found.State = status.CustomerUnknown
	}
}

// doubtAbout says why a lookup cannot tell whether the next request is allowed. It returns "" if there is no doubt.
func doubtAbout(found *status.Lookup) string {
	isOnlyCounted := func(l status.ClientLimit) bool {
		return l.Origin == status.OriginCode && l.Limit == limit.MaxLimit && l.Used > 0
	}
	switch {
	case found.Exempt:
		return ""
	case found.Incomplete:
		return "Some counters could not be read, because a node did not answer in time or because there are too many."
	case found.State == status.CustomerUnknown:
		return "The answer depends on the tier or the account that the requests name."
	case !found.Known:
		return "There is no usage, entry or ban under this name. Check the spelling."
	case slices.ContainsFunc(found.Limits, isOnlyCounted):
		return "The application compares the count with a limit of its own, which the cluster does not know."
	case found.Subject.Kind == status.AddressSubject, usesOnlyCode(found):
		return ""
	}
	for _, rule := range found.Omitted {
		isOfGroup := rule.Needs == counter.ByAccount || strings.HasPrefix(rule.Needs, counter.ByAttribute)
		if isOfGroup && !rule.Shadow {
			return fmt.Sprintf("The customer's own limits allow requests, but the rule %q counts by %s, which only the requests tell. Look that value up too.",
				rule.Name, rule.Needs)
		}
	}
	return ""
}

// usesOnlyCode reports whether all of a customer's usage is under limits in code, which take the place of the rules.
func usesOnlyCode(found *status.Lookup) bool {
	isInCode := func(l status.ClientLimit) bool { return l.Origin == status.OriginCode }
	isUsedRule := func(l status.ClientLimit) bool { return !isInCode(l) && !l.Shared && l.Used > 0 }
	return slices.ContainsFunc(found.Limits, isInCode) && !slices.ContainsFunc(found.Limits, isUsedRule)
}

// omittedRules returns the rules whose counters neither the request nor a search can find. They include the rules of every
// tier that the customer may have.
func omittedRules(set *rules.Set, client *clientState, isSearched bool) (all []status.OmittedRule) {
	req := client.req
	if account := set.AccountOf(&req); account != "" {
		req = withAttribute(req, limit.AccountAttribute, account)
	}
	tiers := []string{req.Tier}
	if len(client.lastTiers) > 0 {
		tiers = client.lastTiers
	} else if req.Tier == "" && !client.plan.hasTier(req.Key == "") {
		tiers = allTiers(set)
	}
	for _, req.Tier = range tiers {
		x, _ := explain.Request(set, &req) // no error: the request was matched
		for _, c := range x.Rules {
			needs := match.Lacks(&c.Rule, &req)
			if needs != "" && !c.Unlimited && (!isSearched || !searchFinds(&req, c.By)) {
				all = append(all, status.OmittedRule{Name: c.Name, Needs: needs, Shadow: c.Shadow})
			}
		}
	}
	return distinct(all)
}

// searchFinds reports whether a search for the customer of req finds the counters of a rule that counts by these values.
func searchFinds(req *limit.Request, by []string) bool {
	switch {
	case slices.Contains(by, counter.ByClient):
		return true
	case slices.Contains(by, counter.ByAccount):
		return req.Attributes[limit.AccountAttribute] != ""
	}
	return slices.Contains(by, counter.ByIP) && isForAddress(req)
}
