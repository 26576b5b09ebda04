package live

import (
	"encoding/hex"
	"encoding/json"
	"fmt"
	"slices"
	"time"

	"github.com/ringlimit/ringlimit/internal/rules"
)

// A cluster hashes names with the key in its birth record, until it restores a backup that has another key. From then
// on it has a naming record, whose body is a Naming.
func namingRecord(seed uint64) rules.EntityName {
	return rules.EntityName{Kind: "naming", Name: fmt.Sprintf("%016x", seed)}
}

// Naming has the keys with which a cluster hashes the keys of clients.
type Naming struct {
	Key    NamingKey   `json:"key"`
	Former []FormerKey `json:"former,omitempty"`
}

// FormerKey is a key under whose hashes clients are also counted, until their earlier counters have expired.
type FormerKey struct {
	Key   NamingKey `json:"key"`
	Until time.Time `json:"until"`
}

// NamingKey is a key of the hash. In JSON it is a hexadecimal string.
type NamingKey [16]byte

// MarshalText implements encoding.TextMarshaler.
func (k NamingKey) MarshalText() ([]byte, error) { return hex.AppendEncode(nil, k[:]), nil }

// UnmarshalText implements encoding.TextUnmarshaler.
func (k *NamingKey) UnmarshalText(text []byte) error {
	if len(text) != hex.EncodedLen(len(k)) {
		return fmt.Errorf("a naming key has %d digits; want %d", len(text), hex.EncodedLen(len(k)))
	}
	_, err := hex.Decode(k[:], text)
	return err
}

// addFormer adds or prolongs a former key, unless it is the current key or has expired.
func (n *Naming) addFormer(former FormerKey, now time.Time) {
	if former.Key == n.Key || !now.Before(former.Until) {
		return
	}
	former.Until = former.Until.UTC()
	i := slices.IndexFunc(n.Former, func(f FormerKey) bool { return f.Key == former.Key })
	if i < 0 {
		n.Former = append(n.Former, former)
	} else if former.Until.After(n.Former[i].Until) {
		n.Former[i] = former
	}
}

// adopted reads the naming record of the cluster with this seed. s.mu is held.
func (s *Store) adopted(seed uint64) (n Naming, ok bool) {
	body := s.entries.Get(namingRecord(seed)).Body
	ok = body != nil && json.Unmarshal(body, &n) == nil
	return n, ok
}

// AdoptedKey returns the naming key that the cluster with this seed has taken from a backup, if any.
func (s *Store) AdoptedKey(seed uint64) (NamingKey, bool) {
	s.mu.Lock()
	defer s.mu.Unlock()
	n, ok := s.adopted(seed)
	return n.Key, ok
}

// Naming returns the current key together with the former keys that are still needed at now.
func (s *Store) Naming(current NamingKey, now time.Time) Naming {
	s.mu.Lock()
	defer s.mu.Unlock()
	return s.naming(current, now)
}

// naming is Naming. s.mu is held.
func (s *Store) naming(current NamingKey, now time.Time) Naming {
	all := Naming{Key: current}
	for _, b := range s.births() {
		all.addFormer(FormerKey{b.NamingKey, s.namesUntil(b.Seed)}, now)
		adopted, _ := s.adopted(b.Seed)
		for _, former := range adopted.Former {
			all.addFormer(former, now)
		}
	}
	return all
}

// AdoptNaming makes n.Key the naming key of the cluster with this seed, and adds n.Former to its former keys. The
// error is ErrNoRules, or that of the file.
func (r *Rules) AdoptNaming(seed uint64, n Naming, now time.Time) error {
	if !r.begun.Load() {
		return ErrNoRules
	}
	s := r.store
	s.mu.Lock()
	defer s.mu.Unlock()
	next := s.naming(n.Key, now)
	for _, former := range n.Former {
		next.addFormer(former, now)
	}
	return s.writeRecord(namingRecord(seed), asJSON(next))
}
