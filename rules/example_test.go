package rules_test

import (
	"errors"
	"fmt"

	"github.com/ringlimit/ringlimit/rules"
)

func ExampleNew() {
	_, err := rules.New(
		rules.Tier("default", rules.PerMinute("per-address", 100).CountBy("ip")),
		rules.Tier("free", rules.PerMinute("per-user", 10), rules.PerHour("exports", 2).For("POST /v1/exports")),
		rules.Client("cust_42", "free"),
	)
	fmt.Println(err)
	// Output: <nil>
}

func ExampleError() {
	_, err := rules.Parse("rules.yaml", []byte(`tiers:
  free:
    - {name: per-user, algorithm: token_bucket, limit: -1, window: 1m}
`))
	if bad, ok := errors.AsType[*rules.Error](err); ok {
		fmt.Println(bad.Problems[0].Line, bad.Problems[0].Field)
	}
	// Output: 3 tiers.free[0].limit
}

func ExampleChange() {
	fmt.Println(rules.Change{Kind: "tier", Name: "free", Rule: "charges", Field: "limit", From: "100", To: "200"})
	// Output: tier/free: charges.limit: 100 -> 200
}
