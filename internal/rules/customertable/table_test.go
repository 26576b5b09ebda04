package customertable

import (
	"bytes"
	"encoding/json"
	"maps"
	"slices"
	"testing"

	"pgregory.net/rapid"

	"github.com/ringlimit/ringlimit/internal/collections/cowmap"
)

// drawEntry returns an entry with a new profile. Profiles with the same key are equal.
func drawEntry(t *rapid.T) Entry[string] {
	profile := rapid.SampledFrom([]Profile[string]{
		{"a", "pro", "a"}, {"b", "pro", "b"}, {"c", "", "c"}, {"d", "free", ""}, {"e", "free", ""},
	}).Draw(t, "profile")
	return Entry[string]{&profile, rapid.SampledFrom([]string{"", "acme", "solo"}).Draw(t, "account")}
}

func checkAgainstMap(t *rapid.T, table *Table[string], model map[string]Entry[string]) {
	keys, tiers := map[string]bool{}, map[string][]string{}
	for _, name := range slices.Sorted(maps.Keys(model)) {
		want, got := model[name], table.Find(name)
		if got == nil || *got.Profile != *want.Profile || got.Account != want.Account {
			t.Fatalf("%s is %+v, want %+v", name, got, want)
		}
		if want.Key != "" {
			keys[want.Key] = true
			if got.Profile != table.Shared(want.Key) {
				t.Fatalf("%s does not share its profile", name)
			}
		}
		tiers[want.Tier] = append(tiers[want.Tier], name)
	}
	if got := slices.Sorted(table.SharedKeys()); table.Len() != len(model) || !slices.Equal(got, slices.Sorted(maps.Keys(keys))) {
		t.Fatalf("%d customers share %q, want %v", table.Len(), got, model)
	}
	if got := slices.Sorted(table.Tiers()); !slices.Equal(got, slices.Sorted(maps.Keys(tiers))) {
		t.Fatalf("the tiers are %q, want %v", got, tiers)
	}
	for _, tier := range []string{"", "pro", "free"} {
		if got := slices.Sorted(table.NamesInTier(tier)); !slices.Equal(got, tiers[tier]) || table.InTier(tier) != len(got) {
			t.Fatalf("the tier %q has %d customers, %q; want %q", tier, table.InTier(tier), got, tiers[tier])
		}
	}
	byTier := table.NamesByTier([]string{"pro", "free", "unused"})
	for _, names := range byTier {
		slices.Sort(names)
	}
	delete(tiers, "")
	if !maps.EqualFunc(byTier, tiers, slices.Equal) {
		t.Fatalf("the names by tier are %q, want %q", byTier, tiers)
	}
}

// A Table answers like a map, keeps only the profiles in use, and a change leaves the original alone.
func TestLawTableIsAMap(t *testing.T) {
	rapid.Check(t, func(t *rapid.T) {
		var table Table[string]
		model := map[string]Entry[string]{}
		for range 20 {
			oldTable, oldModel := table, maps.Clone(model)
			name := rapid.SampledFrom([]string{"k", "l", "m", "n"}).Draw(t, "name")
			if rapid.IntRange(0, 2).Draw(t, "action") == 0 {
				Delete(&table, new(cowmap.Edit), name)
				delete(model, name)
			} else {
				model[name] = drawEntry(t)
				Put(&table, new(cowmap.Edit), name, model[name])
			}
			checkAgainstMap(t, &table, model)
			checkAgainstMap(t, &oldTable, oldModel)

			was, is := oldModel[name], model[name]
			differs := was.Account != is.Account || (was.Profile == nil) != (is.Profile == nil) || was.Profile != nil && was.Rules != is.Rules
			changed := slices.Collect(Changed(&oldTable, &table))
			if len(changed) > 1 || differs && !slices.Equal(changed, []string{name}) {
				t.Fatalf("%q have changed, want %s", changed, name)
			}
		}
	})
}

func canonical(tier, account string) []byte {
	var line bytes.Buffer
	enc := json.NewEncoder(&line)
	enc.SetEscapeHTML(false)
	_ = enc.Encode(struct {
		Tier    string `json:"tier"`
		Account string `json:"account"`
		Rules   []int  `json:"rules"`
	}{tier, account, []int{}})
	return bytes.TrimSpace(line.Bytes())
}

func TestLawATemplateAndAnAccountMakeTheBody(t *testing.T) {
	texts := rapid.OneOf(rapid.StringN(1, 8, -1), rapid.StringMatching(`[a-z<&"\\ ]{1,4}`), rapid.SampledFrom([]string{"account", accountField, "\u2028"}))
	rapid.Check(t, func(t *rapid.T) {
		tier, account := texts.Draw(t, "tier"), texts.Draw(t, "account")
		template, body := canonical(tier, ""), canonical(tier, account)
		if got := WithAccount(template, account); !bytes.Equal(got, body) {
			t.Fatalf("got %s, want %s", got, body)
		}
		gotTemplate, gotAccount, ok := CutAccount(body)
		if ok != isPlain(account) || ok && (gotTemplate != string(template) || gotAccount != account) {
			t.Fatalf("%s is cut into %s and %q, %t", body, gotTemplate, gotAccount, ok)
		}
		if _, _, ok := CutAccount(template); ok {
			t.Fatal("a template is taken for a body")
		}
	})
}
