// Package trace records how a search has decided about each rule. Package match fills it in, and package explain puts
// it into words.
package trace

// Plan says whose rules a request gets.
type Plan struct {
	// Tier is the request's tier. Its rules take precedence over the rules of the default tier.
	Tier string `json:"tier"`
	// Client is the key or network of the client's entry, if the client has one.
	Client string `json:"client,omitempty"`
	// Account is the request's account, if it has one. AccountTier is the tier of the rules that count by account.
	Account     string `json:"account,omitempty"`
	AccountTier string `json:"account_tier,omitempty"`
}

// Rule describes a rule as it is written.
type Rule struct {
	Level        string   `json:"level"` // "client and route", "client", "tier and route", "tier", "default", "caller" or a list
	Of           string   `json:"of"`    // the rule's tier or client, such as tier/free or client/cust_42
	Name         string   `json:"name"`
	RoutePattern string   `json:"route_pattern,omitempty"`
	By           []string `json:"by"`
	Priority     int32    `json:"priority"`
	Unlimited    bool     `json:"unlimited,omitempty"`
	Shadow       bool     `json:"shadow,omitempty"`
}

// Result says whether a rule applies, and why.
type Result uint8

// The results. A rule applies unless its result is greater than InCode.
const (
	Applies       Result = iota
	SparedQuota          // the Rival precedes it, but is no quota
	SparedRoute          // the Rival precedes it, but has no route
	InCode               // the request has named it
	OtherTier            // it counts by account, and the account has another tier
	OtherRoute           // its pattern does not match
	Lacking              // it counts by what is Missing
	EarlierLevel         // the Rival of the RivalLevel replaces it
	LowerPriority        // than the Rival
	LessSpecific         // than the Rival
	Preflight            // it does not count a CORS preflight
)

// A Finding is what a search has found out about a rule.
type Finding struct {
	Rule
	Result            Result
	Rival, RivalLevel string
	Missing           string // the first property that the rule counts by and the request lacks

	// The other fields are set only if the rule applies.
	Always, OfAccount  bool
	Override           []byte // the customer's, as JSON
	OverrideIsIgnored  bool   // because it does not fit the rule
	BillingDay         uint8
	Cost               int64 // of the route
	SeparatePreflights bool  // the request is a CORS preflight, and has a counter that only preflights use
}
