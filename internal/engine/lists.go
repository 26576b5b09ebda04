package engine

import (
	"cmp"
	"time"

	"github.com/ringlimit/ringlimit/internal/algorithm"
	"github.com/ringlimit/ringlimit/internal/bans/lists"
	"github.com/ringlimit/ringlimit/internal/customer/keytext"
	"github.com/ringlimit/ringlimit/internal/customer/privacy"
	"github.com/ringlimit/ringlimit/internal/rules"
	"github.com/ringlimit/ringlimit/internal/rules/match"
	"github.com/ringlimit/ringlimit/internal/status"
	"github.com/ringlimit/ringlimit/limit"
)

// Listing reports whether a request is blocked or exempt now, and by which entry. The request needs no key.
func (e *Engine) Listing(req limit.Request) lists.Listing {
	keytext.FitRequest(&req)
	return e.cfg.Rules.Set().Lists().Listing(&req, e.now())
}

// CheckLists answers a request that is blocked or exempt, and reports whether it is. The request needs no key.
func (e *Engine) CheckLists(req limit.Request) (v limit.Verdict, listed bool) {
	set := e.cfg.Rules.Set()
	if !set.HasLists() {
		return v, false
	}
	keytext.FitRequest(&req)
	s := e.begin(&req, modeOf(&req))
	defer e.release(s)
	set.Identify(&req, &s.matches.Customer)
	listed = e.decideListed(set, &req, s, &v)
	return v, listed
}

// decideListed is decide for a request that is blocked or exempt. It reports whether the request is.
func (e *Engine) decideListed(set *rules.Set, req *limit.Request, s *scratch, v *limit.Verdict) bool {
	if !e.askLists(set, req, &s.terms, &s.matches, &s.verdict[0]) {
		return false
	}
	if !isBookkeeping(req, s.terms.Mode) {
		e.cfg.Metrics.Decided(&s.verdict[0], s.stripe)
	}
	*v = s.verdict[0]
	return true
}

// askLists is [Engine.askLists] for a request of a batch. It writes the verdict to b.verdict.
func (b *batch) askLists(req *limit.Request) bool {
	terms := Terms{Mode: modeOf(req)}
	if req.Holds != nil {
		terms.Reservation = req
	}
	return b.engine.askLists(b.set, req, &terms, &b.matches, &b.verdict)
}

// askLists reports whether the request is blocked or exempt, and if so writes its verdict to v. m has its Customer.
//
// A block does not stop a refund or a resumed hold. Both belong to a request that was allowed earlier.
func (e *Engine) askLists(set *rules.Set, req *limit.Request, terms *Terms, m *match.Matches, v *limit.Verdict) bool {
	now := e.now()
	if !terms.obeysBlocks() {
		exempt := set.Lists().IsExempt(req, now, m)
		if exempt {
			*v = limit.Verdict{Allowed: true}
		}
		return exempt
	}
	listing := set.Lists().Match(req, now, m)
	if listing.Kind == "" {
		return false
	}
	*v = listing.Verdict(now)
	if !v.Allowed && terms.Mode == algorithm.Take && e.cfg.Recorder != nil {
		e.recordBlocked(req, &listing.Entry, v)
	}
	return true
}

// recordBlocked lists a blocked request under its address if the entry has one, because the client can change
// its key. Otherwise it uses the blocked account, or the key.
func (e *Engine) recordBlocked(req *limit.Request, entry *rules.ListEntry, v *limit.Verdict) {
	client := status.Subject{Kind: status.KeySubject, Name: cmp.Or(e.clientName(req), e.shownName(req))}
	if req.IP.IsValid() && (entry.IP != "" || req.Key == "") {
		client = status.Subject{Kind: status.AddressSubject, Name: req.IP.String()}
	} else if entry.Account != "" && entry.Client == "" {
		client = status.Subject{Kind: status.AccountSubject, Name: entry.Account}
	}
	e.cfg.Recorder.Note([]byte(v.Rule.FullName()+"/"+client.Name), v, func() (string, status.Subject) {
		text := client.Name
		if e.cfg.Namer == nil {
			text = e.cfg.Privacy.Show(text)
		}
		if client.Kind == status.KeySubject && req.Client != "" {
			return e.cfg.Privacy.ListedClient(client.Name)
		}
		if client.Kind == status.KeySubject {
			return privacy.Clip(text), e.cfg.Privacy.ListedKey(client.Name, text)
		}
		return privacy.Clip(text), client
	})
}

func (e *Engine) now() time.Time { return time.Unix(0, e.cfg.Now()) }
