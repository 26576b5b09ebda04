package live

import (
	"errors"
	"fmt"
	"strings"
	"testing"
	"time"

	"github.com/ringlimit/ringlimit/internal/rules"
)

func raiseOf(key string, until time.Time) rules.Raise {
	return rules.Raise{Client: key, Rule: "all", Limit: 50, Until: until}
}

func putRaise(s *Store, raise rules.Raise, p Precondition, now time.Time) error {
	_, _, err := (&Rules{store: s}).PutRaise(raise, p, now)
	return err
}

func TestAnEndedRaiseIsDeletedAndDoesNotComeBack(t *testing.T) {
	a, away := NewStore("a"), NewStore("b")
	end := time.Now().Add(time.Hour)
	name, _ := raiseOf("alice", end).Entity()
	if err := putRaise(a, raiseOf("alice", end), Precondition{}, time.Now()); err != nil {
		t.Fatal(err)
	}
	copyAll(t, away, a)
	if writes := a.expired(end.Add(-1)); len(writes) > 0 || !away.Rules().Raises().Any() {
		t.Fatalf("before its end, the raise has not spread or is deleted by %v", writes)
	}
	if _, _, err := a.Merge(a.expired(end)); err != nil {
		t.Fatal(err)
	}
	if err := a.forgetTombstones(end.Add(2 * keepTombstonesFor)); err != nil {
		t.Fatal(err)
	}
	if _, isStored := a.entries.Find(name); isStored || a.Rules().Raises().Any() {
		t.Error("the raise or its tombstone is left")
	}
	copyAll(t, a, away)
	copyAll(t, away, a)
	if a.Rules().Raises().Any() || away.Rules().Raises().Any() {
		t.Error("the raise has come back")
	}
}

func TestAnEndedRaiseCountsAsAbsent(t *testing.T) {
	s := NewStore("a")
	end := time.Now().Add(time.Hour)
	ifAbsent := Precondition{IfNoneMatch: "*"}
	if err := putRaise(s, raiseOf("alice", end), ifAbsent, time.Now()); err != nil {
		t.Fatal(err)
	}
	renewed := raiseOf("alice", end.Add(time.Hour))
	name, _ := renewed.Entity()
	if err := putRaise(s, renewed, ifAbsent, end.Add(-1)); !errors.Is(err, ErrPrecondition) {
		t.Errorf("before the end: %v", err)
	}
	if _, err := (&Rules{store: s}).DeleteRaise(name, Precondition{}, end); !errors.Is(err, ErrNotFound) {
		t.Errorf("a deletion at the end: %v", err)
	}
	if err := putRaise(s, renewed, ifAbsent, end); err != nil {
		t.Errorf("at the end: %v", err)
	}
}

// A cluster with only limits in code has no entities, so each start initializes it again.
func TestRaisesSurviveTheConfiguredRules(t *testing.T) {
	s := NewStore("a")
	if err := putRaise(s, raiseOf("alice", time.Now().Add(time.Hour)), Precondition{}, time.Now()); err != nil {
		t.Fatal(err)
	}
	_, initErr := s.Initialize(file(t, map[string]int{"default": 5}), Birth{})
	edited := file(t, map[string]int{"default": 7})
	_, applyErr := s.applyConfigured(newConfigured(edited), nil)
	if err := errors.Join(initErr, applyErr); err != nil || !s.Rules().Raises().Any() || s.Differs(edited) {
		t.Errorf("has raises: %v, differs: %v, error %v", s.Rules().Raises().Any(), s.Differs(edited), err)
	}
}

func TestTheNumberOfRaisesIsBounded(t *testing.T) {
	s := NewStore("a")
	end := time.Now().Add(time.Hour)
	changes := map[rules.EntityName][]byte{}
	for i := range rules.MaxRaises {
		name, body := raiseOf(fmt.Sprint(i), end).Entity()
		changes[name] = body
	}
	if err := s.write(changes); err != nil {
		t.Fatal(err)
	}
	dryRun := Precondition{DryRun: true}
	if err := putRaise(s, raiseOf("another", end), dryRun, time.Now()); err == nil || !strings.Contains(err.Error(), "at most 10000") {
		t.Errorf("the error is %v", err)
	}
	if err := putRaise(s, raiseOf("7", end), dryRun, time.Now()); err != nil {
		t.Errorf("a raise cannot be replaced: %v", err)
	}
}
