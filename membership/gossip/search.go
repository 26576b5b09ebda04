package gossip

import (
	"cmp"
	"errors"
	"maps"
	"math/rand/v2"
	"net/netip"
	"slices"
	"sync"
	"time"
)

// Search is how the search for members goes. It is about the addresses in Config.Join and
// Config.Remembered, and those of members that were lost. Once a name has been resolved, the
// addresses that it stands for take its place.
type Search struct {
	Found    bool             // another process is a member
	Complete bool             // every address has been tried since Join was called
	Errors   map[string]error // of each address that did not lead to a member, in plain words
	// Nobody is for how long every address has been answered with "nobody is there": no such
	// host, connection refused, or this node itself. 0: one fails otherwise, or stays silent.
	Nobody time.Duration
	// Refused says of each address where a node is that cannot be in one cluster with this one
	// what keeps them apart: "10.0.0.2:7703 has a different secret".
	Refused []string
	// Listed has the ip:port addresses in Errors that Config.Join leads to, sorted. The other addresses
	// belonged to members once, and may belong to anybody today.
	Listed []string
	// Outdated is the result of [Gossip.Outdated].
	Outdated []Outdated
}

// Search returns how the search for members goes.
func (g *Gossip) Search() Search {
	members := g.roster.addresses()
	var s Search
	if g.joinCalled.Load() {
		s = g.search.state(members, time.Now())
	}
	s.Found = len(members) > 0
	s.Outdated = g.Outdated()
	return s
}

// search keeps what came of the latest attempt at each address.
type search struct {
	refusals   *refusals
	keepListed time.Duration // how long a refusing address stays listed after the names have dropped it

	mu     sync.Mutex
	tried  map[string]attempt // by address; by name if it was not resolved
	nobody time.Time          // since when every attempt has ended with "nobody is there"; zero: it has not
}

// attempt is the latest one at an address. It is zero until there was one.
type attempt struct {
	at  time.Time
	err error // what came of it, or of the one before while it is under way

	listed   bool      // Config.Join leads to the address, or did so recently
	resolved time.Time // when Config.Join last led to the address
	refused  time.Time // when the address last refused this node
}

// targets are the addresses to try.
type targets struct {
	listed     []netip.AddrPort // from Config.Join
	earlier    []netip.AddrPort // of earlier members
	unresolved map[string]error // names without an address; nil: no answer yet
}

// incomplete reports whether a name may stand for addresses that are missing, because its lookup failed.
func (t targets) incomplete() bool {
	for _, err := range t.unresolved {
		if !isNobody(err) {
			return true
		}
	}
	return false
}

func newSearch(r *refusals, elastic bool) *search {
	s := &search{refusals: r, tried: map[string]attempt{}}
	if !elastic {
		s.keepListed = listingLasts
	}
	return s
}

// aim sets the addresses to try, except those of members. All others are forgotten,
// but a listed address that refuses this node stays for keepListed, and while lookups fail: its cluster
// may still be there. aim returns a few addresses to try now: those that have waited for longest.
func (s *search) aim(next targets, members map[string]bool, now time.Time) []netip.AddrPort {
	s.mu.Lock()
	defer s.mu.Unlock()
	resolved := next.listed
	for text, a := range s.tried {
		if a.listed && IsRefusal(a.err) && (next.incomplete() || now.Sub(a.resolved) < s.keepListed) {
			next.listed = append(next.listed, netip.MustParseAddrPort(text))
		}
	}
	addrs := slices.Concat(next.listed, next.earlier)
	addrs = slices.DeleteFunc(addrs, func(addr netip.AddrPort) bool { return members[addr.String()] })
	tried := map[string]attempt{}
	for _, addr := range addrs {
		a := s.tried[addr.String()]
		a.listed = slices.Contains(next.listed, addr)
		if slices.Contains(resolved, addr) {
			a.resolved = now
		}
		tried[addr.String()] = a
	}
	for name, err := range next.unresolved {
		tried[name] = attempt{at: now, err: err}
	}
	s.tried = tried
	s.judge(now)

	slices.SortFunc(addrs, netip.AddrPort.Compare)
	addrs = slices.Compact(addrs)
	rand.Shuffle(len(addrs), func(i, j int) { addrs[i], addrs[j] = addrs[j], addrs[i] })
	slices.SortStableFunc(addrs, func(a, b netip.AddrPort) int {
		return tried[a.String()].at.Compare(tried[b.String()].at)
	})
	addrs = addrs[:min(len(addrs), dialsAtOnce)]
	for _, addr := range addrs {
		a := tried[addr.String()]
		a.at = now
		tried[addr.String()] = a
	}
	return addrs
}

// record notes what came of an address. nil: it has led to a member.
func (s *search) record(addr string, err error, now time.Time) {
	s.mu.Lock()
	defer s.mu.Unlock()
	a, ok := s.tried[addr]
	if !ok {
		return
	}
	if err == nil {
		delete(s.tried, addr)
		return
	}
	a.at = now
	switch {
	case IsRefusal(err):
		a.err, a.refused = err, now
	case isNobody(err) || now.Sub(a.refused) >= refusalLasts:
		a.err = err
	}
	s.tried[addr] = a
	s.judge(now)
	if why, ok := errors.AsType[*reason](err); ok && why.refused && why != errOutdated && why != errBesideOutdated { // outdatedNodes logs these
		s.refusals.tell(addr, why)
	}
}

// judge finds out since when nobody has been there. s.mu is held.
func (s *search) judge(now time.Time) {
	untried := false
	for _, a := range s.tried {
		if a.err != nil && !isNobody(a.err) {
			s.nobody = time.Time{}
			return
		}
		untried = untried || a.err == nil
	}
	if s.nobody.IsZero() && !untried {
		s.nobody = now
	}
}

// isListed reports whether Config.Join leads to an address that is being tried.
func (s *search) isListed(addr netip.AddrPort) bool {
	s.mu.Lock()
	defer s.mu.Unlock()
	return s.tried[addr.String()].listed
}

// state is what Search returns. Where a member is, no attempt is missing, whoever has told of it.
func (s *search) state(members map[string]bool, now time.Time) Search {
	s.mu.Lock()
	defer s.mu.Unlock()
	maps.DeleteFunc(s.tried, func(addr string, _ attempt) bool { return members[addr] })
	s.judge(now)
	state := Search{Complete: true, Errors: map[string]error{}}
	for _, addr := range slices.Sorted(maps.Keys(s.tried)) {
		err := s.tried[addr].err
		state.Complete = state.Complete && err != nil
		state.Errors[addr] = cmp.Or(err, ErrUntried)
		if s.tried[addr].listed {
			state.Listed = append(state.Listed, addr)
		}
		if IsRefusal(err) {
			state.Refused = append(state.Refused, addr+" "+err.Error())
		}
	}
	if !s.nobody.IsZero() {
		state.Nobody = now.Sub(s.nobody)
	}
	return state
}
