package status

import "time"

// Lookup is what an operator can see of one client.
type Lookup struct {
	Time   time.Time `json:"time"`
	Key    string    `json:"key"`              // the key that is counted
	Hash   string    `json:"hash,omitempty"`   // the name under which it is counted, if the key is a secret
	Tier   string    `json:"tier"`             // the client's tier
	Entry  string    `json:"entry,omitempty"`  // the name of its entry under clients, if it has one
	Exempt bool      `json:"exempt,omitempty"` // on all routes; it then has no Limits

	// Account is the client's account, if it has one. Key is empty in a lookup of the account as a whole.
	Account     string `json:"account,omitempty"`
	AccountTier string `json:"account_tier,omitempty"`

	Blocks   []Block       `json:"blocks"`
	Limits   []ClientLimit `json:"limits"`
	Omitted  []OmittedRule `json:"omitted"`
	Commands []Command     `json:"commands"`

	// ListedAs has the names by which the lists of denied clients may refer to the client.
	ListedAs []string `json:"listed_as,omitempty"`
	// Incomplete reports that an owner did not answer, so usage in another tier or under another name
	// may be missing.
	Incomplete bool `json:"incomplete,omitempty"`
}

// Block is an entry of the list blocked that matches a client, on all routes or on some.
type Block struct {
	IP      string    `json:"ip,omitempty"`
	Client  string    `json:"client,omitempty"`
	Account string    `json:"account,omitempty"`
	Route   string    `json:"route,omitempty"`
	Until   time.Time `json:"until,omitzero"`
}

// Values of [ClientLimit].State.
const (
	LimitOpen        = "open"        // a request of cost 1 would be allowed
	LimitUsedUp      = "used_up"     // nothing remains
	LimitInUse       = "in_use"      // running requests hold all that remains
	LimitBlocked     = "blocked"     // the rule's block_for has started a block
	LimitUnavailable = "unavailable" // the owner did not answer, so there are no figures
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

	State       string    `json:"state"`
	Limit       int64     `json:"limit"`
	Used        int64     `json:"used"`
	Remaining   int64     `json:"remaining"`
	InUse       int64     `json:"in_use,omitzero"`
	RegionShare *int64    `json:"region_share,omitempty"` // nil unless the limit is divided among regions
	ResetAt     time.Time `json:"reset_at,omitzero"`
	RetryAt     time.Time `json:"retry_at,omitzero"` // when a denial ends, if that is known
}

// OmittedRule is a rule whose counter a lookup cannot name.
type OmittedRule struct {
	Name  string `json:"name"`
	Needs string `json:"needs"` // what the rule counts by and the lookup lacks, such as "ip"
}

// Command is a line for a POSIX shell that helps a client.
type Command struct {
	Purpose string `json:"purpose"`
	Line    string `json:"line"`
}
