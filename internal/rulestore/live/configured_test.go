package live

import (
	"encoding/json"
	"errors"
	"fmt"
	"testing"

	"pgregory.net/rapid"

	"github.com/ringlimit/ringlimit/internal/rules"
	"github.com/ringlimit/ringlimit/internal/testkit/longtest"
)

// drawFile is rules with some of the tiers t0 to t3, and some of the clients c0 to c2.
func drawFile(t *rapid.T, name string) *rules.Set {
	tiers, clients := map[string]any{}, map[string]any{}
	for i := range 4 {
		if n := rapid.IntRange(0, 3).Draw(t, fmt.Sprint(name, " t", i)); n > 0 || i == 0 {
			tiers[fmt.Sprint("t", i)] = json.RawMessage(limits(n + 1)[len(`{"rules":`) : len(limits(n+1))-1])
		}
	}
	for i := range 3 {
		tier := fmt.Sprint("t", rapid.IntRange(0, 5).Draw(t, fmt.Sprint(name, " c", i)))
		if tiers[tier] != nil {
			clients[fmt.Sprint("c", i)] = map[string]string{"tier": tier}
		}
	}
	text, _ := json.Marshal(map[string]any{"tiers": tiers, "clients": clients})
	set, err := rules.Parse("rules.json", text)
	if err != nil {
		t.Fatal(err)
	}
	return set
}

// edit is a change by API: of a tier or a client, or its deletion.
func edit(t *rapid.T, s *Store) {
	name, body := tier(rapid.SampledFrom([]string{"t0", "t1", "t2", "t3", "api"}).Draw(t, "tier")), limits(rapid.IntRange(10, 12).Draw(t, "limit"))
	if rapid.Bool().Draw(t, "client") {
		name, body = client(rapid.SampledFrom([]string{"c0", "c1", "c2", "api"}).Draw(t, "id")), fmt.Appendf(nil, `{"tier":%q}`, name.Name)
	}
	var err error
	if rapid.Bool().Draw(t, "delete") {
		_, _, err = s.Delete(name, Precondition{})
	} else {
		_, _, err = s.Put(name, body, Precondition{})
	}
	if _, bad := errors.AsType[*rules.Error](err); err != nil && !bad && !errors.Is(err, ErrNotFound) && !errors.Is(err, ErrInUse) {
		t.Fatal(err)
	}
}

func tierOf(s *Store, id string) string {
	var entry struct{ Tier string }
	e, _ := s.Get(client(id))
	_ = json.Unmarshal(e.Body, &entry)
	return entry.Tier
}

// What differs between two versions of a file is applied, whatever has happened by API between
// them; and of the rest what happened by API stays. But a tier goes only after its last client.
func TestLawConfigured(t *testing.T) {
	longtest.Checks(t, 20)
	rapid.Check(t, func(t *rapid.T) {
		s, before, after := NewStore("a"), drawFile(t, "before"), drawFile(t, "after")
		if _, err := s.Initialize(before, Birth{}); err != nil {
			t.Fatal(err)
		}
		for range rapid.IntRange(0, 6).Draw(t, "edits") {
			edit(t, s)
		}
		byAPI := s.Rules()
		var was *configured // it comes with a restart
		if rapid.Bool().Draw(t, "changes under its node") {
			was = newConfigured(before)
		}
		if _, err := s.applyConfigured(newConfigured(after), was); err != nil {
			t.Fatal(err)
		}
		used := map[string]bool{}
		for _, id := range []string{"c0", "c1", "c2", "api"} {
			used[tierOf(s, id)] = true
		}
		for _, name := range []rules.EntityName{tier("t0"), tier("t1"), tier("t2"), tier("t3"), tier("api"), client("c0"), client("c1"), client("c2"), client("api")} {
			old, _ := before.Entity(name)
			text, _ := after.Entity(name)
			want, _ := byAPI.Entity(name)
			if string(old) != string(text) {
				want = text
			}
			is, there := s.Rules().Entity(name)
			if name.Kind == rules.TierEntity && want == nil && used[name.Name] {
				if !there {
					t.Errorf("%s is gone, and has clients", name)
				}
			} else if string(is) != string(want) {
				t.Errorf("%s\nis      %s\nwant    %s\nbefore  %s\nafter   %s", name, is, want, old, text)
			}
		}
		if made, err := s.applyConfigured(newConfigured(after), nil); err != nil || len(made) > 0 {
			t.Errorf("applied again: %v, %v", made, err)
		}
		for name := range s.Rules().Entities() {
			if name.Kind == rules.ClientEntity {
				if _, _, err := s.Delete(name, Precondition{}); err != nil {
					t.Fatal(err)
				}
			}
		}
		if _, err := s.applyConfigured(newConfigured(after), nil); err != nil {
			t.Fatal(err)
		}
		for name := range before.Entities() {
			_, stays := after.Entity(name)
			if _, there := s.Rules().Entity(name); there && !stays {
				t.Errorf("%s is there, though the file does not have it any more, and nobody uses it", name)
			}
		}
	})
}

// A node looks every second whether its configured rules are applied. A change by the API must not
// make it search them again.
func TestAChangeCausesNoSearchOfTheConfiguredRules(t *testing.T) {
	s, c := NewStore("a"), newConfigured(file(t, map[string]int{"free": 1}))
	if _, err := s.Initialize(file(t, map[string]int{"free": 2}), Birth{}); err != nil {
		t.Fatal(err)
	}
	first := s.unappliedOf(c)
	put(t, s, client("new"), limits(1))
	second := s.unappliedOf(c)
	if len(first) != 1 || len(second) != 1 || &first[0] != &second[0] {
		t.Errorf("%v, and then another list, %v", first, second)
	}
}
