package trust

import (
	"crypto/subtle"
	"slices"
	"sync"
	"sync/atomic"
)

// Most is how many secrets a node accepts: its announcement has room for so many.
const Most = 4

// Secrets are those that a node accepts, and the one that it uses. All methods may be called by
// many goroutines.
type Secrets struct {
	current  atomic.Pointer[chosen]
	changing sync.Mutex // held by Give and Use
}

type chosen struct {
	given    []*Secret // one to Most
	used     *Secret
	accepted []*Secret // those given, and at the end the used one if it was taken away
}

func (s *Secrets) choose(given []*Secret, used *Secret) {
	accepted := given
	if !slices.ContainsFunc(given, func(g *Secret) bool { return g.ID == used.ID }) {
		accepted = append(slices.Clone(given[:min(len(given), Most-1)]), used)
	}
	s.current.Store(&chosen{given, used, accepted})
}

// NewSecrets accepts the given secrets, the latest first, and uses the first until it is told of members.
func NewSecrets(given []*Secret) *Secrets {
	s := new(Secrets)
	s.choose(given, given[0])
	return s
}

// Accepted lists the secrets that the node accepts, the latest first.
func (s *Secrets) Accepted() []*Secret { return s.current.Load().accepted }

// Used is the secret that the node uses.
func (s *Secrets) Used() *Secret { return s.current.Load().used }

// Give replaces the given secrets. The used one is accepted until Use has chosen another: the other
// members may accept none but that.
func (s *Secrets) Give(given []*Secret) {
	s.changing.Lock()
	defer s.changing.Unlock()
	s.choose(given, s.Used())
}

// Given reports whether the used secret is among those given last.
func (s *Secrets) Given() bool {
	now := s.current.Load()
	return slices.ContainsFunc(now.given, func(g *Secret) bool { return g.ID == now.used.ID })
}

// Use chooses the secret to use, by what the living members accept, and reports whether it is
// another one than before.
func (s *Secrets) Use(members [][]ID) (changed bool) {
	s.changing.Lock()
	defer s.changing.Unlock()
	now := s.current.Load()
	used := Choose(now.accepted, members)
	if used == nil || used.ID == now.used.ID {
		return false
	}
	s.choose(now.given, used)
	return true
}

// Choose returns the first of the accepted secrets that every member accepts, or nil if there is none.
func Choose(accepted []*Secret, members [][]ID) *Secret {
	for _, s := range accepted {
		refuses := func(ids []ID) bool { return !slices.Contains(ids, s.ID) }
		if !slices.ContainsFunc(members, refuses) {
			return s
		}
	}
	return nil
}

// Admits says whether a token is that of an accepted secret.
func (s *Secrets) Admits(token string) bool {
	admitted := 0
	for _, a := range s.Accepted() {
		admitted |= subtle.ConstantTimeCompare([]byte(a.Token), []byte(token))
	}
	return admitted == 1
}
