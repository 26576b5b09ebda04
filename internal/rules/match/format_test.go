package match_test

import (
	"bytes"
	"testing"
	"time"

	"github.com/ringlimit/ringlimit/limit"
)

func TestFormatSuffixInRulesCostsAndLists(t *testing.T) {
	s := parse(t, tierOf(`route_pattern: "POST /Login{.format}", by: [route], costs: {"/Login{.format}": 3}`)+`
blocked: [{client: banned, route: "/Login{.format}"}]
exempt: [{client: friend, route: "/Login{.format}"}]
`).IgnoringPathCase()
	var lookup Matches
	if err := s.MatchAll(&limit.Request{Key: "k"}, &lookup); err != nil || len(lookup.Winners) != 1 {
		t.Fatalf("a lookup finds %v, %v", lookup.Winners, err)
	}
	for _, test := range []struct {
		path            string
		limited, exempt bool
	}{
		{"/login", true, true},
		{"/LOGIN.JSON", true, true},
		{"/login%2Ejson", true, false},
		{"/login.json/", true, false},
		{"/login.x%2F..%2Fadmin", true, false},
		{"/logins", false, false},
		{"/login.json/a", false, false},
	} {
		route := "POST " + test.path
		winners := matchAll(t, s, limit.Request{Key: "k", Route: route})
		blocked := s.Lists().Listing(&limit.Request{Key: "banned", Route: route}, time.Time{}).Kind == BlockedEntity
		exempt := s.Lists().Listing(&limit.Request{Key: "friend", Route: route}, time.Time{}).Kind == ExemptEntity
		if (len(winners) == 1) != test.limited || blocked != test.limited || exempt != test.exempt {
			t.Errorf("%+v: got %d limits, blocked %t, exempt %t", test, len(winners), blocked, exempt)
		}
		for _, w := range winners {
			if w.Weight != 3 || !bytes.Equal(w.Counter, lookup.Winners[0].Counter) {
				t.Errorf("%s costs %d on the counter %q", route, w.Weight, w.Counter)
			}
		}
	}
}
