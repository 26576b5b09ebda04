package descriptor

import (
	"bytes"
	"errors"
	"slices"
	"strings"
	"testing"
	"time"

	"pgregory.net/rapid"

	"github.com/ringlimit/ringlimit/limit"
)

// pairs reads "plan=free,user=ann".
func pairs(text string) (all []Pair) {
	for pair := range strings.SplitSeq(text, ",") {
		key, value, _ := strings.Cut(pair, "=")
		all = append(all, Pair{key, value})
	}
	return all
}

func match(t fataler, d *Domain, descriptors ...[]Pair) []Status {
	req := request()
	for _, p := range descriptors {
		req.Descriptors = append(req.Descriptors, Descriptor{Pairs: p})
	}
	statuses, err := d.Match(req)
	if err != nil {
		t.Fatal(err)
	}
	return statuses
}

func drawEntries(t *rapid.T, levels int) (entries []*Entry) {
	pair := rapid.Custom(func(t *rapid.T) Pair {
		return Pair{rapid.SampledFrom([]string{"k", "l"}).Draw(t, "key"), rapid.SampledFrom([]string{"", "a", "ab", "a*", "*b"}).Draw(t, "value")}
	})
	for _, p := range rapid.SliceOfNDistinct(pair, 0, 6, rapid.ID).Draw(t, "pairs") {
		e := &Entry{Pair: p}
		if rapid.Bool().Draw(t, "limited") {
			e.Limit = &Limit{Unlimited: true}
		}
		if levels > 1 {
			e.Entries = drawEntries(t, levels-1)
		}
		entries = append(entries, e)
	}
	return entries
}

// modelEntry returns the entry at which a descriptor ends, or nil.
func modelEntry(entries []*Entry, descriptor []Pair) *Entry {
	p := descriptor[0]
	for _, fits := range []func(*Entry) bool{
		func(e *Entry) bool { return e.Pair == p },
		func(e *Entry) bool { return e.Key == p.Key && matches(e.Value, p.Value) },
		func(e *Entry) bool { return e.Key == p.Key && e.Value == "" },
	} {
		i := slices.IndexFunc(entries, fits)
		switch {
		case i < 0:
		case len(descriptor) == 1:
			return entries[i]
		default:
			return modelEntry(entries[i].Entries, descriptor[1:])
		}
	}
	return nil
}

// On each level the exact value comes first, then the first pattern, and then the key alone. There is no backtracking.
func TestLawADescriptorFindsTheModelsEntry(t *testing.T) {
	texts := rapid.SliceOfN(rapid.StringMatching(`[kl]=(a|ab|b|c)(,[kl]=(a|ab|b|c)){0,2}`), 20, 20)
	rapid.Check(t, func(t *rapid.T) {
		entries := drawEntries(t, 2)
		d := NewDomain("web", entries)
		for _, text := range texts.Draw(t, "descriptors") {
			want := modelEntry(entries, pairs(text))
			if want != nil && want.Limit == nil {
				want = nil
			}
			if got := match(t, d, pairs(text))[0].Entry; got != want {
				t.Fatalf("%s finds %+v, want %+v", text, got, want)
			}
		}
	})
}

func TestALimitReplacesAnother(t *testing.T) {
	usual, special := fixed("usual", 1), fixed("special", 9)
	usual.Limit.Name = "users"
	special.Limit.Replaces = []Replaced{{"users"}}
	d := NewDomain("web", []*Entry{usual, special})
	if s := match(t, d, pairs("usual=x"), pairs("special=x")); !s[0].Replaced || s[0].Counts() || !s[1].Counts() {
		t.Errorf("together: %+v", s)
	}
	if s := match(t, d, pairs("usual=x")); !s[0].Counts() {
		t.Errorf("alone: %+v", s)
	}
}

func TestWhichDescriptorsShareACounter(t *testing.T) {
	counter := func(domain, descriptor string, requests int64) []byte {
		files := fixed("file", requests)
		files.Value = "docs/*"
		files.ShareThreshold = true
		req := &Request{Domain: domain, Descriptors: []Descriptor{{Pairs: pairs(descriptor)}}}
		return newService(fixed("a", requests), fixed("ab", requests), files).decide(t, req).Statuses[0].Counter()
	}
	for _, c := range []struct {
		name   string
		a, b   []byte
		shared bool
	}{
		{"other values", counter("web", "a=x", 1), counter("web", "a=y", 1), false},
		{"other domains", counter("web", "a=x", 1), counter("api", "a=x", 1), false},
		{"the same text, split elsewhere", counter("web", "a=bc", 1), counter("web", "ab=c", 1), false},
		{"another number of requests", counter("web", "a=x", 1), counter("web", "a=x", 2), true},
		{"share_threshold", counter("web", "file=docs/a", 1), counter("web", "file=docs/b", 1), true},
	} {
		if bytes.Equal(c.a, c.b) != c.shared {
			t.Errorf("%s: the counters are %x and %x", c.name, c.a, c.b)
		}
	}
}

func TestAnUnknownDomainLimitsNothing(t *testing.T) {
	s := newService()
	s.Domain = nil
	if resp := s.decide(t, request(hits("a", 1))); resp.Refused || !resp.UnknownDomain || len(resp.Statuses) != 1 || s.steps > 0 {
		t.Errorf("got %+v after %d steps", resp, s.steps)
	}
}

func TestBadRequestsNameTheirFieldAndChargeNothing(t *testing.T) {
	good := hits("tokens", 1)
	for _, c := range []struct {
		field string
		req   *Request
	}{
		{"domain", &Request{Descriptors: []Descriptor{good}}},
		{"descriptors", request()},
		{"descriptors", request(slices.Repeat([]Descriptor{good}, limit.MaxLimits+1)...)},
		{"descriptors[1].hits_addend", request(good, hits("a", limit.MaxCost+1))},
		{"descriptors[1].limit", request(good, Descriptor{Override: &Rate{Requests: 1}})},
		{"descriptors[1].limit", request(good, Descriptor{Override: &Rate{Requests: 1, Unit: Year, Multiplier: 101}})},
		{"descriptors[1].is_negative_hits", request(good, Descriptor{Pairs: pairs("slots=x"), Negative: true})},
		{"descriptors[1].is_negative_hits", request(good, Descriptor{Pairs: pairs(HoldKey + "=id"), Negative: true})},
	} {
		s := holdingService()
		_, err := s.Decide(t.Context(), s, c.req)
		if bad, ok := errors.AsType[*limit.InputError](err); !ok || bad.Field != c.field || s.steps > 0 {
			t.Errorf("got %v after %d steps, want an error about %s", err, s.steps, c.field)
		}
	}
}

func TestAWindowIsToldInTheLargestUnitThatFits(t *testing.T) {
	for _, c := range []struct {
		spec limit.Spec
		want Rate
	}{
		{limit.Spec{Limit: 5, Window: 48 * time.Hour}, Rate{5, Day, 2}},
		{limit.Spec{Limit: 5, Window: 90 * time.Minute}, Rate{5, Minute, 90}},
		{limit.Spec{Limit: 5, Window: 1500 * time.Millisecond}, Rate{Requests: 5}},
		{limit.Spec{Limit: 5, Calendar: limit.CalendarMonth}, Rate{Requests: 5, Unit: Month}},
	} {
		c.spec.Algorithm = limit.FixedWindow
		l := Limit{Window: "as written", Rule: mustRule(c.spec)}
		if got := l.Told(); got != c.want {
			t.Errorf("%+v is told as %+v, want %+v", c.spec, got, c.want)
		}
	}
}
