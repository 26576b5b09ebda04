package node

import (
	"cmp"
	"fmt"
	"slices"
	"strings"
)

const (
	// tierQuota is the limit of a rule that the customers override. It would deny most of their calls.
	tierQuota = fullQuota / 10
	// pairBillingDay is the day of the month on which a pairWindow ends during a run.
	pairBillingDay = 24
	// unlimitedRoute has a rule that replaces all rules without always: true.
	unlimitedRoute = "export"
	// shadowRule is the name of the rule with shadow: true.
	shadowRule = "trial"
	// twinSuffix ends the name of a tier that shares the counters of another tier.
	twinSuffix = "-twin"
)

// unlimitedRules are the names of the rules that count nothing.
var unlimitedRules = []string{"route", "rest"}

// A pairRule is a rule that can be written for a tier or for an Envoy domain.
type pairRule struct {
	name      string
	algorithm string
	limit     int64
	shadow    bool
}

func (p *featurePair) rules(quota int64) []pairRule {
	var all []pairRule
	for i, algorithm := range p.algorithms {
		all = append(all, pairRule{name: costRules[i], algorithm: algorithm, limit: quotaOf(i, quota)})
	}
	if p.concurrency {
		all = append(all, pairRule{name: "slots", algorithm: "concurrency", limit: pairSlots})
	}
	if p.shadow {
		all = append(all, pairRule{name: shadowRule, algorithm: p.algorithms[0], limit: shadowQuota, shadow: true})
	}
	return all
}

// countsBy returns what a rule of a tier counts by.
func (p *featurePair) countsBy(rule string) string {
	switch {
	case rule == costRules[1] && p.several:
		return "attribute org"
	case len(p.by) > 0:
		return strings.Join(p.by, ", ")
	}
	return "client"
}

// hasMonths reports whether fixed windows are calendar months.
func (p *featurePair) hasMonths() bool { return p.billingDay && !p.envoy }

// windowEnds reports whether the rule costRules[i] starts again from zero during a run. A month does so only on a
// billing day of a client or account.
func (p *featurePair) windowEnds(i int) bool {
	return p.algorithms[i] == "fixed_window" && (!p.hasMonths() || slices.Contains([]string{"client", "account"}, p.countsBy(costRules[i])))
}

// usesBillingDay reports whether the first rule follows the billing day. Otherwise the day must change nothing.
func (p *featurePair) usesBillingDay() bool { return p.hasMonths() && p.windowEnds(0) }

func (p *featurePair) hasTwinTiers() bool { return p.counter && !p.addsCounter }

func (p *featurePair) countsEveryone() bool { return slices.Contains(p.by, "everyone") }

func (p *featurePair) countsAccounts() bool { return slices.Contains(p.by, "account") }

// customerNames returns the names of all customers that may have a ledger.
func (p *featurePair) customerNames() []string {
	names := []string{lateDemand.name}
	for _, d := range p.demands {
		names = append(names, d.name)
	}
	return names
}

// tierOf returns the tier of a customer. If rules count everyone, each ledger needs a tier of its own.
func (p *featurePair) tierOf(customer string) string {
	if p.countsEveryone() && slices.Contains(p.customerNames(), customer) {
		return p.tier + "-" + customer
	}
	return p.tier
}

// fields returns the fields that are the same in a tier and in a domain. With on_failure: deny, only owners admit.
func (p *featurePair) fields(r pairRule) string {
	fields := "on_failure: deny, algorithm: " + strings.Replace(r.algorithm, leakyQueue, "leaky_bucket", 1)
	fields = strings.Replace(fields, firstRequest, "fixed_window, starts: first_request", 1)
	if p.global {
		fields += ", scope: global"
	}
	if r.algorithm == "concurrency" {
		return fields
	}
	window := pairWindow.String()
	if r.algorithm == "fixed_window" && p.hasMonths() {
		window = "month"
	}
	fields += fmt.Sprintf(", window: %s, durability: %s", window, p.durability)
	fields += r.burstField()
	if p.holdsCosts() {
		fields += fmt.Sprint(", estimate: ", callEstimate)
	}
	return fields
}

// burstField gives a leaky bucket room for its whole limit.
func (r pairRule) burstField() string {
	if !strings.HasPrefix(r.algorithm, "leaky") {
		return ""
	}
	return fmt.Sprint(", burst: ", r.limit-1)
}

