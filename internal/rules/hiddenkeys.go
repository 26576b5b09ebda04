package rules

import (
	"bytes"

	"github.com/ringlimit/ringlimit/internal/customer/hiding"
)

// An entry may have the hidden name of a key in the place of the key; see package hiding. Every Set applies such an
// entry to the requests with that key.

// WithHiding returns a copy of the Set that names the keys of new entries, and the keys in messages, as the policy
// says. Sets derived from the result behave the same way. Entries that still have secret: true get hidden names, so
// call [Set.HashingNames] first.
func (s *Set) WithHiding(policy *hiding.Policy) *Set {
	return s.edited(func(next *Set) {
		next.editTable().SetKeys(hiding.Keys{Namer: s.Keys().Namer, Hiding: policy})
		next.renameKeys(isSecret, hiding.Key)
	})
}

// HidingKeys returns the Set of a rule file with hidden names in the place of all keys that are not public.
func (s *Set) HidingKeys() *Set {
	next := s.clone()
	if !next.renameKeys(func(key string, secret bool) bool { return secret || !s.IsPublic(key) }, hiding.Key) {
		return s
	}
	next.link()
	return next
}

// HidingDomainValues returns the Set with hidden names in the place of the credentials in its Envoy domains.
func (s *Set) HidingDomainValues() *Set {
	bodies := map[EntityName][]byte{}
	for domain, body := range s.Bodies(DomainEntity) {
		name := EntityName{Kind: DomainEntity, Name: domain}
		if hidden := hiding.Domain(name, body); !bytes.Equal(hidden, body) {
			bodies[name] = hidden
		}
	}
	if len(bodies) == 0 {
		return s
	}
	next, _ := s.WithLenient(bodies) // no problems: they were compiled before
	return next
}

// IsPublic reports whether a key of a rule file is no credential, because an entry says secret: false, or because it is
// the name of an account.
func (s *Set) IsPublic(key string) bool { return s.publicKeys[key] || s.HasAccount(key) }

// renameKeys gives the chosen entries of a cloned Set other names of their keys, and reports whether there are any.
func (s *Set) renameKeys(isChosen func(key string, secret bool) bool, rename hiding.Func) (changed bool) {
	changed = s.editTable().RenameClients(isChosen, rename)
	changedLists := s.editLists().Rewrite(func(e ListEntry) ListEntry {
		if e.Client != "" && isChosen(e.Client, e.Secret) {
			e.Client = rename(e.Client)
			e.Secret = false
		}
		return e
	})
	return changed || changedLists
}

func isSecret(_ string, secret bool) bool { return secret }
