package rules

import (
	"fmt"
	"reflect"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/ringlimit/ringlimit/internal/rules/schema"
	"github.com/ringlimit/ringlimit/limit"
)

func ExampleNew() {
	set, err := New(
		Tier("default", PerMinute("per-address", 100).CountBy("ip")),
		Tier("free", PerMinute("per-user", 10), PerHour("exports", 2).For("POST /v1/exports")),
		Client("cust_42", "free"),
	)
	fmt.Println(set.Clients("free"), err)

	_, err = New(Tier("free", PerMinute("per-user", -1)))
	fmt.Println(strings.Contains(err.Error(), "tiers.free[0].limit"))
	// Output:
	// 1 <nil>
	// true
}

func TestNewIsParse(t *testing.T) {
	built := MustNew(
		Tier("default",
			PerSecond("a", 5).For("POST /x").CountBy("ip", "attribute org"),
			Paced("b", 10, 1500*time.Microsecond, 3),
			Rule{Name: "c", Algorithm: limit.FixedWindow, Calendar: limit.CalendarDay, Timezone: "Europe/Berlin", Priority: -2, DenyMissing: true, OnFailure: limit.FailDeny},
			Rule{Name: "d", Algorithm: limit.LeakyBucket, Limit: limit.MaxLimit, Window: time.Hour, NoDelay: true, Durability: limit.DurabilitySync, NoJitter: true, Shadow: true}),
		Tier("empty"),
		Client(`a "key": <ü>`, "empty"),
		Client("192.0.2.0/24", "", Rule{Name: "e", Unlimited: true}))
	parsed, err := Parse("rules.yaml", []byte(`
tiers:
  default:
    - {name: a, route_pattern: POST /x, by: [ip, attribute org], algorithm: token_bucket, limit: 5, window: 1s}
    - {name: b, algorithm: leaky_bucket, limit: 10, window: 1.5ms, burst: 3}
    - {name: c, algorithm: fixed_window, limit: 0, window: day, timezone: Europe/Berlin, priority: -2, on_missing: deny, on_failure: deny}
    - {name: d, algorithm: leaky_bucket, limit: 9007199254740991, window: 1h, delay: false, durability: sync, retry_jitter: none, shadow: true}
  empty: []
clients:
  'a "key": <ü>': {tier: empty}
  192.0.2.0/24: {rules: [{name: e, unlimited: true}]}
`))
	if err != nil {
		t.Fatal(err)
	}
	if changes := Diff(parsed, built); len(changes) > 0 || string(built.LimitsJSON()) != string(parsed.LimitsJSON()) {
		t.Errorf("%v\n%s\n%s", changes, built.LimitsJSON(), parsed.LimitsJSON())
	}
}

// A field that rule files get is to be given in Go, too.
func TestRuleHasEveryField(t *testing.T) {
	var r Rule
	for _, v := range reflect.ValueOf(&r).Elem().Fields() {
		switch {
		case v.CanInt():
			v.SetInt(1)
		case v.CanUint():
			v.SetUint(1)
		case v.Kind() == reflect.Bool:
			v.SetBool(true)
		case v.Kind() == reflect.String:
			v.SetString("x")
		}
	}
	r.By = []string{"ip"}
	r.Costs = map[string]int64{"/x": 2}
	if lacking := slices.DeleteFunc(schema.FieldNames(), func(name string) bool { return r.fields()[name] != nil }); len(lacking) > 0 {
		t.Errorf("Rule lacks %v", lacking)
	}
}

func TestNewSaysWhatIsWrong(t *testing.T) {
	for want, entries := range map[string][]Entry{
		"tiers.a[0].algorithm":     {Tier("a", Rule{Name: "r", Limit: 1, Window: time.Second})},
		"tiers.a[0].window":        {Tier("a", Rule{Name: "r", Algorithm: limit.FixedWindow, Limit: 1, Window: time.Second, Calendar: limit.CalendarDay})},
		"tiers.a[1].name":          {Tier("a", PerMinute("r", 1), PerHour("r", 1))},
		"tiers.a[0].route_pattern": {Tier("a", PerMinute("r", 1).For("/api/*"))},
		"clients.c.tier":           {Client("c", "gold")},
		"given twice":              {Tier("a"), Tier("a")},
		"not valid UTF-8":          {Client("\xff", "", PerMinute("r", 1))},
		"an entry is empty":        {{}},
	} {
		if _, err := New(entries...); err == nil || !strings.Contains(err.Error(), want) || strings.Contains(err.Error(), ":1:") {
			t.Errorf("%v, want %s", err, want)
		}
	}
}
