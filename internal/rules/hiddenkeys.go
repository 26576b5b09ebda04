package rules

import (
	"bytes"

	"github.com/ringlimit/ringlimit/internal/rules/hiding"
)

// An entry may have the hidden name of a key in the place of the key; see package hiding. Every Set applies such an
// entry to the requests with that key.

// WithHiding returns a copy of the Set that names the keys of new entries, and the keys in messages, as the policy
// says. Sets derived from the result behave the same way. Entries that still have secret: true get hidden names, so
// call [Set.HashingNames] first.
func (s *Set) WithHiding(policy *hiding.Policy) *Set {
	next := s.withHiddenKeys(func(_ string, secret bool) bool { return secret })
	if next == s {
		next = s.clone()
		next.link()
	}
	next.dir.keys.Hiding = policy
	return next
}

// HidingKeys returns the Set of a rule file with hidden names in the place of all keys that are not public.
func (s *Set) HidingKeys() *Set {
	return s.withHiddenKeys(func(key string, secret bool) bool { return secret || !s.IsPublic(key) })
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

// withHiddenKeys gives the chosen entries hidden names. It returns s if that changes nothing.
func (s *Set) withHiddenKeys(isChosen func(key string, secret bool) bool) *Set {
	next := s.clone()
	changed := false
	for id, e := range s.dir.clients.all {
		if !isChosen(id, e.secret) || !e.secret && !hiding.IsReadable(id) {
			continue
		}
		hidden := EntityName{Kind: ClientEntity, Name: hiding.Key(id)}
		if e.secret || len(e.warnings) > 0 { // warnings name their client
			body, _ := cutSecret(e.body())
			e, _ = next.compile(hidden, body) // no problems: it was compiled before
		}
		next.remove(EntityName{Kind: ClientEntity, Name: id})
		next.put(hidden, e)
		changed = true
	}
	changedLists := next.editLists().Rewrite(func(e ListEntry) ListEntry {
		if e.Client != "" && isChosen(e.Client, e.Secret) {
			e.Client = hiding.Key(e.Client)
			e.Secret = false
		}
		return e
	})
	if !changed && !changedLists {
		return s
	}
	next.link()
	return next
}
