package consequence

import (
	"fmt"
	"strings"
	"testing"
	"time"

	"github.com/ringlimit/ringlimit/internal/rules"
)

var now = time.Date(2027, 1, 1, 0, 0, 0, 0, time.UTC)

const plans = `
tiers:
  default: [{name: rate, algorithm: token_bucket, limit: 5, window: 1s}]
  free: [{name: monthly, by: [account], algorithm: fixed_window, limit: 100, window: month}]
  pro: [{name: monthly, by: [account], algorithm: fixed_window, limit: 1000, window: month}]
  solo: [{name: daily, route_pattern: "POST /v1/{x}", by: [client, "attribute model"], algorithm: fixed_window, limit: 10, window: day}]
accounts:
  acme: {tier: pro}
  big: {tier: pro, overrides: {monthly: {limit: 2000}}}
clients:
  key_1: {account: acme}
  key_2: {account: acme}
  lone: {tier: solo}
`

func parse(t testing.TB, file string) *rules.Set {
	t.Helper()
	set, err := rules.Parse("rules.yaml", []byte(file))
	if err != nil {
		t.Fatal(err)
	}
	return set
}

// text returns a report as lines. Each warning starts with "!".
func text(r Report) string {
	lines := r.Effects
	for _, warning := range r.Warnings {
		lines = append(lines, "!"+warning)
	}
	return strings.Join(lines, "\n")
}

func TestEditsOfARuleFile(t *testing.T) {
	const proRule = "pro: [{name: monthly, by: [account], algorithm: fixed_window, limit: 1000, window: month}]"
	for _, c := range []struct {
		name, from, to string
		want           []string // the beginning of each line
	}{
		{"nothing", "", "", nil},
		{"a higher limit", "limit: 1000", "limit: 1500", []string{`tier/pro: the limit of "monthly" changes from 1000 to 1500`}},
		{"a renamed rate", "name: rate", "name: burst", nil},
		{"a shared counter", "pro: [{", "pro: [{counter: shared, ", nil},
		{"a renamed quota", "free: [{name: monthly", "free: [{name: month",
			[]string{`!tier/free: the quota "month" replaces "monthly", so everybody's usage starts again at zero`}},
		{"another algorithm", "fixed_window, limit: 10, window: day", "sliding_window_counter, limit: 10, window: 24h",
			[]string{`!tier/solo: the quota "daily" gets a new counter, so everybody's usage`}},
		{"a quota in shadow", "free: [{", "free: [{shadow: true, ", []string{`!tier/free: all keys in the tier lose the quota "monthly"`}},
		{"a short window", "limit: 100, window: month", "limit: 100, window: 1s", []string{`!tier/free: all keys in the tier lose`}},
		{"a second quota", proRule, strings.Replace(proRule, "}]", "}, {name: day, by: [ip], algorithm: fixed_window, limit: 7, window: day}]", 1),
			[]string{`tier/pro: gets the quota "day", with a limit of 7`}},
		{"a deleted account", "  acme: {tier: pro}\n", "", []string{
			`!account/acme: is deleted, but is still the account of 2 keys`,
			`!account/acme: its keys lose the quota "monthly", because the entry is deleted`}},
		{"an account without its tier", "acme: {tier: pro}", "acme: {billing_day: 3}",
			[]string{`!account/acme: its keys lose the quota "monthly", because the entry no longer has the tier pro`}},
		{"a downgrade", "acme: {tier: pro}", "acme: {tier: free}", []string{
			`account/acme: the limit of "monthly" changes from 1000 to 100`}},
		{"a misspelled account", "key_1: {account: acme}", "key_1: {account: Acme}", []string{
			`!client/key_1: loses the quota "monthly"`, `!client/key_1: the account "Acme" has no entry; did you mean "acme"?`}},
		{"a tier on the key", "clients:", "clients:\n  new: {tier: pro, account: other, secret: true}", []string{
			`!client/(secret): does not get the quota "monthly" of the tier pro`, `!client/(secret): the account "other" has no entry`}},
		{"a deleted client", "  lone: {tier: solo}\n", "", []string{`!client/lone: loses the quota "daily", because the entry is deleted`}},
		{"a temporary override", "{limit: 2000}", "{limit: 2000, temporary: {limit: 9000, until: 2027-01-02}}",
			[]string{`account/big: the limit of "monthly" changes from 2000 to 9000 until 2027-01-02T00:00:00Z, and then returns to 2000`}},
		{"a replaced override", "{limit: 2000}", "{limit: 9000, until: 2027-01-02}", []string{
			`account/big: the limit of "monthly" changes from 2000 to 9000 until 2027-01-02T00:00:00Z, and then returns to 1000`,
			`!account/big: the permanent override of "monthly" is removed`}},
		{"an override for a misspelled account", "accounts:", "accounts:\n  Acme: {overrides: {monthly: {limit: 5}}}",
			[]string{`!account/Acme: had no entry before, and has no tier; did you mean "acme"?`}},
		{"an account as a key", "clients:", "clients:\n  acme: {tier: default}", []string{`!client/acme: this is the name of an account`}},
		{"a key that is named like its account", "clients:", "clients:\n  acme: {account: acme}", []string{`client/acme: gets the quota "monthly"`}},
		{"blocks", "clients:", "blocked: [{client: acme}, {account: BIG}, {account: big}, {client: key_1}]\nclients:", []string{
			`!blocked/account=BIG: the account "BIG" has no entry; did you mean "big"?`, `!blocked/client=acme: this is the name of an account`}},
	} {
		t.Run(c.name, func(t *testing.T) {
			got := text(Of(parse(t, plans), parse(t, strings.Replace(plans, c.from, c.to, 1)), now))
			lines := strings.FieldsFunc(got, func(c rune) bool { return c == '\n' })
			if len(lines) != len(c.want) {
				t.Fatalf("got\n%s\nwant\n%s", got, strings.Join(c.want, "\n"))
			}
			for i, line := range lines {
				if !strings.HasPrefix(line, c.want[i]) {
					t.Errorf("got\n%s\nwant\n%s", line, c.want[i])
				}
			}
		})
	}
}

