package keyspace

import (
	"testing"
	"time"

	"github.com/ringlimit/ringlimit/chaos/scenario"
	"github.com/ringlimit/ringlimit/internal/rules"
	"github.com/ringlimit/ringlimit/internal/rules/match"
	"github.com/ringlimit/ringlimit/limit"
)

func space() *Space {
	return New([]scenario.Class{
		{Name: "log", Algorithm: "sliding_window_log", Limit: 100, Window: 10 * time.Minute, OnFailure: "local", Durability: "auto", Keys: 3},
		{Name: "bucket", Algorithm: "token_bucket", Limit: 50, Window: time.Hour, Burst: 7, OnFailure: "deny", Durability: "sync", Keys: 2},
	})
}

func TestKeys(t *testing.T) {
	s := space()
	names := map[string]bool{}
	for generation := range 3 {
		keys := s.Current()
		if len(keys) != 5 || s.Size() != 5 {
			t.Fatalf("generation %d has the keys %v", generation, keys)
		}
		for i, k := range keys {
			want := "log"
			if i >= 3 {
				want = "bucket"
			}
			if got := s.Class(k).Name; got != want || s.Route(k) != "GET /"+want || s.Key(i) != k {
				t.Errorf("key %d is of %s, want %s", k, got, want)
			}
			names[s.Name(k)] = true
		}
		s.Fresh()
	}
	if len(names) != 15 {
		t.Errorf("15 keys have %d names", len(names))
	}
}

// Keys that are to be forgotten are new to the judge, and the same to the cluster.
func TestForget(t *testing.T) {
	s := space()
	s.Fresh()
	before := s.Current()
	s.Forget()
	s.Forget()
	for i, key := range s.Current() {
		if key == before[i] || s.Name(key) != s.Name(before[i]) {
			t.Errorf("key %d is %s, after %d as %s", key, s.Name(key), before[i], s.Name(before[i]))
		}
	}
	s.Fresh()
	if now := s.Name(s.Key(0)); now == s.Name(before[0]) || now == s.Name(0) {
		t.Errorf("a fresh key is called %s, as an earlier one", now)
	}
}

// Another rule file has other limits for the classes that it names.
func TestOtherLimits(t *testing.T) {
	s := space()
	set, err := rules.Parse("rules.yaml", s.Rules(map[string]int64{"bucket": 20}))
	if err != nil {
		t.Fatal(err)
	}
	for i, want := range map[int]int64{0: 100, 4: 20} {
		var m match.Matches
		key := s.Key(i)
		if err := set.Match(&limit.Request{Key: s.Name(key), Route: s.Route(key)}, &m); err != nil || m.Winners[0].Rule.Limit != want {
			t.Errorf("%s: %+v, %v; want the limit %d", s.Name(key), m.Winners, err, want)
		}
	}
}

// Every key meets the rule of its class, and no other.
func TestRules(t *testing.T) {
	s := space()
	set, err := rules.Parse("rules.yaml", s.Rules(nil))
	if err != nil {
		t.Fatal(err)
	}
	for _, k := range s.Current() {
		var m match.Matches
		req := limit.Request{Key: s.Name(k), Route: s.Route(k)}
		if err := set.Match(&req, &m); err != nil || len(m.Winners) != 1 {
			t.Fatalf("%s has the limits %+v: %v", req.Key, m.Winners, err)
		}
		c := s.Class(k)
		if r := m.Winners[0].Rule; r.Name != c.Name || r.Algorithm.String() != c.Algorithm || r.Limit != c.Limit || r.Window != c.Window || r.Burst != c.Burst {
			t.Errorf("%s meets %+v, want %+v", req.Key, r, c)
		}
	}
}
