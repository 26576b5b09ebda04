package limit

import (
	"fmt"
	"net/netip"
	"time"
)

// Limits on the size of a request. A longer key is hashed, and any other larger value is rejected. Nothing is
// truncated, because two keys with the same first 512 bytes are different clients.
const (
	MaxKeyBytes   = 512
	MaxRouteBytes = 8 << 10
	MaxAttributes = 32
	MaxCost       = 1<<53 - 1 // the largest integer that every JSON parser represents exactly
)

// MaxLimits is the maximum number of limits that may apply to a request. An owner decides all of a
// request's limits in one step, which delays other requests that need the same counters.
const MaxLimits = 192

// Request is the input of a check.
//
// Rules count by the IP field exactly as it is given. The servers and the middleware first mask an
// IPv6 address to its network, by default a /64, because one subscriber can use every address in that
// network. A program that calls a node directly should do the same, for example with
// httpfront.Identity.Network.
type Request struct {
	// Key identifies the client. It must not be empty. A key that is longer than [MaxKeyBytes] or is not UTF-8
	// stands for "sha256:" and its SHA-256 hash in lowercase hex.
	Key string
	// Client is the client's own key or IP address, if Key is made from it, as "rl:frank" is from "frank". It is as
	// secret as Key. The lists blocked and exempt apply to both. With a Limit, operators see and find the counter
	// under Client. If Key has the first address of an IPv6 network that counts as one client, Client is that network,
	// such as "2001:db8:0:100::/56". Package client sends Client only in that case.
	Client string
	// Route is what the client calls: "METHOD /path", or any other name. It may be empty.
	Route string
	// Cost is the number of units that the request uses. Zero means 1.
	Cost int64
	// Tier is the client's tier. If it is empty, the tier of the client's entry or the default tier
	// applies.
	Tier string
	// IP is the client's IP address, or the zero Addr if it is unknown.
	IP netip.Addr
	// FullIP is the client's whole IPv6 address if IP has only its prefix. The servers and the middleware
	// set it, so that an entry of blocked or exempt can match a single address.
	FullIP netip.Addr
	// Attributes are additional values that rules can count by.
	Attributes map[string]string
	// Limit, if not nil, applies in place of the rules, and Tier is then ignored. The lists blocked and
	// exempt still apply. A refund must have the same Limit as its check.
	Limit *CallerLimit
	// MaxDelay, if not zero, is the longest that the caller will wait for its turn under a leaky_bucket rule.
	// If the turn would come later, the request is denied with the reason [TurnTooLate], and nothing is
	// charged. A negative value accepts no delay. Requests that arrive at the same moment can still get a
	// longer Delay. The middleware sets MaxDelay from the deadline of its context.
	MaxDelay time.Duration
	// Peek asks for the result without charging anything.
	Peek bool

	// UnverifiedIP means that the client may have chosen IP, because a proxy that is trusted only by default has
	// forwarded it. Bans and limits apply to the address as usual, but it lifts no limit. It matches no entry of
	// exempt, and its entry under clients applies in addition to the limits of a client without an entry.
	UnverifiedIP bool

	// Claimed means that the client chose Key itself and could switch to another key. Rules then also
	// limit the client's IP address across all its keys, unless Key has an entry under clients.
	Claimed bool

	// Preflight means that the request is a CORS preflight, which must not use a client's quota. A rule that
	// counts by key, account or attribute counts it separately from other requests, with the same numbers. Rules
	// by IP address, concurrency limits and, if Claimed is set, the per-IP backstops count it as usual,
	// unless their window is a day or longer.
	//
	// A preflight skips the other rules that all clients share. If Key is only its IP address, such as
	// "ip:192.0.2.1", it also skips all quotas, and all limits by client or by IP address. If it has enforced rules and none
	// counts it by its IP address, it counts toward a limit of 100 preflights per second for that address. If Claimed is
	// not set, a preflight that a rule counts by its key skips that limit.
	Preflight bool

	// Secret means that Key is a secret, such as an API key. Nodes then send, store and show only a hash of
	// Key. A key has the same counters with and without Secret, except on nodes with names: hashed.
	Secret bool
	// Readable restricts Secret to nodes with names: hashed. The middleware sets both for a key from a header
	// whose name does not suggest a credential, such as X-Auth-User.
	Readable bool

	// Literal stops a reset, a usage report or a lookup from reading Key as an IP address. Otherwise, if Key
	// starts with "ip:" or is the address in IP, they cover all keys that servers make of that address. A check
	// always takes Key literally.
	Literal bool

	// The remaining fields apply to reservations. In a reservation, Cost is the maximum cost of the
	// request, and the request is denied if that amount cannot be held.

	// Estimate is the expected cost of a reservation without a Cost. Each limit holds all of it. If less
	// remains, the request is allowed only if no other request holds that limit, and then holds the rest.
	// Zero means the rule's estimate, or DefaultEstimate.
	Estimate int64
	// AsRuled restricts holding to concurrency limits and rules with an estimate. Other limits are
	// charged as in a check.
	AsRuled bool
	// Holds, if not nil, turns a Check into a Reserve with AsRuled, and receives the hold. The
	// middleware reserves quota this way so that it works with any wrapper around a node's Check.
	Holds *Holds
	// Resume marks a request that is already running and whose node has failed. Its cost is held even
	// if it does not fit, and what was charged at its start is not charged again.
	Resume bool
}

// InputError means that a request is invalid.
type InputError struct {
	Field   string // the field's name in the API, such as "key" or "cost"
	Problem string // what is wrong, and how to fix it
}

func (e *InputError) Error() string { return e.Field + ": " + e.Problem }

// RefundError means that a refund did not reach, or may not have reached, all limits of a request. Do
// not retry the refund: some limits would be refunded twice and then allow too much. A lost refund
// counts as used quota until it expires.
type RefundError struct {
	Returned int // the number of limits that were certainly refunded
	Of       int
	Err      error // why the other limits were not
}

func (e *RefundError) Error() string {
	return fmt.Sprintf("the cost was refunded to %d of %d limits; do not retry the refund: %v", e.Returned, e.Of, e.Err)
}

func (e *RefundError) Unwrap() error { return e.Err }

// DeniedError means that waiting for a request cannot help. Either the request can never be allowed,
// or it would be allowed only after the caller's deadline. Nothing was counted.
type DeniedError struct{ Verdict Verdict }

func (e *DeniedError) Error() string {
	by := "a limit"
	if e.Verdict.Rule != nil {
		by = "the rule " + e.Verdict.Rule.FullName()
	}
	if e.Verdict.Reason == InUse {
		return by + " is in use by running requests, and the deadline leaves no time to retry"
	}
	if e.Verdict.Reason == TurnTooLate {
		return by + " has no turn for the request before the deadline"
	}
	if e.Verdict.Reason != NoReason {
		return fmt.Sprintf("%s denies the request, and waiting does not help: %v", by, e.Verdict.Reason)
	}
	return fmt.Sprintf("%s allows the request in %v, which is after the deadline", by, e.Verdict.RetryAfter)
}