func TestChangesOfAnAccountWithOverrides(t *testing.T) {
	const raised = "{tier: pro, overrides: {monthly: {limit: 2000, temporary: {limit: 9000, until: 2027-01-02}}}}"
	const stays = `account/acme: the limit of "monthly" stays at 9000 until `
	for _, c := range []struct{ before, from, to, want string }{
		{raised, "2000", "20000", stays + "2027-01-02T00:00:00Z, and then returns to 20000"},
		{raised, "01-02", "01-09", stays + "2027-01-09T00:00:00Z, and then returns to 2000"},
		{raised, "tier: pro", "tier: pro, billing_day: 3", ""},
		{"{tier: free, overrides: {monthly: {limit: 200}}}", "free", "pro",
			`!account/acme: keeps its override of "monthly", so its permanent limit is 200, although the tier pro allows 1000`},
		{"{tier: free, overrides: {monthly: {limit: 200, temporary: {limit: 9000, until: 2027-01-02}}}}", "free", "pro",
			`!account/acme: keeps its override of "monthly", so its permanent limit is 200, although the tier pro allows 1000`},
		{"{tier: default}", "}", ", overrides: {speed: {burst: 50, until: 2027-01-02}}}",
			`account/acme: the burst of "speed" changes from 20 to 50 until 2027-01-02T00:00:00Z, and then returns to 20`},
		{"{tier: default, overrides: {speed: {burst: 30, temporary: {burst: 50, until: 2027-01-02}}}}", "30", "40",
			`account/acme: the burst of "speed" stays at 50 until 2027-01-02T00:00:00Z, and then returns to 40`},
	} {
		const speed = "default: [{name: speed, by: [account], algorithm: token_bucket, limit: 5, burst: 20, window: 1s}, "
		before := strings.NewReplacer("acme: {tier: pro}", "acme: "+c.before, "default: [", speed).Replace(plans)
		after := strings.Replace(before, "acme: "+c.before, "acme: "+strings.Replace(c.before, c.from, c.to, 1), 1)
		if got := text(Of(parse(t, before), parse(t, after), now)); got != c.want {
			t.Errorf("from %s to %s: got\n%s\nwant\n%s", c.from, c.to, got, c.want)
		}
	}
}

func TestARuleThatHidesTheQuotaOfTheDefaultTier(t *testing.T) {
	const file = "tiers:\n  default: [{name: daily, algorithm: fixed_window, limit: 9, window: day}]\n  a: []\n  b: []\n"
	after := strings.Replace(file, "b: []", "b: [{name: rate, priority: 1, algorithm: token_bucket, limit: 5, window: 1s}]", 1)
	if got, want := text(Of(parse(t, file), parse(t, after), now)), `!tier/b: all keys in the tier lose the quota "daily"`; got != want {
		t.Errorf("got %s, want %s", got, want)
	}
}

// manyKeys returns plans with more keys. account returns the account of each.
func manyKeys(t testing.TB, count int, account func(i int) string) *rules.Set {
	t.Helper()
	changes := map[rules.EntityName][]byte{}
	for i := range count {
		changes[rules.EntityName{Kind: rules.ClientEntity, Name: fmt.Sprintf("k\n%d", i)}] = fmt.Appendf(nil, `{"account":%q,"rules":[]}`, account(i))
	}
	set, err := parse(t, plans).With(changes)
	if err != nil {
		t.Fatal(err)
	}
	return set
}

func TestLargeChangesHaveShortReports(t *testing.T) {
	before := manyKeys(t, 1500, func(int) string { return "acme" })
	after := manyKeys(t, 1500, func(i int) string { return fmt.Sprint("gone", i) })
	warnings := Of(before, after, now).Warnings
	first, last := `client/"k\n0" and 1,499 more: loses the quota "monthly"`, "1,481 more like these are not shown"
	if len(warnings) != maxLines+1 || warnings[0] != first || warnings[maxLines] != last {
		t.Errorf("got\n%s", strings.Join(warnings, "\n"))
	}
}

func BenchmarkRestoreOfManyKeys(b *testing.B) {
	before := parse(b, plans)
	after := manyKeys(b, 99_000, func(int) string { return "acme" })
	for b.Loop() {
		Of(before, after, now)
	}
}
