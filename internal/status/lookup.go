package status

import "time"

// Lookup is what an operator can see of one client.
type Lookup struct {
	Time time.Time `json:"time"`
	Key  string    `json:"key"`            // the key that is counted
	Hash string    `json:"hash,omitempty"` // the name under which it is counted, if the key is a secret
	// HiddenName stands for the key in the rules and in the history, if the node hides it.
	HiddenName string `json:"hidden_name,omitempty"`
	Tier       string `json:"tier"`             // the client's tier
	Entry      string `json:"entry,omitempty"`  // the name of its entry under clients, if it has one
	Exempt     bool   `json:"exempt,omitempty"` // on all routes; it then has no Limits

	// Account is the client's account, if it has one. Key is empty in a lookup of the account as a whole.
	Account     string `json:"account,omitempty"`
	AccountTier string `json:"account_tier,omitempty"`

	Blocks   []Block       `json:"blocks"`
	Limits   []ClientLimit `json:"limits"`
	Omitted  []OmittedRule `json:"omitted"`
	Commands []Command     `json:"commands"`

	// ListedAs has the names by which the lists of denied clients may refer to the client.
	ListedAs []string `json:"listed_as,omitempty"`
	// Incomplete reports that counters may be missing, for example because an owner did not answer.
	Incomplete bool `json:"incomplete,omitempty"`

	// Subject is the customer that was found. Known reports whether it has usage, an entry or a ban. Also has other
	// customers with the same name, such as the account acme in a lookup of the key acme.
	Subject Subject   `json:"subject,omitzero"`
	Known   bool      `json:"known"`
	Also    []Subject `json:"also,omitempty"`

	// PlanUnknown reports that the rules give the customer no tier, and that its usage fits several. Tier is then only
	// what a request without a tier gets, and Limits has the figures for each of the tiers.
	PlanUnknown bool `json:"plan_unknown,omitzero"`
	// State says what the next request gets; see [CustomerAllowed]. Reasons has every known cause of denials.
	State   string   `json:"state,omitempty"`
	Reasons []Reason `json:"reasons,omitempty"`
	// StateText says in whole sentences why the State is [CustomerUnknown].
	StateText string `json:"state_text,omitempty"`

	// CanBan reports whether a ban of the Subject would deny its requests. CanReset reports whether a reset of the
	// Subject without a rule would clear anything.
	CanBan   bool `json:"can_ban,omitzero"`
	CanReset bool `json:"can_reset,omitzero"`
	// BanEntry names the Subject's own ban in the admin API, whether or not that ban exists. Without CanBan it is empty,
	// and BanRefusal says why in whole sentences.
	BanEntry   string `json:"ban_entry,omitempty"`
	BanRefusal string `json:"ban_refusal,omitempty"`

	BillingDay        int        `json:"billing_day,omitzero"`
	AccountBillingDay int        `json:"account_billing_day,omitzero"`
	Overrides         []Override `json:"overrides,omitempty"` // those of the key and of its account that have not ended
	Raises            []Raise    `json:"raises,omitempty"`    // those of the key, its account and its address, and those of its limits for everyone

	// Only a lookup of a Subject has the remaining fields. Keys has the first 100 of the KeyCount keys whose entries name
	// the account.
	Keys     []Subject `json:"keys,omitempty"`
	KeyCount int       `json:"key_count,omitzero"`
	// ShownAs is the Subject's name for people, which is a hidden name if the key may be a credential. Aliases has the
	// hidden names that entries, lists and the history may have in place of the key.
	ShownAs string   `json:"shown_as,omitempty"`
	Aliases []string `json:"aliases,omitempty"`
	Recent
}

// Recent has the denials of the last [Window], and the history, of a cluster or of one customer.
type Recent struct {
	Denials []Client `json:"denials,omitempty"` // in the order of [Top].Refused
	// DenialsIncomplete reports that a node did not answer, or had too many denials to remember all of them.
	DenialsIncomplete bool     `json:"denials_incomplete,omitzero"`
	Changes           []Change `json:"changes,omitempty"` // rule changes and resets, newest first
}

