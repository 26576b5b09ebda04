package search

import (
	"bytes"
	"context"
	"errors"
	"strconv"
	"strings"
	"testing"
	"time"

	"github.com/ringlimit/ringlimit/internal/counter"
	"github.com/ringlimit/ringlimit/internal/rules/match"
	"github.com/ringlimit/ringlimit/limit"
	"github.com/ringlimit/ringlimit/owner"
)

// An aliasWorld is a node's Aliases beside a cluster.
type aliasWorld struct {
	*testCluster
	t       *testing.T
	aliases Aliases
	now     int64
	isDown  bool
	saves   [][]byte // the names of the records
}

func newAliasWorld(t *testing.T) *aliasWorld {
	return &aliasWorld{testCluster: newTestCluster(t, 8), t: t, now: start}
}

// use returns a request for the counter of "login:" and the client, under its legacy name.
func (w *aliasWorld) use(client string, resetAfter time.Duration) *AliasUse {
	if err := w.set.Match(&limit.Request{Key: "login:" + client}, &w.matches); err != nil {
		w.t.Fatal(err)
	}
	return &AliasUse{Counter: bytes.Clone(w.matches.Winners[0].Counter), Client: client, Label: "login", Limit: 3, ResetAfter: resetAfter}
}

func (w *aliasWorld) note(use *AliasUse) {
	w.aliases.Note(w.now, use, func() string { return use.Client })
}

func (w *aliasWorld) aliasTable() AliasTable {
	return AliasTable{Now: func() int64 { return w.now }, DecideEach: w.decideEach}
}

func (w *aliasWorld) save() { w.aliases.saveAll(w.t.Context(), w.aliasTable()) }

func (w *aliasWorld) decideEach(_ context.Context, calls []owner.Call, answer func(int, *limit.Verdict, error)) {
	for i, call := range calls {
		if w.isDown {
			answer(i, &limit.Verdict{Source: limit.SourceFallback}, nil)
			continue
		}
		w.saves = append(w.saves, call.Counter)
		call.ID = owner.Seed(0).ID(call.Counter)
		call.Partition = int(call.ID.Hi % uint64(w.partitions))
		var v limit.Verdict
		err := w.table.Decide(w.now, &call, &v)
		v.Source = limit.SourceOwner
		answer(i, &v, err)
	}
}

// saved returns the aliases that the table alone has.
func (w *aliasWorld) saved(q Query) (found AliasesByCounter) {
	found.Add(Scan(w.t.Context(), w.table, w.partitions, func() int64 { return w.now }, &q).Aliases)
	return found
}

func TestARecordOutlastsItsCounter(t *testing.T) {
	for life := time.Millisecond; life < limit.MaxWindow/100; life *= 7 {
		w := newAliasWorld(t)
		const requests = 100
		for range requests { // as in a sliding window, each request makes the counter last longer
			use := w.use("ann", life)
			use.UsedUp = life <= briefWindow
			w.note(use)
			w.save()
			w.now += int64(life)
			if got := w.saved(Query{Clients: []string{"ann"}}).Of(use.Counter); got.Client != "ann" || got.Label != "login" || got.Limit != 3 {
				t.Fatalf("at the end of a counter of %v, got %+v", life, got)
			}
			w.now -= int64(life - life/20)
		}
		if len(w.saves) > requests/4 {
			t.Errorf("a counter of %v was saved %d times", life, len(w.saves))
		}
		w.now += int64(2*life + 2*recordGrace)
		if found := w.saved(Query{AllAliases: true}); len(found) > 0 {
			t.Errorf("long after a counter of %v, got %+v", life, found)
		}
	}
}

func TestABriefAliasIsSavedOnlyWhenItMatters(t *testing.T) {
	w := newAliasWorld(t)
	ann, bob := w.use("ann", time.Minute), w.use("bob", time.Minute)
	w.note(ann)
	w.note(bob)
	w.save()
	q := Query{Clients: []string{"ann", "bob"}}
	if found := w.aliases.Of(w.now, &q); len(found) != 2 || len(w.saves) > 0 {
		t.Fatalf("the node has %+v, and has saved %q", found, w.saves)
	}

	ann.UsedUp = true
	w.note(ann)
	w.save()
	if saved := w.saved(q); len(saved) != 1 || saved.Of(ann.Counter).Client != "ann" {
		t.Errorf("after ann has used up her limit, got %+v", saved)
	}

	for range recentAliases {
		w.aliases.remember(&notedAlias{})
	}
	w.note(bob) // the node has forgotten him
	w.aliases.Flush(t.Context(), w.aliasTable())
	if saved := w.saved(q); saved.Of(bob.Counter).Client != "bob" {
		t.Errorf("after the node has left, got %+v", saved)
	}
}

