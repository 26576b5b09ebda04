// Package status defines the types that describe a cluster's health, its denied clients, and the
// clients near their limits. Their JSON forms are the responses of GET /v1/status and /v1/top; see
// docs/reference/http-api.md.
package status

import (
	"slices"
	"strings"
	"time"

	"github.com/ringlimit/ringlimit/limit"
)

const (
	// Step is the time that one item of [Cluster.Traffic] covers.
	Step = 5 * time.Second
	// Window is the period that the counts of clients and rules cover, to within a Step.
	Window = time.Minute
)

// Cluster combines the reports of all members.
type Cluster struct {
	Name     string    `json:"cluster"`
	Node     string    `json:"node"`           // the node that collected the reports
	Kind     Kind      `json:"kind,omitempty"` // according to that node's settings
	Problems []Problem `json:"problems"`       // worst first
	Nodes    []Node    `json:"nodes"`
	Traffic  []Counts  `json:"traffic"` // up to ten minutes, newest last
	Top
	Departures []Departure `json:"departures"` // newest first
	History    []Change    `json:"history"`    // newest first
	// Resets has the latest resets through the admin API, newest first.
	Resets []Change `json:"resets,omitempty"`
}

// Kind tells whether a cluster has a fixed set of nodes.
type Kind string

const (
	Fixed   Kind = "fixed"   // it waits for a quorum, and by default for silent members
	Elastic Kind = "elastic" // a platform scales it, so it needs no quorum, and by default waits for nobody
)

// Top lists the clients that were denied or near their limit in the last Window, and the links to
// other regions.
type Top struct {
	Time    time.Time `json:"time"`    // on the clock of the collecting node
	Refused []Client  `json:"refused"` // most often denied first, but dry runs after all enforced limits
	Near    []Client  `json:"near"`    // clients not denied yet, least remaining quota first; dry runs last
	Rules   []Rule    `json:"rules"`   // the rules that deny most first
	// RefusedTruncated and NearTruncated report that a list has only the top clients.
	RefusedTruncated bool `json:"refused_truncated,omitzero"`
	NearTruncated    bool `json:"near_truncated,omitzero"`
	// Estimated reports whether the counts are estimates, because there were too many denials or
	// clients to count exactly.
	Estimated bool `json:"estimated"`
	// Missing lists the members whose data is not included in the counts.
	Missing []string `json:"missing"`
	// Region combines the region status of all nodes, with the worst state that any node reports for
	// each link. It is nil if the cluster shares no limits with other regions.
	Region *Region `json:"region,omitempty"`
}

// Severity tells how serious a problem is.
type Severity string

const (
	Critical Severity = "critical" // limits are not enforced as guaranteed
	Warning  Severity = "warning"  // an operator should investigate
	Notice   Severity = "notice"   // the cluster works, but something is worth knowing
)

// Problem is a fault or a noteworthy condition.
type Problem struct {
	Severity Severity `json:"severity"`
	Text     string   `json:"text"`
	Advice   string   `json:"advice"`
	Nodes    []string `json:"nodes"` // the affected nodes
}

// Node is a member of the cluster.
type Node struct {
	ID         string `json:"id"`
	State      string `json:"state"` // joining, serving or draining
	Version    string `json:"version"`
	Zone       string `json:"zone,omitempty"`   // empty if the node has no zone
	Partitions int    `json:"partitions"`       // how many it owns, according to the collecting node's ring
	Silent     string `json:"silent,omitempty"` // why the node sent no report; if set, the other fields are empty
	Health
	Latest Counts `json:"latest"` // the counts of the last Step
}

