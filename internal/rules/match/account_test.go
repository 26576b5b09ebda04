package match_test

import (
	"fmt"
	"slices"
	"strings"
	"testing"
	"time"

	"pgregory.net/rapid"

	"github.com/ringlimit/ringlimit/internal/advice/diff"
	"github.com/ringlimit/ringlimit/internal/advice/explain"
	"github.com/ringlimit/ringlimit/internal/customer"
	"github.com/ringlimit/ringlimit/internal/upgrade"
	"github.com/ringlimit/ringlimit/limit"
)

const accountsFile = `
tiers:
  default:
    - {name: rate, algorithm: token_bucket, limit: 1, window: 1s}
    - {name: monthly, by: [account], algorithm: fixed_window, limit: 10, window: month}
  pro:
    - {name: rate, algorithm: token_bucket, limit: 2, window: 1s}
    - {name: monthly, by: [account], algorithm: fixed_window, limit: 20, window: month, scope: global}
  internal:
    - {name: rate, algorithm: token_bucket, limit: 3, window: 1s}
    - {name: no-quota, by: [account], unlimited: true}
accounts:
  acme: {tier: pro, billing_day: 17, overrides: {monthly: {limit: 40, until: 2027-01-01}}}
clients:
  key1: {account: acme}
  key2: {account: acme, tier: internal, billing_day: 3, overrides: {rate: {limit: 4}}}
  key3: {account: solo, tier: internal}
  key4: {account: acme, secret: true}
`

var overrideEnd = time.Date(2027, 1, 1, 0, 0, 0, 0, time.UTC)

func parseAccounts(t *testing.T, text string) *Set {
	t.Helper()
	set, err := Parse("rules.yaml", []byte(text))
	if err != nil {
		t.Fatal(err)
	}
	return set
}

func keyIn(key, account, tier string) limit.Request {
	req := limit.Request{Key: key, Tier: tier}
	if account != "" {
		req.Attributes = limit.ForAccount(account).Attributes
	}
	return req
}

// limitsOfRequest describes the winners of a request like "pro/monthly=40@17 acme".
func limitsOfRequest(set *Set, req limit.Request) string {
	var m Matches
	if err := set.Match(&req, &m); err != nil {
		return err.Error()
	}
	var all []string
	for _, w := range m.Winners {
		text := fmt.Sprintf("%s=%d", w.Rule.FullName(), w.Rule.Limit)
		if name, _ := describeCounter(w.Counter); w.OfAccount() {
			text += fmt.Sprintf("@%d %s", w.Rule.BillingDay, name.Account)
		}
		all = append(all, text)
	}
	slices.Sort(all)
	return strings.Join(all, ", ")
}

func TestLimitsOfAccounts(t *testing.T) {
	set := parseAccounts(t, accountsFile).HashingNames(customer.NewNamer(HashedNames, [16]byte{1}))
	const acme = "pro/monthly=40@17 acme"
	for name, c := range map[string]struct {
		req  limit.Request
		want string
	}{
		"no account":                       {keyIn("new", "", ""), "default/rate=1"},
		"an entry names the account":       {keyIn("key1", "", ""), acme + ", pro/rate=2"},
		"a hashed entry names the account": {limit.Request{Key: "key4", Secret: true}, acme + ", pro/rate=2"},
		"an attribute names the account":   {keyIn("new", "acme", ""), acme + ", pro/rate=2"},
		"the entry wins":                   {keyIn("key1", "other", ""), acme + ", pro/rate=2"},
		"the key has its own tier":         {keyIn("key2", "", ""), "internal/rate=4, " + acme},
		"the request names another tier":   {keyIn("key1", "", "internal"), "internal/rate=3, " + acme},
		"the request names default":        {keyIn("key1", "", "default"), "default/rate=1, " + acme},
		"the account has no entry":         {keyIn("key3", "", ""), "default/monthly=10@0 solo, internal/rate=3"},
		"only the request names a tier":    {keyIn("new", "solo", "pro"), "pro/monthly=20@0 solo, pro/rate=2"},
		"the account as a whole":           {limit.ForAccount("acme"), acme},
	} {
		if got := limitsOfRequest(set, c.req); got != c.want {
			t.Errorf("%s: got %q, want %q", name, got, c.want)
		}
	}
}

