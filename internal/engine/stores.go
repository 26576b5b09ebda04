package engine

import (
	"cmp"
	"net/netip"
	"strings"

	"github.com/ringlimit/ringlimit/internal/algorithm"
	"github.com/ringlimit/ringlimit/internal/counter"
	"github.com/ringlimit/ringlimit/internal/observe/watch"
	"github.com/ringlimit/ringlimit/internal/requests"
	"github.com/ringlimit/ringlimit/internal/rules/match"
	"github.com/ringlimit/ringlimit/internal/status"
	"github.com/ringlimit/ringlimit/internal/transport/address"
	"github.com/ringlimit/ringlimit/internal/usage/search"
	"github.com/ringlimit/ringlimit/internal/verdicts"
	"github.com/ringlimit/ringlimit/limit"
)

// A store counts for another rate-limiting library. Its key and its limit's name are internal, and its limit may never
// be reached. Operators see the client, the label and the library's limit instead.

// isFromStore reports whether a request says more about its counter than the counter's name and rule do.
func isFromStore(req *limit.Request) bool {
	return req.Limit != nil && (req.Client != "" || req.Limit.Label != "" || req.Limit.NominalLimit != 0)
}

// isBookkeeping reports whether a store only reads or corrects a count, or keeps a block. None of that is a request of
// its client.
func isBookkeeping(req *limit.Request, mode algorithm.Mode) bool {
	if !isFromStore(req) {
		return false
	}
	return mode != algorithm.Take || search.PartOfStore(req.Limit.Name, requests.EffectiveAlgorithm(req.Limit)) != search.WholeLimit
}

// A shownVerdict is a store's verdict as operators see it.
type shownVerdict struct {
	limit.Verdict
	rule algorithm.Rule // what Verdict.Rule points to
}

func (s *shownVerdict) set(v *limit.Verdict, sent *limit.CallerLimit) {
	s.Verdict = limit.Verdict{ // without the verdicts for each of the key's names
		Allowed: v.Allowed, Reason: v.Reason, Source: v.Source, Limit: v.Limit, Remaining: v.Remaining,
		RetryAfter: v.RetryAfter, ResetAfter: v.ResetAfter,
	}
	s.rule = *algorithm.RuleOf(v.Rule)
	s.rule.Name = cmp.Or(sent.Label, v.Rule.Name)
	s.Rule = s.rule.Public()
	if units := counter.UnitsPerRequest(sent.Name, &v.Rule.Spec); units > 1 {
		s.Limit /= units
		s.Remaining /= units
	}
	if !algorithm.OnlyCounts(v.Rule.Spec) {
		return
	}
	s.Limit = v.Rule.Nominal.Limit
	if v.Allowed && verdicts.ByOwner(v.Source) {
		count := v.Limit - v.Remaining
		s.Allowed = count <= s.Limit
		s.Remaining = max(0, s.Limit-count)
	}
}

// observeStore counts and records the verdict of a store's request. The winners have a counter for each of the key's names.
func (e *Engine) observeStore(req *limit.Request, winners []match.Winner, v *limit.Verdict, s *scratch) {
	if limits := v.Limits(); requests.IsShadow(req) && len(limits) > 0 {
		v = &limits[0]
	}
	if v.Rule == nil || v.Rule.Quiet {
		e.cfg.Metrics.Decided(v, s.stripe)
		return
	}
	mode, shown := s.terms.Mode, &s.shown
	shown.set(v, req.Limit)
	if !isBookkeeping(req, mode) {
		e.cfg.Metrics.Decided(&shown.Verdict, s.stripe)
		e.recordStore(req, winners[0].Counter, &shown.Verdict)
	}
	if mode == algorithm.Take || mode == algorithm.Peek && shown.Remaining == 0 { // some libraries only peek at a used-up counter
		for i := range winners {
			e.noteAlias(req, winners[i].Counter, &shown.Verdict)
		}
	}
	*shown = shownVerdict{}
}

// recordStore is record for a store.
func (e *Engine) recordStore(req *limit.Request, counter []byte, v *limit.Verdict) {
	if req.Client == "" {
		e.record(counter, isCredential(req), algorithm.Take, v)
		return
	}
	if watch.Remarkable(v) && e.cfg.Recorder != nil {
		e.cfg.Recorder.Note(counter, v, func() (string, status.Subject) { return e.cfg.Privacy.ListedClient(e.clientName(req)) })
	}
}

// noteAlias lets lookups and exports find a counter's client, label and limit.
func (e *Engine) noteAlias(req *limit.Request, name counter.Name, v *limit.Verdict) {
	if req.Client == "" && req.Limit.Label == "" || e.nameUnknown(req) {
		return
	}
	use := search.AliasUse{
		Counter: name, Client: req.Client, Label: req.Limit.Label, Limit: req.Limit.NominalLimit,
		UsedUp: v.Remaining == 0, ResetAfter: v.ResetAfter, Secret: isCredential(req),
	}
	if v.Rule.Algorithm != limit.TokenBucket { // a store's timer is a bucket with a window of years
		use.Window = v.Rule.Window
	}
	e.cfg.Aliases.Note(e.cfg.Now(), &use, func() string {
		if !use.Secret && name.Spelling() == counter.Secret { // the rules hide this key
			return counter.HideKey(e.clientName(req))
		}
		return e.clientName(req)
	})
}

// clientName returns the request's Client or its hash, or "" if it has none. An address or a network is no credential, so
// it stays readable, and operators can ban it. It is in standard notation, because Node.js writes 192.0.2.1 as
// ::ffff:192.0.2.1.
func (e *Engine) clientName(req *limit.Request) string {
	if req.Client == "" {
		return ""
	}
	if addr, err := netip.ParseAddr(req.Client); err == nil {
		return address.Normal(addr).String()
	}
	if network, err := netip.ParsePrefix(req.Client); err == nil && network.Addr().Is6() {
		return network.Masked().String()
	}
	return e.shownName(&limit.Request{Key: strings.Clone(req.Client), Secret: req.Secret, Readable: req.Readable})
}