// Health is a node's report about itself.
type Health struct {
	Started     time.Time `json:"started,omitzero"`
	Waiting     string    `json:"waiting,omitempty"` // what the node is waiting for, if it is not serving
	Warnings    []string  `json:"warnings,omitempty"`
	Ring        string    `json:"ring"`       // equal on nodes that agree on where all counters belong
	Rules       string    `json:"rules"`      // equal on nodes with the same rules
	RulesFile   string    `json:"rules_file"` // applied, waiting or broken; empty if there is no rule file
	Counters    int64     `json:"counters"`
	Bytes       int64     `json:"bytes"`          // the memory that counters and holds use
	MaxBytes    int64     `json:"max_bytes"`      // the value of Bytes at which it refuses new counters
	Full        bool      `json:"full,omitempty"` // it has refused a new counter within about the last minute
	Acquiring   int       `json:"acquiring"`      // partitions that it owns and does not hold yet
	Unguarded   int       `json:"unguarded"`      // partitions without a complete replica
	Fenced      bool      `json:"fenced"`
	DiskFailing bool      `json:"disk_failing"`
	Leases      int       `json:"leases"`               // busy counters of other nodes from which it leases quota
	Holds       int       `json:"holds"`                // holds of its own requests, one per limit
	Held        int64     `json:"held"`                 // holds on the counters that it owns
	SettleLost  time.Time `json:"settle_lost,omitzero"` // when it last dropped a cost that no owner accepted
	Region      *Region   `json:"region,omitempty"`     // nil: the cluster shares no limits with others

	// RulesFileError says why the node refused a rule file that is valid in itself.
	RulesFileError string `json:"rules_file_error,omitempty"`
	// Unauthorized counts the requests in the last Window that were rejected for their token or certificate.
	Unauthorized uint64 `json:"unauthorized,omitempty"`
	// CallerMistakes counts the connections and requests of misconfigured callers in the last Window.
	CallerMistakes map[Mistake]uint64 `json:"caller_mistakes,omitempty"`
	// Network describes the network faults that the node has noticed.
	Network Network `json:"network,omitzero"`
}

// Network describes the faults between one node and the other members. It is zero if there are none.
type Network struct {
	// WaitsFor lists the silent members during a split wait, and WaitSeconds is the rest of that wait.
	WaitsFor    []string `json:"waits_for,omitempty"`
	WaitSeconds int      `json:"wait_seconds,omitzero"`
	// Withdrawn reports whether the node has given up its counters because of broken links.
	Withdrawn bool `json:"withdrawn,omitzero"`

	Relayed     []string `json:"relayed,omitempty"`     // members whose peer ports it reaches only through other nodes
	Unreachable []string `json:"unreachable,omitempty"` // living members whose peer ports it does not reach at all
	NoGossip    []string `json:"no_gossip,omitempty"`   // members that answer only on their peer ports
	NoUDP       []string `json:"no_udp,omitempty"`      // members whose UDP packets do not arrive
}

// Region is a node's view of the limits that several clusters share.
type Region struct {
	Name      string `json:"name"`      // the region of the node's cluster
	Borrowing int    `json:"borrowing"` // counters for which it borrows from other regions
	Links     []Link `json:"links"`
	// WaitsFor lists the regions that have not received the latest list of regions. Until they have,
	// part of each global limit is unavailable.
	WaitsFor []string `json:"waits_for,omitempty"`
	// Disagreements lists global limits that differ in other regions. A node reports up to five for each region.
	Disagreements []Disagreement `json:"disagreements,omitempty"`
}

// DisagreesWith reports whether a global limit is known to differ in the other region.
func (r *Region) DisagreesWith(other string) bool {
	return slices.ContainsFunc(r.Disagreements, func(d Disagreement) bool { return d.Region == other })
}

// Disagreement is a global limit that is different or missing in one of two regions.
type Disagreement struct {
	Region string `json:"region"`           // the other region
	Entity string `json:"entity,omitempty"` // tier/NAME or client/ID; empty if the other region withholds a client's id
	Rule   string `json:"rule"`
	// Here and There describe the limit in this region and in the other, such as "600 per 1h (token_bucket)".
	// A description is empty if the rule is missing or not global in that region.
	Here  string `json:"here,omitempty"`
	There string `json:"there,omitempty"`
}

// Link is a node's connection to another region.
type Link struct {
	Region      string  `json:"region"`
	Up          bool    `json:"up"` // whether the node can borrow from the region
	RoundTripMS float64 `json:"round_trip_ms,omitempty"`
	Problem     string  `json:"problem,omitempty"` // why the link is down
}