// Whatever a key's entry and its request say, the key gets exactly the account limits of its account as a whole.
// Explain agrees with Match.
func TestLawAllKeysHaveTheLimitsOfTheirAccount(t *testing.T) {
	tiers := []string{DefaultTier, "a", "b"}
	rapid.Check(t, func(t *rapid.T) {
		file := fmt.Sprintf("accounts: {acme: {tier: %s, billing_day: 5}}\nclients: {key: {tier: %q, account: acme}}\ntiers:\n",
			rapid.SampledFrom(tiers).Draw(t, "account's tier"), rapid.SampledFrom(append(tiers, "")).Draw(t, "key's tier"))
		for _, tier := range tiers {
			var list []string
			for i := range rapid.IntRange(0, 4).Draw(t, "rules") {
				list = append(list, hourly(fmt.Sprint(tier, i), 5,
					"route_pattern: "+rapid.SampledFrom([]string{"null", "/x", "/y/"}).Draw(t, "pattern"),
					"by: "+rapid.SampledFrom([]string{"[client]", "[account]", "[account, route]", "[account, client]"}).Draw(t, "by"),
					fmt.Sprint("shadow: ", rapid.Bool().Draw(t, "shadow")),
					fmt.Sprint("always: ", rapid.Bool().Draw(t, "always"))))
			}
			file += fmt.Sprintf("  %s: [%s]\n", tier, strings.Join(list, ", "))
		}
		set := parse(t, file)
		route := rapid.SampledFrom([]string{"GET /x", "GET /z", "GET /y/..;/x"}).Draw(t, "route")
		match := func(req limit.Request) (ofAccount, names []string) {
			req.Route = route
			var m Matches
			if err := set.Match(&req, &m); err != nil {
				t.Fatal(err)
			}
			for _, w := range m.Winners {
				names = append(names, w.Rule.Name)
				if w.OfAccount() {
					ofAccount = append(ofAccount, string(w.Counter))
				}
			}
			x, _ := explain.Request(set, &req)
			var explained []string
			for _, c := range x.Rules {
				if c.Applies {
					explained = append(explained, c.Name)
				}
			}
			if !slices.Equal(slices.Sorted(slices.Values(names)), slices.Sorted(slices.Values(explained))) {
				t.Fatalf("Match finds %q, but Explain %q", names, explained)
			}
			return slices.Sorted(slices.Values(ofAccount)), names
		}
		want, all := match(limit.ForAccount("acme"))
		if len(want) != len(all) {
			t.Fatalf("the account as a whole has the limits %q, of which only %d are its own", all, len(want))
		}
		tier := rapid.SampledFrom(append(tiers, "")).Draw(t, "request's tier")
		for _, req := range []limit.Request{keyIn("key", "other", tier), keyIn("new", "acme", tier)} {
			if got, _ := match(req); !slices.Equal(got, want) {
				t.Fatalf("%s has the counters %q, want %q", req.Key, got, want)
			}
		}
	})
}

func TestAnAccountsTierAppliesWithoutClientsOrAccountRules(t *testing.T) {
	set := parsef(t, "{tiers: {default: [%s], pro: [%s]}, accounts: {acme: {tier: pro}}}", hourly("rate", 1), hourly("rate", 2))
	if got := limitsOfRequest(set, keyIn("new", "acme", "")); got != "pro/rate=2" {
		t.Errorf("got %q", got)
	}
}

func TestTheAttributeAccountKeepsItsMeaning(t *testing.T) {
	set := parsef(t, "{tiers: {default: [%s]}, clients: {key: {account: acme}}}", hourly("org", 1, "by: [attribute account]"))
	if got := limitsOfRequest(set, keyIn("key", "", "")); got != "" {
		t.Errorf("without the attribute: got %q", got)
	}
	if got := limitsOfRequest(set, keyIn("key", "other", "")); got != "default/org=1" {
		t.Errorf("with the attribute: got %q", got)
	}
}

