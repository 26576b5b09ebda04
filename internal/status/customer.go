package status

import "time"

// A Subject is a customer: a key, an account, an IP address, or a value in its requests.
type Subject struct {
	Kind SubjectKind `json:"kind"`
	// Name may be the hash of a key. In a list of clients, it is empty if the node's settings hide the key.
	Name string `json:"name,omitempty"`
}

// SubjectOf returns the customer that a ban or a raise with these fields names, or the zero Subject.
func SubjectOf(client, account, ip string) Subject {
	switch {
	case client != "":
		return Subject{Kind: KeySubject, Name: client}
	case account != "":
		return Subject{Kind: AccountSubject, Name: account}
	case ip != "":
		return Subject{Kind: AddressSubject, Name: ip}
	}
	return Subject{}
}

// SubjectKind says what the name of a [Subject] is.
type SubjectKind string

// The kinds of subjects.
const (
	KeySubject     SubjectKind = "key"
	AccountSubject SubjectKind = "account"
	AddressSubject SubjectKind = "address"
	// AttributeSubject is a value that rules count by, written like org=acme.
	AttributeSubject SubjectKind = "attribute"
	// DescriptorSubject is a descriptor of Envoy, written like plan=free,user=ann, or one of its values.
	DescriptorSubject SubjectKind = "descriptor"
)

// Values of [Lookup].State.
const (
	CustomerAllowed      = "allowed"       // nothing in the customer's plan denies a request of cost 1
	CustomerDenied       = "denied"        // the request that the lookup describes would be denied
	CustomerPartlyDenied = "partly_denied" // other requests would be, such as those for one route, model or tier
	CustomerUnknown      = "unknown"       // the counters do not tell; see Lookup.StateText
)

// A Reason is one cause for which requests of a customer are denied.
type Reason struct {
	// Kind is ReasonBan, ReasonMissing, or the state of a limit: LimitUsedUp, LimitInUse or LimitBlocked.
	Kind  string    `json:"kind"`
	Text  string    `json:"text"` // whole sentences
	Rule  string    `json:"rule,omitempty"`
	Until time.Time `json:"until,omitzero"` // zero if there is no end, or if it is unknown
}

// Values of [Reason].Kind, beside the states of limits.
const (
	ReasonBan     = "ban"     // an entry of the list blocked matches
	ReasonMissing = "missing" // a rule with on_missing: deny needs an account
)

// An Override changes one rule for a key or an account.
type Override struct {
	Of    Subject   `json:"of"`
	Rule  string    `json:"rule"`
	Limit *int64    `json:"limit,omitzero"` // nil if the override keeps the rule's limit
	Text  string    `json:"text"`           // all that it changes, such as "limit 2000, burst 50"
	Until time.Time `json:"until,omitzero"` // zero if it is permanent
	// ETag is the entity tag of the key's or account's entry with its quotes, for If-Match. Only the admin API sets it.
	ETag string `json:"etag,omitempty"`
}

// ResetRequest selects the limits of a customer to reset. Rule, Tier and By select one [ClientLimit].
type ResetRequest struct {
	Subject Subject           `json:"subject"`
	Rule    string            `json:"rule,omitempty"` // the limit's Name
	Tier    string            `json:"tier,omitempty"`
	By      map[string]string `json:"by,omitempty"`
	DryRun  bool              `json:"dry_run,omitempty"` // only report what the reset would do
}

// A RaiseTarget is the customer and the rule that a raise of one [ClientLimit] names.
type RaiseTarget struct {
	Subject Subject `json:"subject"`
	Rule    string  `json:"rule"`
	Entry   string  `json:"entry"` // the raise's name in the admin API, whether or not it exists
}

// ResetReport says what a reset has done, or would do.
type ResetReport struct {
	DryRun  bool          `json:"dry_run,omitzero"`
	Cleared []ClientLimit `json:"cleared"` // the limits that had usage or a block, as they were before
	Notes   []string      `json:"notes"`   // whole sentences, for example that a ban remains
}
