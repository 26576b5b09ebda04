package admin

import (
	"context"
	"errors"
	"fmt"
	"log/slog"
	"net/http"

	"github.com/ringlimit/ringlimit/front"
	"github.com/ringlimit/ringlimit/front/httpfront"
	"github.com/ringlimit/ringlimit/internal/base/each"
	"github.com/ringlimit/ringlimit/internal/front/gate"
	"github.com/ringlimit/ringlimit/internal/node"
	"github.com/ringlimit/ringlimit/internal/rules"
	"github.com/ringlimit/ringlimit/internal/status"
	"github.com/ringlimit/ringlimit/limit"
	"github.com/ringlimit/ringlimit/membership"
)

// Node returns the node, or the response to a request that comes before there is one.
type Node func() (*node.Node, error)

// Handler completes cfg with what leads to the editor's node, and returns the admin API.
func Handler(cfg Config, e *Editor, identity *httpfront.Identity) http.Handler {
	c := nodeCluster{e.get, identity, e.audit}
	cfg.Cluster, cfg.Begin, cfg.Status, cfg.Rules = c, c.Begin, c.Status, e
	cfg.IPv6Prefix, cfg.Logger = (*gate.Identity)(identity).IPv6Prefix(), e.log
	return New(cfg)
}

// nodeCluster gives the admin API access to the node, once it exists.
type nodeCluster struct {
	get      Node
	identity *httpfront.Identity
	audit    *slog.Logger // notes which caller told the node to begin
}

// Members implements Cluster.
func (a nodeCluster) Members() []Member {
	n, err := a.get()
	if err != nil {
		return nil
	}
	return each.Map(n.Members(), adminMember)
}

func adminMember(m membership.Member) Member {
	var digest string
	if m.Rules.Digest != 0 {
		digest = fmt.Sprintf("%016x", m.Rules.Digest)
	}
	var secrets SecretIDs
	copy(secrets[:], m.SecretIDs())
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
		Secrets:      secrets,
	}
}

// Ring implements Cluster. It reads the partitions one after the other, so they may
// differ by a moment while the ring changes.
func (a nodeCluster) Ring() (Ring, error) {
	n, err := a.get()
	if err != nil {
		return Ring{}, err
	}
	r := Ring{Node: n.Name(), Fingerprint: n.RingFingerprint()}
	for _, id := range membership.NewView(n.Members()).Owners() {
		r.Members = append(r.Members, string(id))
	}
	for _, p := range n.Partitions() {
		r.Partitions = append(r.Partitions, Partition{
			Partition: p.Partition,
			Phase:     p.Phase,
			Owner:     string(p.Owner),
			Holder:    string(p.Holder),
			Standby:   string(p.Standby),
			Copied:    p.Copied,
			Seeded:    p.Seeded,
		})
	}
	return r, nil
}

// Locate implements Cluster. A client may be counted under several names and in several tiers.
// Locate shows the counter with the least left, or that of the requested key if none was used.
func (a nodeCluster) Locate(ctx context.Context, req limit.Request) (Location, error) {
	n, err := a.get()
	if err != nil {
		return Location{}, err
	}
	reader := a.nameReader(n)
	a.setIP(&req, reader)
	if err := checkKey(ctx, n, req); err != nil {
		return Location{}, err
	}
	var readings []limit.Request
	if hasHashedEntry(n, req) { // the key is probably a secret, so its hash is shown if neither form was used
		req.Secret = true
		readings = reader.Read(req)
	}
	req.Secret = false // the reader then returns both forms of the key
	readings = append(readings, reader.Read(req)...)
	for _, tier := range otherTiers(ctx, n, req) {
		req.Tier = tier
		readings = append(readings, reader.Read(req)...)
	}
	var best Location
	for i, req := range readings {
		at, err := n.Locate(ctx, req)
		if err != nil {
			return Location{}, err
		}
		if i == 0 || leavesLess(&at.Verdict, &best.Verdict) {
			best = shownLocation(&at)
			best.Exempt = at.Verdict.Rule == nil && n.Listing(req).Kind == rules.ExemptEntity
		}
	}
	if best.Verdict.Allowed && !best.Exempt && req.Limit == nil && req.Key != "" {
		if denial, ok := denialInCode(ctx, n, req); ok {
			return Location{Key: best.Key, Verdict: denial}, nil
		}
	}
	return best, nil
}

// hasHashedEntry reports whether the request matches an entry of clients, blocked or exempt by the hash of its key.
func hasHashedEntry(n *node.Node, req limit.Request) bool {
	if n.Rules().EntryOf(req.Key).Name != req.Key {
		return true
	}
	req.Secret = true
	listed := n.Listing(req).Entry.Client
	return listed != "" && listed != req.Key
}

// LocateDescriptor implements Cluster.
func (a nodeCluster) LocateDescriptor(ctx context.Context, domain, descriptor string) (Location, error) {
	n, err := a.get()
	if err != nil {
		return Location{}, err
	}
	at, err := n.LocateDescriptor(ctx, domain, descriptor)
	return shownLocation(&at), err
}

func shownLocation(at *node.Location) Location {
	shown := Location{Key: at.Name, Partition: at.Partition, Owner: string(at.Owner), Verdict: at.Verdict}
	if at.Holding != nil {
		shown.Holding = new(Holding)
		for _, h := range at.Holding.Shares {
			shown.Holding.Holders = append(shown.Holding.Holders, Holder{Node: string(h.Node), Holds: h.Holds, Units: h.Units, Oldest: h.Oldest})
		}
	}
	return shown
}

// leavesLess reports whether v has less of its limit left than w.
func leavesLess(v, w *limit.Verdict) bool {
	switch {
	case v.Rule == nil || w.Rule == nil:
		return v.Rule != nil
	case v.Allowed != w.Allowed:
		return w.Allowed
	}
	return float64(v.Remaining)/float64(max(v.Limit, 1)) < float64(w.Remaining)/float64(max(w.Limit, 1))
}

// Status is for Config.
func (a nodeCluster) Status(ctx context.Context) (status.Cluster, error) {
	n, err := a.get()
	if err != nil {
		return status.Cluster{}, err
	}
	return n.Status(ctx), nil
}

// Begin is for Config.
func (a nodeCluster) Begin(ctx context.Context, by Author) (Begun, error) {
	n, err := a.get()
	if err != nil {
		return Begun{}, err
	}
	a.audit.Info("received the command to start serving without the missing nodes", "by", by.String())
	err = n.Begin(ctx)
	switch {
	case errors.Is(err, node.ErrLeft):
		return Begun{}, front.NewProblem(http.StatusServiceUnavailable, "", "the node has left its cluster; try another node")
	case err != nil && ctx.Err() != nil:
		return Begun{}, front.NewProblem(http.StatusServiceUnavailable, "", err.Error())
	case err != nil:
		return Begun{}, front.NewProblem(http.StatusConflict, "", err.Error())
	}
	begun := Begun{Node: n.Name()}
	for _, m := range n.Members() {
		begun.Members = append(begun.Members, string(m.ID))
	}
	return begun, nil
}