// Block is an entry of the list blocked that matches a client, on all routes or on some.
type Block struct {
	IP      string    `json:"ip,omitempty"`
	Client  string    `json:"client,omitempty"`
	Account string    `json:"account,omitempty"`
	Route   string    `json:"route,omitempty"`
	Until   time.Time `json:"until,omitzero"`
	Entry   string    `json:"entry,omitempty"` // the entry's name in the admin API
	Reason  string    `json:"reason,omitempty"`
	// Source is manual if somebody has made the ban by hand. Otherwise it is list or rule_file.
	Source string `json:"source,omitempty"`
	// ETag is the entry's entity tag with its quotes, for If-Match.
	ETag string `json:"etag,omitempty"`
	// Subject is the customer or the network that is banned. It is zero for a ban of only a route.
	Subject Subject `json:"subject,omitzero"`
}

// Values of [ClientLimit].State.
const (
	LimitOpen        = "open"        // a request of cost 1 would be allowed
	LimitUsedUp      = "used_up"     // nothing remains
	LimitInUse       = "in_use"      // running requests hold all that remains
	LimitBlocked     = "blocked"     // the rule's block_for has started a block
	LimitUnavailable = "unavailable" // the owner did not answer, so there are no figures
	LimitInactive    = "inactive"    // the plan that the rules give the customer does not have this limit
)

// ClientLimit is one limit of a client. Its figures are those of limit.LimitUsage.
type ClientLimit struct {
	Rule         string `json:"rule"`          // tier/name, as in [Client]
	Name         string `json:"name"`          // as in the rule file
	Own          bool   `json:"own,omitempty"` // the rule is in the client's entry, not in a tier
	RoutePattern string `json:"route_pattern,omitempty"`
	Shadow       bool   `json:"shadow,omitempty"`
	Shared       bool   `json:"shared,omitempty"`
	OfAccount    bool   `json:"of_account,omitempty"` // all keys of the account share the counter
	ListedAs     string `json:"listed_as"`            // the counter's name in the lists of denied clients
	Tier         string `json:"tier,omitempty"`       // set if the limit applies only to requests that name this tier

	// Terms describes the rule as in [Rule].Limit. Rate is the rule's limit if it is a bucket of another size.
	Terms string `json:"terms,omitempty"`
	Rate  int64  `json:"rate,omitzero"`
	// Subject is the customer that the counter belongs to. It is zero for a counter of a group, such as all clients.
	Subject Subject `json:"subject,omitzero"`
	// By has the counter's other values, as in [Counter], or is nil. The pointer keeps a ClientLimit comparable.
	By *map[string]string `json:"by,omitempty"`

	State       string    `json:"state"`
	Limit       int64     `json:"limit"`
	Used        int64     `json:"used"`
	Over        int64     `json:"over,omitzero"`
	Remaining   int64     `json:"remaining"`
	InUse       int64     `json:"in_use,omitzero"`
	RegionShare *int64    `json:"region_share,omitempty"` // nil unless the limit is divided among regions
	ResetAt     time.Time `json:"reset_at,omitzero"`
	RetryAt     time.Time `json:"retry_at,omitzero"` // when a denial ends, if that is known

	// Origin says where the limit is defined; see [OriginRules].
	Origin string `json:"origin,omitempty"`
	// CanReset reports whether the limit has usage or a block that a reset clears. Reset is that reset.
	CanReset bool          `json:"can_reset,omitzero"`
	Reset    *ResetRequest `json:"reset,omitempty"`
	// CanRaise reports whether a raise would apply to the limit. Raise is what that raise must name.
	CanRaise bool         `json:"can_raise,omitzero"`
	Raise    *RaiseTarget `json:"raise,omitempty"`
}

// Values of [ClientLimit].Origin.
const (
	OriginRules = "rules" // a tier or a client's entry
	OriginCode  = "code"  // the caller sends the limit with each request
	OriginEnvoy = "envoy" // a domain of Envoy's descriptors
)

// OmittedRule is a rule whose counter a lookup cannot name.
type OmittedRule struct {
	Name   string `json:"name"`
	Needs  string `json:"needs"` // what the rule counts by and the lookup lacks, such as "ip"
	Shadow bool   `json:"shadow,omitempty"`
}

// Command is a line for a POSIX shell that helps a client.
type Command struct {
	Purpose string `json:"purpose"`
	Line    string `json:"line"`
}
