package live

import (
	"fmt"
	"testing"
	"time"

	"github.com/ringlimit/ringlimit/internal/rules"
	"github.com/ringlimit/ringlimit/internal/status/history"
)

func TestHistoryHasTheLatestChanges(t *testing.T) {
	s := NewStore("a")
	write := func(limit int) {
		body := fmt.Appendf(nil, `{"name":"all","algorithm":"fixed_window","limit":%d,"window_s":60}`, limit)
		if _, _, err := s.Put(rules.EntityName{Kind: rules.TierEntity, Name: "free"}, body, Precondition{}); err != nil {
			t.Fatal(err)
		}
	}
	write(1)
	s.keepHistory(time.Now)
	write(1)
	if h := s.History(); len(h) > 0 {
		t.Errorf("what came before, or changed nothing: %v", h)
	}
	for limit := 2; limit <= 150; limit++ {
		write(limit)
	}
	if h := s.History(); len(h) != history.MaxPerQuota || fmt.Sprint(h[history.MaxPerQuota-1].Lines) != "[tier/free: all.limit: 149 -> 150]" {
		t.Errorf("%v", h)
	}
}

func TestSentencesOfTheHistory(t *testing.T) {
	s := NewStore("a")
	s.keepHistory(time.Now)
	s.setAuthor("ann at 10.0.0.7:5555")
	tier := func(limit int) string {
		return fmt.Sprintf(`{"name":"all","algorithm":"fixed_window","limit":%d,"window_s":60}`, limit)
	}
	for _, step := range []struct {
		kind             rules.EntityKind
		name, body, want string
	}{
		{rules.TierEntity, "free", tier(5), "ann added the tier free"},
		{rules.TierEntity, "paid", tier(50), "ann added the tier paid"},
		{rules.TierEntity, "free", tier(7), "ann changed all.limit of the tier free from 5 to 7"},
		{rules.ClientEntity, "bob", `{"tier":"free"}`, "ann added an entry for the key bob: tier free"},
		{rules.ClientEntity, "bob", `{"tier":"paid"}`, "ann moved the key bob from the tier free to the tier paid"},
		{rules.ClientEntity, "bob", `{"tier":"paid","overrides":{"all":{"limit":90,"until":"2099-01-02T10:00:00Z"}}}`,
			"ann set overrides.all.limit of the key bob to 90 (and 1 more change)"},
		{rules.ClientEntity, "bob", "", "ann deleted the entry of the key bob"},
		{rules.BlockedEntity, "client=mallory", `{"until":"2099-01-02T12:00:00+02:00","reason":"scraping"}`,
			"ann banned the key mallory until 2099-01-02T10:00:00Z: scraping"},
		{rules.BlockedEntity, "client=mallory", `{}`, "ann changed the ban of the key mallory to last indefinitely"},
		{rules.BlockedEntity, "client=mallory", "", "ann unbanned the key mallory"},
		{rules.BlockedEntity, "client=bob and eve", `{}`, `ann banned the key "bob and eve"`},
		{rules.BlockedEntity, "ip=192.0.2.0/24", `{}`, "ann banned the network 192.0.2.0/24"},
		{rules.ExemptEntity, "ip=198.51.100.1", `{}`, "ann exempted the IP address 198.51.100.1"},
		{rules.TierEntity, "paid", "", "ann deleted the tier paid"},
	} {
		name := rules.EntityName{Kind: step.kind, Name: step.name}
		switch {
		case step.body == "":
			remove(t, s, name)
		case step.kind.IsList():
			entry, err := s.Rules().Lists().Place(name, []byte(step.body))
			if err != nil {
				t.Fatal(err)
			}
			name, body := entry.Entity(step.kind)
			put(t, s, name, body)
		default:
			put(t, s, name, []byte(step.body))
		}
		changes := s.History()
		if got := changes[len(changes)-1].Sentence; got != step.want {
			t.Errorf("got  %s\nwant %s", got, step.want)
		}
	}
}

func TestRaisesAndTheirEndsInTheHistory(t *testing.T) {
	s, _ := storeWithOverrides(t, "a")
	now := startOfYear(2080)
	s.keepHistory(func() time.Time { return now })
	want := func(sentence string) {
		t.Helper()
		changes := s.History()
		if last := changes[len(changes)-1]; last.Sentence != sentence || len(last.Subjects) != 1 {
			t.Errorf("got  %s about %v\nwant %s", last.Sentence, last.Subjects, sentence)
		}
		now = now.Add(time.Second)
	}
	raise := func(r rules.Raise) {
		t.Helper()
		if err := putRaise(s, r, Precondition{}, now); err != nil {
			t.Fatal(err)
		}
	}
	s.setAuthor("ann at 10.0.0.7:5555")
	raise(rules.Raise{Client: "bob", Rule: "month", Limit: 20, Until: startOfYear(2081), Reason: "ticket 7"})
	want("ann raised the limit month of the key bob to 20 until 2081-01-01T00:00:00Z: ticket 7")
	ofAcme := rules.Raise{Account: "acme", Rule: "team", Limit: 20, Burst: 30, Until: startOfYear(2081)}
	raise(ofAcme)
	want("ann raised the limit team of the account acme to 20 with a burst of 30 until 2081-01-01T00:00:00Z")
	name, _ := ofAcme.Entity()
	if _, err := (&Rules{store: s}).DeleteRaise(name, Precondition{}, now); err != nil {
		t.Fatal(err)
	}
	want("ann ended the raise of the limit team of the account acme")
	put(t, s, client("eve"), []byte(`{"billing_day":3,"overrides":{"day":{"limit":9,"until":"2082-01-01"}}}`))
	put(t, s, client("later"), []byte(`{"tier":"default"}`))
	put(t, s, client("latest"), []byte(`{"tier":"default"}`))

	now = startOfYear(2081)
	mergeAll(t, s, s.expired(now))
	want("the raise of the limit month of the key bob ended at 2081-01-01T00:00:00Z")
	now = startOfYear(2082)
	s.endOverrides(now)
	cleanUpAt(t, s, 2082)
	want("a temporary override of the key eve ended")
}