// Counts holds numbers of decisions. A request with two limits counts as two decisions.
type Counts struct {
	Allowed      uint64 `json:"allowed"`
	Denied       uint64 `json:"denied"`
	ShadowDenied uint64 `json:"shadow_denied"`
	Fallback     uint64 `json:"fallback"`         // how many of the decisions on_failure made
	Leased       uint64 `json:"leased,omitempty"` // how many of the allowed requests used a lease
}

// Client is one counter, identified by the values that its rule counts by, such as a key or an IP
// address.
type Client struct {
	Client    string    `json:"client"`
	Rule      string    `json:"rule"` // tier/name, as in metrics
	Shadow    bool      `json:"shadow,omitempty"`
	Count     int64     `json:"count"` // denials, or requests allowed near the limit
	Since     time.Time `json:"since"` // when they began, without a gap of a Window since
	Last      time.Time `json:"last"`
	Limit     int64     `json:"limit"`
	Remaining int64     `json:"remaining"`        // the remaining quota at Last
	Reason    string    `json:"reason,omitempty"` // the verdict's reason for the denial at Last, such as in_use
	// Subject is the customer that the counter belongs to. It is zero if there is none, as for a rule that all clients share.
	Subject Subject `json:"subject,omitzero"`
}

// Rule describes a rule's activity in the last Window. A dry run with the same name has the fields that begin with Shadow.
type Rule struct {
	Rule  string `json:"rule"`
	Limit string `json:"limit"` // a description such as "100 per 1m, token_bucket"; empty unless exactly one enforced rule has this name
	// Clients says whose own rule this is, such as "acme, beta" or "12 clients". It is empty for a tier's rule.
	Clients string `json:"clients,omitempty"`
	Counts
	RefusedClients int64 `json:"refused_clients"`
	NearClients    int64 `json:"near_clients"` // clients with less than a fifth left that were not denied

	ShadowLimit   string `json:"shadow_limit,omitempty"`
	ShadowClients int64  `json:"shadow_clients,omitempty"` // clients that the dry run would have denied

	// Raise is nil unless this is an enforced limit in code that a raise for everyone would change.
	Raise *RaiseForEveryone `json:"raise,omitempty"`
}

// RuleName returns the full name of a rule for people. A limit in code has no tier, so it is marked instead.
func RuleName(rule string) string {
	name, isInCode := strings.CutPrefix(rule, limit.CallerTier+"/")
	switch {
	case !isInCode:
		return rule
	case name == "*":
		return "other limits in code"
	}
	return name + " (in code)"
}

// RaiseForEveryone has what an operator needs to raise a limit in code for all its clients.
type RaiseForEveryone struct {
	Entry string `json:"entry"` // the raise's name in the admin API
	Numbers
}

// Numbers are those that the code gives a limit, without any raise. If they differ between clients, they are the
// numbers that most clients have.
type Numbers struct {
	Limit int64 `json:"limit"`
	Burst int64 `json:"burst,omitzero"` // zero unless it differs from Limit
}

// Departure records that a member left or failed.
type Departure struct {
	Time time.Time `json:"time"`
	Node string    `json:"node"`
	Boot string    `json:"boot"`
	Lost bool      `json:"lost"` // whether it went away without handing off its counters
}

// Change is one change to the rules, or one reset. A reset has no Version.
type Change struct {
	Time    time.Time `json:"time"`
	Version uint64    `json:"version"`
	Node    string    `json:"node"`  // where the change was made
	Lines   []string  `json:"lines"` // like "tier/free: charges.limit: 100 -> 200"
	// Sentence says who did what, such as "ann banned the key mallory until 2027-01-02T10:00:00Z: scraping". Times in
	// it are in UTC.
	Sentence string `json:"sentence,omitempty"`
	// By names the admin token or certificate and its address, such as "ann at 10.0.0.7:5555". It is empty if the
	// change was not made through the admin API, or if Node crashed right after it.
	By       string    `json:"by,omitempty"`
	Subjects []Subject `json:"subjects,omitempty"` // the customers that Lines name
}
