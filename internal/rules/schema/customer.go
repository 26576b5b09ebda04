package schema

import (
	"slices"

	"github.com/ringlimit/ringlimit/internal/algorithm"
	"github.com/ringlimit/ringlimit/internal/rules/document"
	"github.com/ringlimit/ringlimit/internal/transport/address"
)

const clientExample = "{tier: free, rules: [" + ruleExample + "]}"

// readClient reads a client, which looks the same in a file and in a request body.
func (r *reader) readClient(ed *entityDraft, v *document.Value) {
	fields, ok := r.entries(v, ed.path, clientExample)
	fields = slices.DeleteFunc(fields, isEmptyEntryField)
	if ok && !slices.ContainsFunc(fields, func(f document.Member) bool { return f.Key != "secret" }) {
		r.report(v.At, ed.path, "is empty; give the client a tier or rules, like %s", clientExample)
	}
	for _, f := range fields {
		path := document.Join(ed.path, f.Key)
		switch f.Key {
		case "tier":
			r.readTierName(ed, f.Value, path)
		case "account":
			ed.Account = r.readAccountName(f.Value, path)
		case "rules":
			items, _ := r.items(f.Value, path, "["+ruleExample+"]")
			r.readRules(ed, items, indexed(path))
		case "billing_day":
			r.readBillingDay(ed, f.Value, path)
		case "overrides":
			r.readOverrides(ed, f.Value, path)
		case "secret":
			ed.Secret, _ = r.boolean(f.Value, path)
			ed.Public = !ed.Secret
			if ed.Secret && isNetwork(ed.Name.Name) {
				r.report(f.Value.At, path, "is true, but the client is an IP address or network, which cannot be secret; remove it")
			}
		case "limit":
			r.report(f.At, path, "belongs to a rule; to change the limit of a tier's rule for this client, write %s", clientFieldExamples["overrides"])
		default:
			r.report(f.At, path, "unknown field; expected one of: tier, account, rules, secret, overrides, billing_day")
		}
	}
}

// isNetwork reports whether a client's id is an IP address or network.
func isNetwork(id string) bool {
	text := address.CutKeyPrefix(id)
	if !address.IsPossible(text) {
		return false
	}
	_, ok := address.ParsePrefix(text)
	return ok
}

// isEmptyEntryField reports whether a field of a client or account counts as left out.
func isEmptyEntryField(f document.Member) bool {
	switch f.Key {
	case "tier", "account", "billing_day":
		return f.Value.Kind == document.Null || f.Value.IsBlank()
	case "rules", "secret", "overrides":
		return f.Value.Kind == document.Null
	}
	return false
}

func (r *reader) readTierName(ed *entityDraft, v *document.Value, path string) {
	ed.tierAt = v.At
	ed.Tier = r.asciiName(v, path, "free")
}

// clientFieldExamples has an example for each field of a client entry that is easily put into a rule or a tier.
var clientFieldExamples = map[string]string{
	"billing_day": "billing_day: 17",
	"overrides":   "overrides: {monthly: " + overrideExample + "}",
}

// reportUnknown reports an unknown field of the mapping at path. For a field of a client entry, it says where the
// field belongs. For any other field, it says what is expected.
func (r *reader) reportUnknown(f document.Member, path, expected string) {
	if example, ok := clientFieldExamples[f.Key]; ok {
		r.report(f.At, document.Join(path, f.Key), "belongs to an entry under clients; move it there, like clients: {cust_42: {%s}}", example)
		return
	}
	r.report(f.At, document.Join(path, f.Key), "unknown field; %s", expected)
}

const accountExample = "{tier: pro, billing_day: 17}"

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

func (r *reader) readBillingDay(ed *entityDraft, v *document.Value, path string) {
	day, ok := v.AsInt()
	switch {
	case !ok:
		r.report(v.At, path, "is %s; it must be a day of the month in plain digits, like 17", v.Describe())
	case day < 1 || day > algorithm.MaxBillingDay:
		r.report(v.At, path, "is %d; it must be a day of the month, from 1 to %d", day, algorithm.MaxBillingDay)
	}
	ed.BillingDay = uint8(day)
}
