package roster

import (
	"bytes"
	"context"
	"crypto/tls"
	"errors"
	"math/rand/v2"
	"slices"
	"time"

	"github.com/ringlimit/ringlimit/forward/peerrpc"
	"github.com/ringlimit/ringlimit/internal/rulestore/live"
	"github.com/ringlimit/ringlimit/internal/timing"
	"github.com/ringlimit/ringlimit/internal/transport/trust"
	"github.com/ringlimit/ringlimit/membership"
)

// secrets are those of the cluster. The gossip, TLS and the token follow one decision: which of them
// this node uses. Without any, the node listens only on loopback, gossip is plain text, and hashes are
// predictable.
type secrets struct {
	birth      live.Birth     // of a cluster that begins with them
	trust      *trust.Secrets // nil: there are none
	reconsider chan struct{}  // signals that another one may have to be used
	changed    chan struct{}  // signals that another one is used

	// The goroutine that adopts views alone uses these.
	heard     map[run]heard
	announced [trust.Most]uint32
	kept      trust.ID // although it was taken away, and the log says so
}

// run is one run of a node.
type run struct {
	id   membership.NodeID
	boot membership.BootID
}

// heard is what another member said of the secrets that it accepts, and since when it has been missing.
type heard struct {
	accepts []trust.ID
	missing time.Time // zero: it is there
}

// lastWords is how long a member that has left still counts: it may be sending its last counters away, and
// has to understand the answers.
const lastWords = 5 * time.Second

// newSecrets takes the birth record from the last secret, which is the one that the cluster began with while it
// gets another.
func newSecrets(given [][]byte) *secrets {
	s := &secrets{reconsider: make(chan struct{}, 1), changed: make(chan struct{}, 1), heard: map[run]heard{}}
	if len(given) > 0 {
		all := derive(given)
		last := all[len(all)-1]
		s.trust, s.birth = trust.NewSecrets(all), live.Birth{Seed: last.Seed, NamingKey: last.NamingKey}
	}
	s.announced = s.ids()
	return s
}

// derive leaves out those that are given twice.
func derive(secrets [][]byte) (all []*trust.Secret) {
	for i, secret := range secrets {
		if !slices.ContainsFunc(secrets[:i], func(s []byte) bool { return bytes.Equal(s, secret) }) {
			all = append(all, trust.Derive(secret))
		}
	}
	return all
}

// PeerTLS returns the TLS configuration of the peer port.
func (r *Roster) PeerTLS() *tls.Config {
	if r.secrets.trust == nil {
		return trust.LoopbackTLS()
	}
	return r.secrets.trust.TLS(r.cfg.PeerCertificates)
}

// Token returns what this node shows to others on the peer port.
func (r *Roster) Token() string {
	if r.secrets.trust == nil {
		return ""
	}
	return r.secrets.trust.Used().Token
}

// Admits reports whether a token is that of a node of this cluster.
func (r *Roster) Admits(token string) bool {
	if r.secrets.trust == nil {
		return token == ""
	}
	return r.secrets.trust.Admits(token)
}

// gossip returns the keys of the gossip.
func (s *secrets) gossip() (used []byte, accepted [][]byte) {
	if s.trust == nil {
		return nil, nil
	}
	for _, a := range s.trust.Accepted() {
		accepted = append(accepted, a.Gossip)
	}
	return s.trust.Used().Gossip, accepted
}

// ids is what others learn of the secrets that this node accepts.
func (s *secrets) ids() (ids [trust.Most]uint32) {
	if s.trust == nil {
		return ids
	}
	for i, a := range s.trust.Accepted() {
		ids[i] = uint32(a.ID)
	}
	return ids
}

// hear notes what the other members accept, and returns that of all who count.
func (s *secrets) hear(others []membership.Member, now time.Time) (accepted [][]trust.ID) {
	for _, m := range others {
		var ids []trust.ID
		for _, id := range m.Secrets {
			if id != 0 {
				ids = append(ids, trust.ID(id))
			}
		}
		s.heard[run{m.ID, m.Boot}] = heard{accepts: ids}
	}
	for who, h := range s.heard {
		here := slices.ContainsFunc(others, func(m membership.Member) bool { return run{m.ID, m.Boot} == who })
		switch {
		case here:
		case h.missing.IsZero():
			s.heard[who] = heard{h.accepts, now}
			time.AfterFunc(lastWords, func() { timing.Signal(s.reconsider) })
		case now.Sub(h.missing) >= lastWords:
			delete(s.heard, who)
			continue
		}
		accepted = append(accepted, h.accepts)
	}
	return accepted
}

var errNoSecret = errors.New("this node was started without a secret; restart it to use one")

// UseSecrets replaces Config.Secrets. The node accepts all of them, and uses the first that every living
// member accepts.
func (r *Roster) UseSecrets(given [][]byte) error {
	if r.secrets.trust == nil {
		return errNoSecret
	}
	r.secrets.trust.Give(derive(given))
	timing.Signal(r.secrets.reconsider)
	return nil
}

// chooseSecret has this node use the first secret that all members accept.
func (r *Roster) chooseSecret(members []membership.Member) {
	s, log := r.secrets, r.cfg.Logger
	if s.trust == nil {
		return
	}
	self := r.ID()
	others := slices.DeleteFunc(slices.Clone(members), func(m membership.Member) bool { return m.ID == self })
	changed := s.trust.Use(s.hear(others, time.Now()))
	if changed {
		log.Info("this node now uses another secret because all members accept it", "secret", s.trust.Used().ID.String())
		timing.Signal(s.changed)
	}
	g := r.gossip.Load()
	if err := g.UseKeys(s.gossip()); err != nil {
		log.Error("cannot update the gossip keys from the cluster secrets", "error", err)
	}
	if ids := s.ids(); ids != s.announced {
		s.announced = ids
		r.cfg.Life.Background().Go(func() { _ = g.Update(func(m *membership.Member) { m.Secrets = s.ids() }) }) // fails when this node leaves
	}
	used := s.trust.Used().ID
	if s.trust.Given() {
		s.kept = 0
	} else if s.kept != used {
		s.kept = used
		log.Error("a secret was taken away too early; this node keeps using it because a member accepts none of the remaining secrets", "secret", used.String())
	}
}

// renewConnections replaces the connections to other nodes from time to time, and when this node uses
// another secret, until ctx ends.
func (r *Roster) renewConnections(ctx context.Context) {
	jitter := rand.N(peerrpc.RenewEvery / 5) // nodes that started together must not renew together
	due := time.NewTicker(peerrpc.RenewEvery - jitter)
	defer due.Stop()
	for {
		select {
		case <-due.C:
		case <-r.secrets.changed:
		case <-ctx.Done():
			return
		}
		r.parts.Pool.Renew(ctx)
		timing.Signal(r.secrets.reconsider) // the router has to learn of them
	}
}

// Birth returns the record of a cluster that begins with this node's secrets.
func (r *Roster) Birth() live.Birth { return r.secrets.birth }
