package live

import (
	"bytes"
	"fmt"
	"os"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"pgregory.net/rapid"

	"github.com/ringlimit/ringlimit/internal/bans/lists"
	"github.com/ringlimit/ringlimit/internal/customer/hiding"
	"github.com/ringlimit/ringlimit/internal/rules"
	"github.com/ringlimit/ringlimit/internal/testkit/bubble"
)

func convertStore(t testing.TB, s *Store) {
	t.Helper()
	if _, _, err := s.Merge([]Entry{initialEntry(conversionRecord, asJSON(true))}); err != nil {
		t.Fatal(err)
	}
}

// keyChange is a command or a rule file that names keys. spell gives the names that the store has for them.
type keyChange struct {
	text  string
	apply func(s *Store, spell hiding.Func)
}

func (c keyChange) GoString() string { return c.text }

func asWritten(key string) string { return key }

func drawKeyChange(t *rapid.T) keyChange {
	keys := rapid.SampledFrom([]string{"sk_a", "sk_b&%", "sk_" + strings.Repeat("long", 127)})
	key := keys.Draw(t, "key")
	kind := rapid.SampledFrom(lists.Kinds).Draw(t, "list")
	inHours := func(hours int) time.Time { return time.Date(2100, 1, 1, hours, 0, 0, 0, time.UTC) }
	until := rapid.SampledFrom([]time.Time{{}, inHours(1), inHours(2)}).Draw(t, "until")
	tierName := rapid.SampledFrom([]string{"free", "pro"}).Draw(t, "tier")
	inFile := rapid.SliceOfDistinct(keys, rapid.ID).Draw(t, "in the file")
	changes := []func(s *Store, spell hiding.Func){
		func(s *Store, spell hiding.Func) {
			s.Put(client(spell(key)), fmt.Appendf(nil, `{"tier":%q}`, tierName), Precondition{})
		},
		func(s *Store, spell hiding.Func) { s.Delete(client(spell(key)), Precondition{}) },
		func(s *Store, spell hiding.Func) {
			name, body := rules.ListEntry{Client: spell(key), Until: until}.Entity(kind)
			s.Put(name, body, Precondition{})
		},
		func(s *Store, spell hiding.Func) {
			name, _ := rules.ListEntry{Client: spell(key)}.Entity(kind)
			s.Delete(name, Precondition{IfMatch: "*"})
		},
		func(s *Store, spell hiding.Func) {
			putRaise(s, raiseOf(spell(key), inHours(3)), Precondition{}, time.Now())
		},
		func(s *Store, spell hiding.Func) {
			bodies := map[rules.EntityName][]byte{tier("free"): limits(1), tier("pro"): limits(2)}
			for _, key := range inFile {
				name, body := rules.ListEntry{Client: spell(key), Until: until, Reason: tierName}.Entity(kind)
				bodies[name] = body
				bodies[client(spell(key))] = fmt.Appendf(nil, `{"tier":%q}`, tierName)
			}
			set, _ := new(rules.Set).WithLenient(bodies)
			s.setOwnFile(set)
			s.applyConfigured(newConfigured(set), nil)
		},
	}
	i := rapid.IntRange(0, len(changes)-1).Draw(t, "change")
	texts := []string{
		fmt.Sprintf("put client %.7s in %s", key, tierName),
		fmt.Sprintf("delete client %.7s", key),
		fmt.Sprintf("put %s %.7s until %d", kind, key, until.Hour()),
		fmt.Sprintf("delete %s %.7s", kind, key),
		fmt.Sprintf("raise %.7s", key),
		fmt.Sprintf("file with %s %.7s until %d in %s", kind, inFile, until.Hour(), tierName),
	}
	return keyChange{texts[i], changes[i]}
}

// withRaisesShown is like shown, but includes the raises.
func withRaisesShown(s *Store, spell hiding.Func) string {
	bodies := map[rules.EntityName][]byte{}
	for name, body := range s.Rules().Entities() {
		name, body = hiding.Entity(name, body, spell)
		bodies[name] = body
	}
	raises := map[string]bool{}
	for _, raise := range s.Rules().Raises().All() {
		raises[spell(raise.Client)] = true
	}
	set, _ := new(rules.Set).WithLenient(bodies)
	return fmt.Sprint(shown(set), raises)
}

