package match_test

import (
	"net/netip"
	"testing"

	"github.com/ringlimit/ringlimit/limit"
)

func TestGlobalRuleOfFindsTheRuleOfACounter(t *testing.T) {
	body := []byte(`{"rules":[
		{"name":"burst","by":["ip"],"algorithm":"token_bucket","limit":5,"window":"1s"},
		{"name":"quota","scope":"global","algorithm":"fixed_window","limit":500,"window":"month"}]}`)
	set, err := new(Set).With(map[EntityName][]byte{{Kind: TierEntity, Name: "default"}: body, {Kind: ClientEntity, Name: "alice"}: body})
	if err != nil {
		t.Fatal(err)
	}
	for _, key := range []string{"alice", "bob"} {
		var m Matches
		err := set.Match(&limit.Request{Key: key, IP: netip.MustParseAddr("192.0.2.1")}, &m)
		if err != nil || len(m.Winners) != 2 {
			t.Fatalf("%s: %d limits, %v", key, len(m.Winners), err)
		}
		for _, w := range m.Winners {
			want := w.Rule
			if want.Scope != limit.ScopeGlobal {
				want = nil
			}
			if got := set.GlobalRules(nil).Of(w.Counter); got != want {
				t.Errorf("%q: found %+v, want %+v", w.Counter, got, want)
			}
		}
	}
	for _, name := range []string{"", "\x00\x00receipt", "\x04gone\x05quota", "\x07default"} {
		if got := set.GlobalRules(nil).Of([]byte(name)); got != nil {
			t.Errorf("%q: found %+v", name, got)
		}
	}
}
