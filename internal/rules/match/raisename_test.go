package match_test

import "testing"

func TestARaiseKeepsANameWithASlashUnlessItIsAFullName(t *testing.T) {
	set := parseRaised(t, `
tiers:
  default:
    - {name: daily, algorithm: fixed_window, limit: 10, window: 24h}
    - {name: monthly, algorithm: fixed_window, limit: 10, window: month}
    - {name: hourly, algorithm: fixed_window, limit: 10, window: 1h}
    - {name: default/daily, algorithm: fixed_window, limit: 10, window: 24h}
  a/b: [{name: c/d, algorithm: fixed_window, limit: 10, window: 24h}]
clients:
  other: {rules: [{name: login, algorithm: fixed_window, limit: 10, window: 1h}]}
`)
	name, body := Raise{Client: "a", Rule: "default/hourly", Limit: 50, Until: raiseEnd}.Entity()
	set = set.WithRaises(map[EntityName][]byte{name: body})
	for rule, want := range map[string]string{
		"default/monthly":          "monthly",
		"a%252Fb/c/d":              "c/d",
		"default/daily":            "default/daily",  // a rule has this name
		"default/hourly":           "default/hourly", // an earlier release has stored it, and it must be possible to end it
		"default/sms":              "default/sms",    // these may be limits in code
		"/login":                   "/login",
		"(caller)/default/monthly": "default/monthly",
		"(caller)/":                "(caller)/",
	} {
		if got, err := set.Raises().Find("client=a&rule=" + rule); err != nil || got.Rule != want {
			t.Errorf("%s: got %q, %v; want %q", rule, got.Rule, err, want)
		}
	}
}