// Commands and rule files have the same effects whether or not the store was converted between them. A store that was
// away during the conversion brings no key back.
func TestLawConversionChangesOnlyNames(t *testing.T) {
	rapid.Check(t, func(rt *rapid.T) {
		plain, converted, away := NewStore("a"), NewStore("a"), NewStore("b")
		for _, s := range []*Store{plain, converted} {
			s.hidesFile = true
			s.Initialize(file(t, map[string]int{"free": 1, "pro": 2}), Birth{})
		}
		changes := rapid.SliceOfN(rapid.Custom(drawKeyChange), 1, 12)
		before := changes.Draw(rt, "before")
		leaves := rapid.IntRange(0, len(before)-1).Draw(rt, "leaves")
		for i, change := range before {
			change.apply(plain, asWritten)
			change.apply(converted, asWritten)
			if i == leaves {
				copyAll(t, away, converted)
			}
		}
		if rapid.Bool().Draw(rt, "is back in time") { // each member converts its own store
			copyAll(t, away, converted)
			convertStore(t, away)
		}
		convertStore(t, converted)
		for _, change := range changes.Draw(rt, "after") {
			change.apply(plain, asWritten)
			change.apply(converted, hiding.Key)
		}
		pair := []*Store{converted, away}
		first := rapid.IntRange(0, 1).Draw(rt, "first to ask")
		for i := range 4 {
			copyAll(t, pair[(first+i)%2], pair[(first+i+1)%2])
			for _, s := range pair {
				s.Merge(s.repairs(time.Now()))
			}
		}
		want := withRaisesShown(plain, hiding.Key)
		for _, s := range pair {
			if got := withRaisesShown(s, asWritten); got != want {
				rt.Errorf("store %s has\n%s\nwant\n%s", s.node, got, want)
			}
			if all := encode(allEntries(s)); bytes.Contains(all, []byte("sk_")) {
				rt.Errorf("store %s has a key: %s", s.node, all)
			}
		}
		if converted.Summary() != away.Summary() {
			rt.Errorf("the stores differ:\n%s\n%s", encode(allEntries(converted)), encode(allEntries(away)))
		}
	})
}

// While a command's ban hides the rule file's, a node without that file knows only a hash of the file's ban.
func TestConversionKeepsTheFilesBanBehindACommands(t *testing.T) {
	for i := range 16 { // equal versions are ordered by a hash
		key := fmt.Sprint("sk_", i)
		withFile, without := NewStore("a"), NewStore("b")
		withFile.hidesFile = true
		withFile.Initialize(file(t, map[string]int{"free": 1}), Birth{})
		name, body := rules.ListEntry{Client: key}.Entity(rules.BlockedEntity)
		put(t, withFile, name, body)
		set := parsed(t, "blocked: [{client: "+key+", reason: fraud}]")
		withFile.setOwnFile(set)
		if _, err := withFile.applyConfigured(newConfigured(set), nil); err != nil {
			t.Fatal(err)
		}
		copyAll(t, without, withFile)

		convertStore(t, withFile)
		convertStore(t, without)
		converge(t, withFile, without)
		hidden, _ := rules.ListEntry{Client: hiding.Key(key)}.Entity(rules.BlockedEntity)
		remove(t, withFile, hidden)
		converge(t, withFile, without)
		if got := shown(without.Rules()); !strings.Contains(got, "fraud") {
			t.Errorf("after the command's ban of %s is deleted, the rules are %q; want the file's ban", key, got)
		}
	}
}

func TestConversionLeavesNoKeyInTheDirectory(t *testing.T) {
	dir := t.TempDir()
	s := NewStore("a")
	if _, err := s.keepIn(dir); err != nil {
		t.Fatal(err)
	}
	text := "tiers: {pro: []}\nclients:\n"
	for i := range 500 { // enough for the file to be appended to
		text += fmt.Sprintf("  sk_%d: {tier: pro}\n", i)
	}
	text += "blocked:\n"
	for i := range 1001 { // enough for a table
		text += fmt.Sprintf("  - {client: sk_row%d}\n", i)
	}
	configured := parsed(t, text)
	s.Initialize(configured, Birth{})
	put(t, s, client("sk_gone"), []byte(`{"tier":"pro"}`))
	remove(t, s, client("sk_gone"))
	convertStore(t, s)

	files, _ := filepath.Glob(dir + "/*")
	for _, name := range files {
		if content, _ := os.ReadFile(name); bytes.Contains(content, []byte("sk_")) {
			t.Errorf("%s has a key", name)
		}
	}
	again := NewStore("a")
	if _, err := again.keepIn(dir); err != nil || again.Summary() != s.Summary() {
		t.Fatalf("after a restart, the store has %v, want %v; %v", again.Summary(), s.Summary(), err)
	}
	if all, _, _ := again.applied(newConfigured(configured.HidingKeys())); !all || shown(again.Rules()) != shown(configured.HidingKeys()) {
		t.Error("the stored rules are not those of the rule file")
	}
}

func TestReadableWriteStaysReadableInOtherStores(t *testing.T) {
	a, b := NewStore("a"), NewStore("b")
	convertStore(t, a)
	put(t, a, client("alice"), []byte(`{"billing_day":2}`))
	converge(t, a, b)
	if _, exists := b.Get(client("alice")); !exists {
		t.Fatalf("the other store has %s", shown(b.Rules()))
	}
	remove(t, b, client("alice"))
	converge(t, a, b)
	if is := shown(a.Rules()); is != "" {
		t.Errorf("after the deletion, the store has %s", is)
	}
}

func TestConversionKeepsForgottenDeletions(t *testing.T) {
	bubble.Test(t, func(t *testing.T) {
		withFingerprints, stale := twoNodes(t)
		rotate(t, withFingerprints, 1, 5)
		withHorizons, staler := withHorizon(t)
		for _, pair := range [][2]*Store{{withFingerprints, stale}, {withHorizons, staler}} {
			pair[0].forgetCustomers(time.Now())
			convertStore(t, pair[0])
			converge(t, pair[1], pair[0])
			if got, want := shown(pair[1].Rules()), shown(keyFile(t, 5).set.HidingKeys()); got != want {
				t.Errorf("the store that was away has\n%s\nwant\n%s", got, want)
			}
		}
	})
}