func TestTheLatestAliasOfACounterCounts(t *testing.T) {
	w := newAliasWorld(t)
	use := w.use("ann", time.Hour)
	for _, use.Limit = range []int64{3, 5, 3} {
		w.now += int64(time.Second)
		w.note(use)
		w.save()
		if got := w.saved(Query{Networks: []string{"login:ann"}}).Of(use.Counter); got.Limit != use.Limit {
			t.Errorf("got %+v, want the limit %d", got, use.Limit)
		}
	}
}

func TestAnAliasWaitsUntilItCanBeSaved(t *testing.T) {
	w := newAliasWorld(t)
	use := w.use("sk_live", time.Hour)
	use.Secret = true
	hidden := counter.HideKey(use.Client)
	q := Query{Clients: []string{hidden}}
	w.aliases.Note(w.now, use, func() string { return hidden })
	w.isDown = true
	w.save()
	if found := w.aliases.Of(w.now, &q); len(found) != 1 || len(w.saves) > 0 {
		t.Fatalf("the node has %+v, and has saved %q", found, w.saves)
	}
	w.isDown = false
	w.save()
	if len(w.saved(q)) != 1 {
		t.Fatalf("the node has saved %q", w.saves)
	}
	old := bytes.Replace(w.saves[0], []byte(counter.CurrentAlias), []byte(counter.LegacyAlias), 1) // as 0.9.0 saves it before its conversion
	hide := func(name counter.Name) counter.Name { return name.Spell(counter.Secret) }
	converted := counter.Name(old).ConvertAlias(hide)
	want := recordName(&notedAlias{
		Alias: Alias{Counter: hide(use.Counter), Client: hidden, Label: use.Label, Limit: use.Limit}, life: recordLife(time.Hour),
	})
	if !bytes.Equal(converted, want) || bytes.Contains(converted, []byte("sk_live")) || converted.IsOutdated() {
		t.Errorf("the conversion makes %q, want %q", converted, want)
	}
	if _, isCounter := match.ParseCounter(converted); isCounter {
		t.Error("a record passes for the counter of a rule")
	}
}

func TestSearchesLearnOfALostAlias(t *testing.T) {
	w := newAliasWorld(t)
	w.aliases.unsavedBytes = maxUnsavedBytes
	use := w.use("ann", time.Hour)
	w.note(use)
	w.save()
	q := Query{Clients: []string{"ann"}}
	if err := w.saved(q).Check(); !errors.Is(err, ErrAliasesLost) {
		t.Errorf("got %v", err)
	}
	w.aliases.unsavedBytes = 0
	w.note(use)
	w.save()
	if got := w.saved(q).Of(use.Counter); got.Client != "ann" {
		t.Errorf("after the next request, got %+v", got)
	}
	w.now += int64(2 * time.Minute)
	if err := w.saved(q).Check(); err != nil {
		t.Errorf("two minutes after the loss, got %v", err)
	}
}

func TestAllAliasesNeedNotFitIntoAMessage(t *testing.T) {
	w := newAliasWorld(t)
	const clients = 1500
	for i := range clients {
		use := w.use(strconv.Itoa(i), time.Hour)
		use.Label = strings.Repeat("l", 2*maxAnswerAliasBytes/clients)
		w.note(use)
	}
	w.save()
	if all := AllAliases(t.Context(), w.testCluster); len(all) != clients {
		t.Errorf("got %d aliases", len(all))
	}
}

func FuzzRecord(f *testing.F) {
	f.Add([]byte("counter"), "ann", "login", int64(3))
	f.Fuzz(func(t *testing.T, counted []byte, client, label string, nominal int64) {
		rule := recordRule(time.Minute)
		aliasIn(&owner.Found{Name: append([]byte(counter.CurrentAlias), counted...), Rule: rule})
		name := recordName(&notedAlias{Alias: Alias{Counter: counted, Client: client, Label: label, Limit: nominal}, life: time.Minute})
		got, ok := aliasIn(&owner.Found{Name: name, Rule: rule})
		if !ok || !bytes.Equal(got.Counter, counter.Name(counted).Unmarked()) || got.Client != client || got.Label != label || got.Limit != nominal {
			t.Errorf("got %+v, %v", got, ok)
		}
	})
}
