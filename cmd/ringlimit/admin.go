package main

import (
	"context"
	"errors"
	"fmt"
	"log/slog"
	"net/http"

	"github.com/prometheus/client_golang/prometheus"
	"github.com/prometheus/client_golang/prometheus/collectors"
	"github.com/prometheus/client_golang/prometheus/promhttp"

	"github.com/ringlimit/ringlimit"
	"github.com/ringlimit/ringlimit/front"
	"github.com/ringlimit/ringlimit/front/adminfront"
	"github.com/ringlimit/ringlimit/front/httpfront"
	"github.com/ringlimit/ringlimit/limit"
	"github.com/ringlimit/ringlimit/membership"
	"github.com/ringlimit/ringlimit/rules"
	"github.com/ringlimit/ringlimit/status"
)

// newRegistry returns the metrics registry of one node, because a process may have several nodes.
func newRegistry() *prometheus.Registry {
	r := prometheus.NewRegistry()
	r.MustRegister(
		readBuild().metric(),
		collectors.NewBuildInfoCollector(),
		collectors.NewGoCollector(),
		collectors.NewProcessCollector(collectors.ProcessCollectorOpts{}),
	)
	return r
}

func (r *runningInstance) adminHandler() http.Handler {
	cluster := admin{r.node, r.identity, r.audit}
	cfg := adminfront.Config{
		Cluster: cluster,
		Begin:   cluster.Begin,
		Status:  cluster.Status,
		Rules:   r.editor,
		Metrics: promhttp.HandlerFor(r.registry, promhttp.HandlerOpts{Registry: r.registry}),
		Names:   r.settings.adminNames,
		Private: !loopback(r.settings.admin),
		Logger:  r.log,

		IgnorePathCase: r.settings.ignorePathCase,
		IPv6Prefix:     r.identity.IPv6Prefix(),
	}
	if r.settings.adminTokenFile != "" {
		cfg.Tokens = func() [][]byte { return *r.doors.adminTokens.Load() }
	}
	return adminfront.New(cfg)
}

// admin gives the admin API access to the node, once it exists.
type admin struct {
	*nodeProxy
	identity *httpfront.Identity
	audit    *slog.Logger // notes which caller told the node to begin
}

// Members implements adminfront.Cluster.
func (a admin) Members() []adminfront.Member {
	n := a.current.Load()
	if n == nil {
		return nil
	}
	var all []adminfront.Member
	for _, m := range n.Members() {
		all = append(all, adminMember(m))
	}
	return all
}

func adminMember(m membership.Member) adminfront.Member {
	var digest string
	if m.Rules.Digest != 0 {
		digest = fmt.Sprintf("%016x", m.Rules.Digest)
	}
	var secrets adminfront.SecretIDs
	copy(secrets[:], m.SecretIDs())
	return adminfront.Member{
		ID:     string(m.ID),
		State:  m.State.String(),
		Addr:   m.HTTP,
		Peer:   m.Peer,
		Gossip: m.Gossip,
		Owner:  m.Owner,
		Boot:   m.Boot.String(),

		RulesVersion: m.Rules.Version,
		RulesDigest:  digest,
		Version:      m.Version,
		RulesFile:    m.Rules.FileText(),
		Secrets:      secrets,
	}
}

// Ring implements adminfront.Cluster. It reads the partitions one after the other, so they may
// differ by a moment while the ring changes.
func (a admin) Ring() (adminfront.Ring, error) {
	n, err := a.get()
	if err != nil {
		return adminfront.Ring{}, err
	}
	r := adminfront.Ring{Node: n.Name(), Fingerprint: n.RingFingerprint()}
	for _, id := range membership.NewView(n.Members()).Owners() {
		r.Members = append(r.Members, string(id))
	}
	for _, p := range n.Partitions() {
		r.Partitions = append(r.Partitions, adminfront.Partition{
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

// Locate implements adminfront.Cluster. An address may be counted under several keys, and another
// key under its hash: it shows the one with the least left, or the requested key if none was used.
func (a admin) Locate(ctx context.Context, req limit.Request) (adminfront.Location, error) {
	n, err := a.get()
	if err != nil {
		return adminfront.Location{}, err
	}
	req.IP = a.identity.Network(req.IP)                     // like the HTTP server does
	req.Secret = n.Rules().EntryOf(req.Key).Name != req.Key // else nobody knows what its callers say
	readings := a.identity.Readings(req)
	if !req.Secret && n.Rules().Names() != rules.PlainNames {
		req.Secret = true
		readings = append(readings, req)
	}
	var best adminfront.Location
	for i, req := range readings {
		at, err := n.Locate(ctx, req)
		if err != nil {
			return adminfront.Location{}, err
		}
		if i == 0 || leavesLess(&at.Verdict, &best.Verdict) {
			best = adminfront.Location{Key: at.Name, Partition: at.Partition, Owner: string(at.Owner), Verdict: at.Verdict}
		}
	}
	return best, nil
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

// Status is for adminfront.Config.
func (a admin) Status(ctx context.Context) (status.Cluster, error) {
	n, err := a.get()
	if err != nil {
		return status.Cluster{}, err
	}
	return n.Status(ctx), nil
}

// Begin is for adminfront.Config.
func (a admin) Begin(ctx context.Context, by adminfront.Author) (adminfront.Begun, error) {
	n, err := a.get()
	if err != nil {
		return adminfront.Begun{}, err
	}
	a.audit.Info("told to begin without the nodes that are absent", "by", by.String())
	err = n.Begin(ctx)
	switch {
	case errors.Is(err, ringlimit.ErrLeft):
		return adminfront.Begun{}, translateLeft(err)
	case err != nil && ctx.Err() != nil:
		return adminfront.Begun{}, front.NewProblem(http.StatusServiceUnavailable, "", err.Error())
	case err != nil:
		return adminfront.Begun{}, front.NewProblem(http.StatusConflict, "", err.Error())
	}
	begun := adminfront.Begun{Node: n.Name()}
	for _, m := range n.Members() {
		begun.Members = append(begun.Members, string(m.ID))
	}
	return begun, nil
}