func TestMatchingAnAccountDoesNotAllocate(t *testing.T) {
	set := parseAccounts(t, accountsFile)
	req := keyIn("key2", "", "")
	var m Matches
	if n := testing.AllocsPerRun(10, func() { _ = set.At(overrideEnd).Match(&req, &m) }); n > 0 {
		t.Errorf("%v allocations", n)
	}
}

func TestOtherRegionsFindTheVersionOfAnAccount(t *testing.T) {
	set := parseAccounts(t, accountsFile)
	var m Matches
	if err := set.Match(new(limit.ForAccount("acme")), &m); err != nil {
		t.Fatal(err)
	}
	w := m.Winners[0]
	if set.GlobalRules(nil).After(nil, w.Counter, w.Rule.ID()) != w.Rule || set.GlobalRules(nil).WithID(w.Counter, w.Rule.ID()) != w.Rule {
		t.Error("the counter does not lead to the account's rule")
	}
	later := set.At(overrideEnd)
	if r := later.GlobalRules(nil).After([]*Table{&set.Table}, w.Counter, w.Rule.ID()); r.Limit != 20 || r.BillingDay != 17 {
		t.Errorf("after the override, the counter leads to %+v", r.Spec)
	}
	var sum uint64
	for l := range set.GlobalLimits() {
		sum += l.Digest
	}
	if sum != set.GlobalDigest() || sum == later.GlobalDigest() {
		t.Error("the digest does not cover the account's override")
	}
}

// At any time, in any order of calls and after any change, exactly the overrides that have not ended apply.
func TestLawOverridesEnd(t *testing.T) {
	at := func(hour int) time.Time { return overrideEnd.Add(time.Duration(hour) * time.Hour) }
	rapid.Check(t, func(t *rapid.T) {
		set := parsef(t, "tiers: {default: [%s]}", hourly("r", 1))
		ends := map[string]int{}
		keys := []string{"a", "b", "c"}
		earliest := 0
		for range 20 {
			hour := rapid.IntRange(earliest, 6).Draw(t, "hour")
			switch key := rapid.SampledFrom(keys).Draw(t, "key"); rapid.IntRange(0, 3).Draw(t, "action") {
			case 0:
				ends[key] = rapid.IntRange(1, 6).Draw(t, "end")
				body := fmt.Appendf(nil, `{"overrides":{"r":{"limit":9,"until":%q}},"rules":[]}`, at(ends[key]).Format(time.RFC3339))
				set, _ = set.WithLenient(map[EntityName][]byte{{Kind: ClientEntity, Name: key}: body})
			case 1:
				delete(ends, key)
				set, _ = set.WithLenient(map[EntityName][]byte{{Kind: ClientEntity, Name: key}: nil})
			case 2:
				if changes := diff.Sets(set, set.At(at(hour))); len(changes) > 0 {
					t.Fatalf("the time changes the rules: %v", changes)
				}
				set = set.At(at(hour))
				earliest = hour
			}
			for _, key := range keys {
				want := "default/r=1"
				if hour < ends[key] {
					want = "default/r=9"
				}
				if got := limitsOfRequest(set.At(at(hour)), keyIn(key, "", "")); got != want {
					t.Fatalf("%s at hour %d: got %q, want %q", key, hour, got, want)
				}
			}
		}
	})
}

