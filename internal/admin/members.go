package admin

import (
	"fmt"
	"net/http"

	"github.com/ringlimit/ringlimit/internal/collections/each"
	"github.com/ringlimit/ringlimit/membership"
)

// Member is a node as /v1/members shows it.
type Member struct {
	ID     string `json:"id"`
	State  string `json:"state"`  // joining, serving or draining
	Addr   string `json:"addr"`   // host:port where it serves HTTP; empty if it does not
	Peer   string `json:"peer"`   // host:port where it serves other nodes
	Gossip string `json:"gossip"` // host:port of its gossip, by which new nodes join
	Owner  bool   `json:"owner"`  // false: it only forwards requests, and counts none
	Boot   string `json:"boot"`   // differs for each run of the node
	// RulesVersion is the version of the latest change of rules that the node knows. RulesDigest
	// is equal for members with equal rules, and empty for a member without rules.
	RulesVersion uint64 `json:"rules_version"`
	RulesDigest  string `json:"rules_digest"`
	// Version is the version of ringlimit that the node runs. RulesFile is equal for nodes that
	// were started with the same rules: a sum, none, or broken for a file that cannot be read.
	Version   string `json:"version"`
	RulesFile string `json:"rules_file"`
	// Secrets identifies the secrets of the cluster that the node accepts, the latest first. It is empty
	// for a node that has none.
	Secrets []string `json:"secrets"`
	// Zone is the node's availability zone, rack or host. It is empty if the node has no zone.
	Zone string `json:"zone,omitempty"`
}

func (s *server) members(w http.ResponseWriter, _ *http.Request) error {
	var members []Member
	if n, err := s.node(); err == nil { // a node that is still starting knows no members
		members = each.Map(n.Members(), memberOf)
	}
	return writeJSON(w, map[string][]Member{"members": members})
}

func memberOf(m membership.Member) Member {
	var digest string
	if m.Rules.Digest != 0 {
		digest = fmt.Sprintf("%016x", m.Rules.Digest)
	}
	return Member{
		ID:     string(m.ID),
		State:  m.State.String(),
		Addr:   m.HTTP,
		Peer:   m.Peer,
		Gossip: m.Gossip,
		Owner:  m.Owner,
		Boot:   m.Boot.String(),
		Zone:   m.Zone,

		RulesVersion: m.Rules.Version,
		RulesDigest:  digest,
		Version:      m.Version,
		RulesFile:    m.Rules.FileText(),
		Secrets:      m.SecretIDs(),
	}
}
