package plan

import (
	"time"

	"github.com/ringlimit/ringlimit/internal/advice/diff"
	"github.com/ringlimit/ringlimit/internal/algorithm"
	"github.com/ringlimit/ringlimit/internal/plan/accesslog"
)

// Result is what the rules would have done.
type Result struct {
	Log *accesslog.Summary `json:"log"`
	// Each series has a count for each step of time, from Start on.
	Start   time.Time     `json:"start"`
	Step    time.Duration `json:"step_ns"`
	Traffic []int64       `json:"traffic"`
	Clients int64         `json:"clients"` // this and the other counts of clients are estimates from some thousand on

	Refusals
	Undecided int64   `json:"undecided"`
	Rules     []*Rule `json:"rules"` // the most requests first

	// Logged is how many requests have the status 429 in the log, and Agreed how many of those are refused here.
	Logged int64 `json:"logged_429"`
	Agreed int64 `json:"agreed_429"`

	Top     []*Client   `json:"top"`   // the most often refused first
	Named   []*Client   `json:"named"` // those that were asked for
	Against *Comparison `json:"against,omitempty"`
}

// Refusals is how much is refused, and when.
type Refusals struct {
	Refused        int64   `json:"refused"`
	RefusedClients int64   `json:"refused_clients"`
	Series         []int64 `json:"series"`
}

// Rule is what one rule would have done. A request that two rules refuse counts for both. The rules that clients have
// of their own count as one for each name.
type Rule struct {
	Name     string `json:"name"`  // tier/name
	Limit    string `json:"limit"` // for people
	Shadow   bool   `json:"shadow,omitempty"`
	Requests int64  `json:"requests"`
	Delayed  int64  `json:"delayed,omitempty"`
	Refusals
	Study *Study `json:"study,omitempty"`

	rule    *algorithm.Rule
	refused *distinct
}

// Client is what would have happened to one client.
type Client struct {
	Key     string    `json:"key"`
	Refused int64     `json:"refused"`
	Before  int64     `json:"before"` // by the rules in force, if those are given
	Rule    string    `json:"rule"`   // that refused it last
	First   time.Time `json:"first,omitzero"`
	Last    time.Time `json:"last,omitzero"`
	// Only a client that was asked for has the rest.
	Requests int64   `json:"requests,omitempty"`
	Traffic  []int64 `json:"traffic,omitempty"`
	Series   []int64 `json:"series,omitempty"`
}

// Comparison is what the rules in force would have done, and what differs.
type Comparison struct {
	Changes []string      `json:"changes"`
	Diff    []diff.Change `json:"-"` // the same changes
	Refusals
	NewlyRefused  int64     `json:"newly_refused"` // requests
	NewlyAdmitted int64     `json:"newly_admitted"`
	Worse         []*Client `json:"worse"` // the clients that lose most
	Better        []*Client `json:"better"`
}
