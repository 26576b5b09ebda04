package match_test

import (
	"fmt"
	"strings"
	"testing"
	"time"

	"github.com/ringlimit/ringlimit/internal/customer/keyname"
	"github.com/ringlimit/ringlimit/internal/rules/renames"
	"github.com/ringlimit/ringlimit/limit"
)

const fileWithKeys = `
tiers:
  default: [{name: all, algorithm: fixed_window, limit: 3, window: 1h}]
  paid: [{name: all, algorithm: fixed_window, limit: 6, window: 1h}]
accounts: {acme: {tier: paid}}
clients:
  sk_paid: {tier: paid}
  sk_member: {account: acme}
  sk_marked: {tier: paid, secret: true}
  alice: {tier: paid, secret: false}
  192.0.2.0/24: {tier: paid}
exempt: [{client: sk_exempt}]
blocked:
  - {client: sk_banned}
  - {client: sk_partly, route: GET /a}
  - {client: sk_there, ip: 198.51.100.0/24}
  - {client: mallory, secret: false}
`

// setsWithKeys returns the rules of a file with readable keys, and the same rules with hidden names.
func setsWithKeys(t testing.TB, rows int) (readable, hidden *Set) {
	var text strings.Builder
	text.WriteString(fileWithKeys)
	for i := range rows {
		fmt.Fprintf(&text, "  - {client: sk_row%d}\n", i)
	}
	readable, err := Parse("rules.yaml", []byte(text.String()))
	if err != nil {
		t.Fatal(err)
	}
	raised := func(set *Set, key string) *Set {
		name, body := Raise{Client: key, Rule: "all", Limit: 9, Until: time.Now().Add(time.Hour)}.Entity()
		return set.WithRaises(map[EntityName][]byte{name: body})
	}
	return raised(readable, "sk_raised"), raised(readable.HidingKeys(), keyname.Hide("sk_raised"))
}

// treatment describes what the rules do with a request.
func treatment(t *testing.T, set *Set, req limit.Request) string {
	var m Matches
	if err := set.Match(&req, &m); err != nil {
		t.Fatal(err)
	}
	return fmt.Sprint(set.Lists().Listing(&req, time.Now()).Kind, m.Winners[0].Rule.Limit, set.AccountOf(&req))
}

func TestHiddenEntriesApplyLikeReadableOnes(t *testing.T) {
	for _, rows := range []int{2, maxShortList + 1} {
		readable, hidden := setsWithKeys(t, rows)
		shown := string(hidden.LimitsJSON())
		if strings.Contains(shown, "sk_") || !strings.Contains(shown, `"alice"`) || !strings.Contains(shown, `"mallory"`) {
			t.Errorf("the rules are %.1000s", shown)
		}
		for key := range strings.FieldsSeq("sk_paid sk_member sk_marked sk_exempt sk_banned sk_partly sk_there sk_raised sk_row1 alice mallory 192.0.2.1 nobody") {
			for _, req := range []limit.Request{{Key: key}, {Key: key, Secret: true, Route: "GET /a"}} {
				if got, want := treatment(t, hidden, req), treatment(t, readable, req); got != want {
					t.Errorf("%+v gets %q, want %q", req, got, want)
				}
			}
		}
	}
}

func TestVisitorGainsNothingByAHiddenName(t *testing.T) {
	_, hidden := setsWithKeys(t, 0)
	want := treatment(t, hidden, limit.Request{Key: "nobody"})
	for _, key := range []string{"sk_paid", "sk_member", "sk_exempt", "sk_raised"} {
		name := keyname.Hide(key)
		for _, req := range []limit.Request{{Key: name, Secret: true}, {Key: name, Claimed: true}} {
			if got := treatment(t, hidden, req); got != want {
				t.Errorf("the name of %s gets %q, want %q", key, got, want)
			}
		}
	}
}

func TestAHiddenNameDoesNotLeadToTheFormerCountersOfItsEntry(t *testing.T) {
	const file = "tiers: {default: [%s]}\nclients: {sk_paid: {rules: [%s]}}"
	shared := hourly("all", 1, "counter: shared")
	before := parsef(t, file, shared, hourly("own", 1)).HidingKeys()
	after := parsef(t, file, shared, hourly("own", 1, "counter: shared")).HidingKeys()
	name := clientName(keyname.Hide("sk_paid"))
	former, _ := before.FormerCountersAfter(name, &after.Table, time.Unix(0, 0))
	after = withFormerCounters(after, map[EntityName][]renames.Former{name: former})

	for key, want := range map[string]int{"sk_paid": 2, "nobody": 1, name.Name: 1} {
		var m Matches
		m.Customer.DistrustsKeys = true
		if err := after.Match(&limit.Request{Key: key}, &m); err != nil || len(m.Winners) != want {
			t.Errorf("%s has %d counters, want %d; %v", key, len(m.Winners), want, err)
		}
	}
}

func TestHiddenEntriesCostNoAllocation(t *testing.T) {
	_, hidden := setsWithKeys(t, 0)
	req, now := limit.Request{Key: "sk_raised", Secret: true}, time.Now()
	var m Matches
	allocations := testing.AllocsPerRun(100, func() {
		_ = hidden.Match(&req, &m)
		hidden.Lists().Match(&req, now, &m)
	})
	if allocations > 0 {
		t.Errorf("a check allocates %v times", allocations)
	}
}

func BenchmarkHiddenEntries(b *testing.B) {
	readable, hidden := setsWithKeys(b, 0)
	for name, set := range map[string]*Set{"readable": readable, "hidden": hidden} {
		b.Run(name, func(b *testing.B) {
			requests := []limit.Request{{Key: "sk_live_0123456789abcdef", Secret: true}, {Key: "sk_paid", Secret: true}}
			now := time.Now()
			var m Matches
			for i := 0; b.Loop(); i++ {
				_ = set.Match(&requests[i%2], &m)
				set.Lists().Match(&requests[i%2], now, &m)
			}
		})
	}
}
