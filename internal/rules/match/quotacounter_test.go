package match_test

import (
	"bytes"
	"fmt"
	"testing"

	"github.com/ringlimit/ringlimit/internal/counter"
	"github.com/ringlimit/ringlimit/internal/upgrade"
	"github.com/ringlimit/ringlimit/limit"
)

// quotaVariants are rules that differ in more than their limits.
var quotaVariants = []struct {
	fields    string
	customers bool // the rule is a customer's quota
}{
	{`"window":"month"`, true},
	{`"window":"day"`, true},
	{`"window":"30d"`, true},
	{`"window":"30d","starts":"first_request"`, true},
	{`"window":"24h","starts":"first_request"`, true},
	{`"window":"month","by":["account"]`, true},
	{`"window":"month","by":["client","route"]`, true},
	{`"window":"month","route_pattern":"/export"`, true},
	{`"window":"month","always":true`, true},
	{`"window":"month","shadow":true`, false},
	{`"window":"month","by":["everyone"]`, false},
	{`"window":"1h"`, false},
}

func quotaBody(n int, fields string) []byte {
	return fmt.Appendf(nil, `{"rules":[{"name":"quota","algorithm":"fixed_window","limit":%d,%s}]}`, n, fields)
}

func quotaRequest(tier string) limit.Request {
	return limit.Request{Key: "ann", Tier: tier, Route: "GET /export", Attributes: map[string]string{limit.AccountAttribute: "acme"}}
}

func TestLawTiersShareOnlyTheSameQuotaOfACustomer(t *testing.T) {
	for _, a := range quotaVariants {
		for _, b := range quotaVariants {
			s := changed(t, new(Set), map[EntityName][]byte{tierName("free"): quotaBody(10, a.fields), tierName("pro"): quotaBody(50, b.fields)})
			free, pro := matchAll(t, s, quotaRequest("free"))[0], matchAll(t, s, quotaRequest("pro"))[0]
			if got, want := bytes.Equal(free.Counter, pro.Counter), a == b && a.customers; got != want {
				t.Errorf("%s and %s share a counter: %t, want %t", a.fields, b.fields, got, want)
			}
		}
	}
}

func TestQuotasWithDifferentSlidingWindowsCountApart(t *testing.T) {
	body := func(algorithm string) []byte {
		return fmt.Appendf(nil, `{"rules":[{"name":"quota","algorithm":%q,"limit":10,"window":"30d"}]}`, algorithm)
	}
	s := changed(t, new(Set), map[EntityName][]byte{tierName("free"): body("sliding_window"), tierName("pro"): body("sliding_window_counter")})
	free, pro := matchAll(t, s, quotaRequest("free"))[0], matchAll(t, s, quotaRequest("pro"))[0]
	if bytes.Equal(free.Counter, pro.Counter) {
		t.Errorf("both have the counter %q", free.Counter)
	}
}

func TestLawALegacyNameLeadsToTheCurrentName(t *testing.T) {
	for _, variant := range quotaVariants {
		s := changed(t, new(Set), map[EntityName][]byte{tierName("free"): quotaBody(10, variant.fields)})
		w := matchAll(t, s, quotaRequest("free"))[0]
		legacy := w.Counter.Legacy("free")
		differs := !bytes.Equal(legacy, w.Counter)
		if differs != variant.customers {
			t.Errorf("%s: the legacy name of %q is %q", variant.fields, w.Counter, legacy)
		}
		if differs && (!s.Renames().IsOutdated(legacy) || !bytes.Equal(upgrade.CurrentName(s.Renames(), legacy, &w.Rule.Spec), w.Counter)) {
			t.Errorf("%s: %q does not lead to %q", variant.fields, legacy, w.Counter)
		}
	}
}

func TestLawAChangedWindowChargesEachNameOnce(t *testing.T) {
	windows := []string{`"window":"1h"`, `"window":"day"`, `"window":"month"`, `"window":"month","route_pattern":"/export"`}
	for _, before := range windows {
		for _, after := range windows {
			names := func(s *Set) map[string]int {
				req, m := quotaRequest("free"), Matches{}
				if err := s.Match(&req, &m); err != nil {
					t.Fatal(err)
				}
				m.Spell(req.Key, counter.Readable)
				charges := map[string]int{}
				for _, w := range m.Winners {
					charges[string(w.Counter)]++
				}
				return charges
			}
			s := changed(t, new(Set), map[EntityName][]byte{tierName("free"): quotaBody(10, before)})
			next := changedInUse(t, s, tierName("free"), quotaBody(10, after))
			for name := range names(s) {
				if n := names(next)[name]; n != 1 || next.Renames().IsOutdated([]byte(name)) {
					t.Errorf("from %s to %s: %q is charged %d times, or is outdated", before, after, name, n)
				}
			}
		}
	}
}

func TestLawAQuotaSharesTheCounterThatHasItsName(t *testing.T) {
	for _, a := range quotaVariants {
		for _, b := range quotaVariants {
			if !a.customers {
				continue
			}
			s := changed(t, new(Set), map[EntityName][]byte{tierName("free"): quotaBody(10, a.fields+`,"counter":"quota"`)})
			alone := matchAll(t, s, quotaRequest("free"))[0]
			s = changed(t, s, map[EntityName][]byte{tierName("pro"): quotaBody(50, b.fields)}).IgnoringPathCase()
			free, pro := matchAll(t, s, quotaRequest("free"))[0], matchAll(t, s, quotaRequest("pro"))[0]
			if !bytes.Equal(free.Counter, alone.Counter) || bytes.Equal(free.Counter, pro.Counter) != (a == b) {
				t.Errorf("%s and %s have the counters %q and %q", a.fields, b.fields, free.Counter, pro.Counter)
			}
		}
	}
}

func TestAJoinedQuotaConvertsFromItsTier(t *testing.T) {
	s := parsePlans(t, `
tiers:
  free: [{name: small, counter: monthly, limit: 5, algorithm: fixed_window, window: month}]
  pro: [{name: monthly, limit: 9, algorithm: fixed_window, window: month}]`)
	const legacy = "\x03pro\x07monthly\x0cfixed_window\x06client\x00\x03ann"
	free := matchAll(t, s, quotaRequest("free"))[0]
	if got := upgrade.CurrentName(s.Renames(), []byte(legacy), &free.Rule.Spec); !bytes.Equal(got, free.Counter) {
		t.Errorf("the counter is converted to %q, want %q", got, free.Counter)
	}
	s = changedInUse(t, s, tierName("pro"), []byte(`{"rules":[{"name":"monthly","counter":"monthly","algorithm":"fixed_window","limit":9,"window":"month"}]}`))
	if got := upgrade.CurrentName(s.Renames(), []byte(legacy), &free.Rule.Spec); !bytes.Equal(got, free.Counter) {
		t.Errorf("after the rule has got the counter, it is converted to %q, want %q", got, free.Counter)
	}
}

func TestAQuotaJoinsNoCounterOfItsOwnTier(t *testing.T) {
	s := parsePlans(t, `
tiers:
  free: [{name: monthly, limit: 9, algorithm: fixed_window, window: month}]
  pro:
    - {name: monthly, limit: 9, algorithm: fixed_window, window: month}
    - {name: other, counter: monthly, limit: 5, algorithm: fixed_window, window: month}`)
	free, pro := matchAll(t, s, quotaRequest("free")), matchAll(t, s, quotaRequest("pro"))
	if len(pro) != 2 || !bytes.Equal(free[0].Counter, pro[0].Counter) {
		t.Errorf("the limits are %+v and %+v", free, pro)
	}
}
