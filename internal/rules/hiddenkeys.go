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
		next.dir.keys.Hiding = policy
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
	for domain, e := range s.domains {
		name := EntityName{Kind: DomainEntity, Name: domain}
		if hidden := hiding.Domain(name, e.body()); !bytes.Equal(hidden, e.body()) {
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
func (s *Set) IsPublic(key string) bool { return s.publicKeys[key] || s.dir.accounts.has(key) }

// renameKeys gives the chosen entries of a cloned Set other names of their keys, and reports whether there are any.
func (s *Set) renameKeys(isChosen func(key string, secret bool) bool, rename hiding.Func) (changed bool) {
	before := s.dir.clients // the changes leave this copy alone
	for id, e := range before.all {
		if !isChosen(id, e.secret) || !e.secret && !hiding.IsReadable(id) {
			continue
		}
		renamed := EntityName{Kind: ClientEntity, Name: rename(id)}
		if e.secret || len(e.warnings) > 0 { // warnings name their client
			body, _ := cutSecret(e.body())
			e, _ = s.compile(renamed, body) // no problems: it was compiled before
		}
		s.remove(EntityName{Kind: ClientEntity, Name: id})
		s.put(renamed, e)
		changed = true
	}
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