func TestListsMatchAccounts(t *testing.T) {
	set := parseAccounts(t, accountsFile+`
blocked: [{account: acme}, {ip: 192.0.2.1, account: third}, {client: key3, account: other}]
exempt: [{account: other}]`).HashingNames(customer.NewNamer(HashedNames, [16]byte{1}))
	for i, c := range []struct {
		req  limit.Request
		want EntityKind
	}{
		{keyIn("key1", "other", ""), BlockedEntity},
		{limit.Request{Key: "key4", Secret: true}, BlockedEntity},
		{keyIn("new", "acme", ""), BlockedEntity},
		{limit.ForAccount("acme"), BlockedEntity},
		{keyIn("new", "other", ""), ExemptEntity},
		{keyIn("key3", "other", ""), ""},
		{keyIn("ip:192.0.2.1", "", ""), ""},
		{keyIn("ip:192.0.2.1", "third", ""), BlockedEntity},
		{keyIn("acme", "", ""), ""},
	} {
		if got := set.Lists().Listing(&c.req, overrideEnd).Kind; got != c.want {
			t.Errorf("case %d: got %q, want %q", i, got, c.want)
		}
		if blocks := set.Lists().BansOf(&c.req, overrideEnd); (len(blocks) > 0) != (c.want == BlockedEntity) {
			t.Errorf("case %d: BlocksOf returns %v", i, blocks)
		}
	}
}

func TestMistakesWithAccounts(t *testing.T) {
	tiers, _, _ := strings.Cut(accountsFile, "accounts:")
	for text, want := range map[string]string{
		"accounts: {a: {}}":                                                  "is empty; give the account a tier",
		"accounts: {a: {tier: gold}}":                                        `"gold" is unknown`,
		"accounts: {a: {keys: [k]}}":                                         "name the account in each key's entry",
		"accounts: {a: {rules: []}}":                                         "put a rule with by: [account] into its tier",
		"accounts: {a: {tier: pro, overrides: {rate: {limit: 5}}}}":          "give it by: [account]",
		"accounts: {a: {overrides: {monthly: {limit: 5, until: soon}}}}":     "must be a date and time",
		"accounts: {a: {overrides: {monthly: {until: 2027-01-01}}}}":         "give the fields to change",
		"accounts: {a: {overrides: {until: 2027-01-01}}}":                    "put the fields under the name",
		"clients: {k: {tier: pro, overrides: {monthly: {limit: 5}}}}":        "move the override to the account's entry",
		"clients: {k: {rules: [{name: r, by: [account], unlimited: true}]}}": "move the rule to a tier",
		"blocked: [{account: ''}]":                                           "is empty",
	} {
		if _, err := Parse("rules.yaml", []byte(tiers+text)); !strings.Contains(fmt.Sprint(err), want) {
			t.Errorf("%s: got %v, want %q", text, err, want)
		}
	}
	set := parseAccounts(t, accountsFile)
	if _, err := set.With(map[EntityName][]byte{{Kind: TierEntity, Name: "pro"}: nil}); !strings.Contains(fmt.Sprint(err), `is the tier of "acme"`) {
		t.Errorf("deleting an account's tier: %v", err)
	}
	if got := strings.Join(set.Warnings(), "\n"); !strings.Contains(got, "client/key3: the rules of the tier internal that count by account do not apply") {
		t.Errorf("warnings: %s", got)
	}
}

func TestAccountsSurviveRenderingAndPacking(t *testing.T) {
	set := parseAccounts(t, accountsFile+"blocked: [{account: a&b}]")
	if changes := diff.Sets(set, parseAccounts(t, string(set.LimitsJSON()))); len(changes) > 0 {
		t.Errorf("changes: %v", changes)
	}
	for name, body := range set.Entities() {
		if got := upgrade.Unpack(name, upgrade.Pack(name, body)); string(got) != string(body) {
			t.Errorf("%s: got %s, want %s", name, got, body)
		}
	}
	changed := parseAccounts(t, strings.NewReplacer("2027-01-01", "2027-02-01", "solo", "duo").Replace(accountsFile))
	if got := fmt.Sprint(diff.Sets(parseAccounts(t, accountsFile), changed)); !strings.Contains(got, `account: "solo" -> "duo"`) ||
		!strings.Contains(got, "account/acme: overrides.monthly.until") {
		t.Errorf("changes: %s", got)
	}
}