func (p *featurePair) writeDomain(domains *strings.Builder, quota int64) {
	fmt.Fprintf(domains, "  %s:\n    descriptors:\n", p.tier)
	for _, r := range p.rules(quota) {
		fmt.Fprintf(domains, "      - {key: %s, shadow_mode: %t, rate_limit: {requests_per_unit: %d, %s}}\n",
			r.name, r.shadow, r.limit, p.fields(r))
	}
	if p.blocks {
		domains.WriteString("      - {key: attempts, rate_limit: {requests_per_unit: 1, unit: second, block_for: 1h}}\n")
	}
}

func (p *featurePair) writeTiers(tiers *strings.Builder, quota int64) {
	names := []string{p.tier}
	if p.countsEveryone() {
		for _, customer := range p.customerNames() {
			names = append(names, p.tierOf(customer))
		}
	}
	for _, tier := range names {
		list := p.tierRules(tier, quota)
		fmt.Fprintf(tiers, "  %s:\n%s", tier, list)
		if p.hasTwinTiers() {
			fmt.Fprintf(tiers, "  %s:\n%s", tier+twinSuffix, list)
		}
	}
}

// tierRules returns the list of rules for a tier and its twin.
func (p *featurePair) tierRules(tier string, quota int64) string {
	var list strings.Builder
	write := func(name, fields string) {
		shared := p.hasTwinTiers() || p.addsCounter && quota != fullQuota
		if shared && name != shadowRule { // a shadow rule cannot share a counter
			fields += ", counter: " + tier + name
		}
		fmt.Fprintf(&list, "    - {name: %s, %s}\n", name, fields)
	}
	if p.blocks && tier == p.tier {
		write("attempts", p.blockingFields())
	}
	for _, r := range p.rules(quota) {
		if p.overrides && r.name == costRules[0] {
			r.limit = tierQuota
		}
		fields := fmt.Sprintf("by: [%s], shadow: %t, limit: %d, %s", p.countsBy(r.name), r.shadow, r.limit, p.fields(r))
		if r.algorithm == "leaky_bucket" {
			fields += ", delay: false"
		}
		if p.always {
			fields += ", always: true"
		}
		write(r.name, fields)
	}
	if p.always {
		fmt.Fprintf(&list, "    - {name: route, route_pattern: %s, by: [%s], unlimited: true}\n", unlimitedRoute, p.countsBy("route"))
	}
	if len(p.by) > 0 { // or the rule of the default tier would count the client
		list.WriteString("    - {name: rest, unlimited: true}\n")
	}
	return list.String()
}

// writeCustomers writes the accounts, overrides and billing days of the pair's customers.
func (p *featurePair) writeCustomers(clients, accounts *strings.Builder, quota int64) {
	var terms string
	if p.overrides {
		first := p.rules(quota)[0]
		terms += fmt.Sprintf(", overrides: {%s: {limit: %d%s, until: 2100-01-01}}", first.name, first.limit, first.burstField())
	}
	if p.billingDay {
		terms += fmt.Sprint(", billing_day: ", pairBillingDay)
	}
	for _, customer := range p.customerNames() {
		name := p.tier + "-" + customer
		if p.countsAccounts() {
			fmt.Fprintf(clients, "  %s: {account: %[1]s}\n", name)
		}
		switch {
		case p.countsAccounts() && p.hasTwinTiers(): // without a tier, so that requests can name either twin
			fmt.Fprintf(accounts, "  %s: {%s}\n", name, cmp.Or(strings.TrimPrefix(terms, ", "), "billing_day: 1"))
		case p.countsAccounts():
			fmt.Fprintf(accounts, "  %s: {tier: %s%s}\n", name, p.tier, terms)
		case terms != "":
			fmt.Fprintf(clients, "  %s: {tier: %s%s}\n", name, p.tierOf(customer), terms)
		}
	}
}

// pairRules returns the rule file for the pairs.
func pairRules(pairs []*featurePair, quota int64) string {
	var tiers, clients, accounts, domains strings.Builder
	for _, p := range pairs {
		if p.envoy {
			p.writeDomain(&domains, quota)
			continue
		}
		p.writeTiers(&tiers, quota)
		p.writeCustomers(&clients, &accounts, quota)
	}
	return listRules + fmt.Sprintf(`
regions:
  near: {connect: ["%s:7705", "%s:7705", "%s:7705"]}
  far: {connect: ["%s:7705"]}
tiers:
  default:
    - {name: hoard, algorithm: fixed_window, limit: 1000000, window: month, on_failure: deny}
%s
clients:
%s
accounts:
%s
domains:
  unused: {descriptors: [{key: unused}]}
%s`, host(0), host(1), host(2), host(farHost), &tiers, &clients, &accounts, &domains)
}
