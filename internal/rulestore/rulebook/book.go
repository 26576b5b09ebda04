// Package rulebook reads and changes a node's rules on behalf of its APIs. It turns a request such as "replace this
// client" into a commit of [live.Rules], makes the checks that depend on the node's settings, and keeps the rules that
// the node was configured with. It knows nothing about counters, and reaches other nodes only through [live.Rules].
package rulebook

import (
	"log/slog"
	"sync"
	"time"

	"github.com/ringlimit/ringlimit/internal/algorithm"
	"github.com/ringlimit/ringlimit/internal/node/lifecycle"
	"github.com/ringlimit/ringlimit/internal/rules"
	"github.com/ringlimit/ringlimit/internal/rulestore/live"
)

// Metrics counts changes of the rules.
type Metrics interface {
	// RuleChange counts a change that was made, or that was refused with err.
	RuleChange(err error)
}

// Config is what a [Book] needs. All fields are required.
type Config struct {
	Rules      *live.Rules
	Configured *rules.Set // the node's configured rules, before Options were applied to them
	Options    Options
	Life       *lifecycle.Lifecycle // the Book refuses changes once the node has stopped
	Clock      *algorithm.Clock     // the clock by which list entries expire
	Metrics    Metrics
	Logger     *slog.Logger
}

// Book reads and changes the rules of one node. It is safe for concurrent use.
type Book struct {
	cfg Config

	configuring sync.Mutex // guards configured, and is held to change the key of cfg.Options.Namer
	configured  *rules.Set // the latest configured rules that passed the node's checks, with secret keys not yet hashed
}

// New returns a Book for cfg.Rules.
func New(cfg Config) *Book { return &Book{cfg: cfg, configured: cfg.Configured} }

func (b *Book) now() time.Time { return time.Unix(0, b.cfg.Clock.Now()) }

// Rules returns the rules that this node enforces. The Set is immutable; a rule change creates a new
// Set.
//
// During a deploy, the Set also has the tiers and rules that Config.Rules adds to the cluster's rules.
// The methods that return rules as JSON or change them see only the cluster's rules.
func (b *Book) Rules() *rules.Set { return b.cfg.Rules.Set() }

// SharedRules returns the cluster's rules, without what this node adds to them during a deploy.
func (b *Book) SharedRules() *rules.Set { return b.cfg.Rules.Shared() }

// CountedAttributes implements backend.Local.
func (b *Book) CountedAttributes() map[string]string { return b.Rules().CountedAttributes() }

// RulesETag is an entity tag of all that LimitsJSON has, quotes included.
func (b *Book) RulesETag() string { return b.cfg.Rules.ETag() }

// LimitsJSON is the cluster's rules, as GET /v1/limits shows them.
func (b *Book) LimitsJSON() []byte { return b.cfg.Rules.Shared().LimitsJSON() }
