package counter

import (
	"bytes"
	"encoding/binary"
	"testing"

	"pgregory.net/rapid"

	"github.com/ringlimit/ringlimit/internal/customer/keyname"
)

func nameOf(parts ...string) (name Name) {
	for _, part := range parts {
		name = append(binary.AppendUvarint(name, uint64(len(part))), part...)
	}
	return name
}

// legacyNames returns each kind of name that has a key.
func legacyNames(key string) []Name {
	ofTier := nameOf("free", "quota", "fixed_window", "client", "", key)
	return []Name{
		ofTier,
		ofTier.AppendPreflight(nil),
		nameOf("free", "quota", "fixed_window", "client", "", key, "block"),
		nameOf("free", "quota", "fixed_window", "ip", "client", "route", "", "\xff\xfe\x00\x01", key, "/"),
		nameOf("\x00caller", "login", "token_bucket", "client", "", key),
		nameOf("", key, "own", "token_bucket", "client", "", key),
		nameOf("", key, "own", "token_bucket", "route", "", "/"),
	}
}

func isLegacy(name Name) bool {
	key := findKey(name)
	return key.isLegacy()
}

func TestLawAllSpellingsHaveOneIdentity(t *testing.T) {
	rapid.Check(t, func(t *rapid.T) {
		key := rapid.StringMatching(`sk_\w{8,200}`).Draw(t, "key")
		for i, legacy := range legacyNames(key) {
			if !isLegacy(legacy) || !bytes.Equal(legacy.Identity(nil), legacy) {
				t.Fatalf("%q is not left as a legacy name", legacy)
			}
			want := legacyNames(keyname.Hide(key))[i]
			for _, s := range []Spelling{Hidden, Readable, Secret} {
				name := legacy.Spell(s)
				if got := name.Identity(nil); !bytes.Equal(got, want) {
					t.Errorf("%q has the identity %q, want %q", name, got, want)
				}
				if name.Spelling() != s || isLegacy(name) || !name.Unmarked().Same(legacy) {
					t.Errorf("%q is not %q in the spelling %d", name, legacy, s)
				}
				if bytes.Contains(name, []byte(key)) != (s == Readable) {
					t.Errorf("the spelling %d is %q", s, name)
				}
			}
		}
	})
}

// Stored data contains these names.
func TestSpellingsNeverChange(t *testing.T) {
	const prefix = "\x04free\x05quota\x0cfixed_window\x06client\x00"
	for s, want := range []string{Hidden: "\x11~ldQnpb6ueyAyFjeD", Readable: "\x06\xffalice", Secret: "\x12\xfe~ldQnpb6ueyAyFjeD"} {
		if got := legacyNames("alice")[0].Spell(Spelling(s)); string(got) != prefix+want {
			t.Errorf("the spelling %d is %q", s, got)
		}
	}
}

func TestNamesWithoutAKeyToHideStay(t *testing.T) {
	names := []Name{
		nameOf("free", "quota", "fixed_window", "ip", "", "\xff\x01\x02\x03"),
		nameOf("free", "quota", "fixed_window", "account", "", "acme"),
		[]byte("\x00\x00\x05\xffhash of a descriptor"),
	}
	for _, key := range []string{"ip:192.0.2.1", "ip:unknown", "2001:db8::", "2001:db8::/56", "~0123456789abcdefghijkl"} {
		names = append(names, legacyNames(key)...)
	}
	for _, name := range names {
		if isLegacy(name) || !bytes.Equal(name.Spell(Secret), name) || !bytes.Equal(name.Identity(nil), name) {
			t.Errorf("%q has another spelling", name)
		}
	}
}

func TestAHiddenNameIsNoKey(t *testing.T) {
	victim := legacyNames(keyname.Hide("alice"))[0]
	for _, s := range []Spelling{Hidden, Readable, Secret} {
		name, ok := victim.AppendForKey(nil, keyname.Hide("alice"), s, nil)
		if !ok || bytes.Equal(name.Identity(nil), victim) {
			t.Errorf("the spelling %d leads to the counter %q", s, name)
		}
	}
}

func TestALinkedNameLeadsToTheKeyedHash(t *testing.T) {
	const keyedHash = "~0123456789abcdefghijkl"
	for _, key := range []string{"alice", "a_key_that_is_long_enough_for_a_hint"} {
		for _, legacy := range legacyNames(key) {
			name, _ := legacy.AppendForKey(nil, key, Linked, []byte(keyedHash))
			if name.Spelling() != Linked || name.LinkedHash() != keyedHash || !name.MayBeLinked() {
				t.Errorf("%q is not linked to %s", name, keyedHash)
			}
			if !bytes.Equal(name.Identity(nil), legacy.Spell(Hidden)) || name.Key() != keyname.Hide(key) {
				t.Errorf("%q is not the counter %q", name, legacy)
			}
		}
	}
}
