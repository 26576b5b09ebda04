package match_test

import (
	"fmt"
	"maps"
	"reflect"
	"testing"
	"time"

	"pgregory.net/rapid"

	"github.com/ringlimit/ringlimit/internal/customer/keyname"
	"github.com/ringlimit/ringlimit/limit"
)

func raiseOfCustomer(n int) Raise {
	return Raise{Client: fmt.Sprint("customer-", n), Rule: "monthly", Limit: 2000, Until: raiseEnd.Add(time.Duration(n) * time.Second)}
}

func setWithRaises(count int) *Set {
	bodies := map[EntityName][]byte{}
	for n := range count {
		name, body := raiseOfCustomer(n).Entity()
		bodies[name] = body
	}
	return new(Set).WithRaises(bodies)
}

// addRaise does the work of the rules for a new raise.
func addRaise(set *Set, r Raise) {
	name, body := r.Entity()
	set.WithRaises(map[EntityName][]byte{name: body}).Raises().LimitsRaisedBy(r)
}

func TestChangingRaisesEqualsAddingThemAtOnce(t *testing.T) {
	observe := func(s *Set) []any {
		now := raiseEnd.Add(time.Hour)
		return []any{maps.Collect(s.Raises().All()), s.Raises().Any(), s.Raises().OfCustomer(s.CustomerOf(&limit.Request{Key: "ann"})), s.Raises().Ends().Remaining(now).Count, s.PeriodAround(now)}
	}
	rapid.Check(t, func(t *rapid.T) {
		set, bodies := new(Set), map[EntityName][]byte{}
		for range 8 {
			name, body := Raise{
				Client: rapid.SampledFrom([]string{"ann", "bob"}).Draw(t, "client"),
				Rule:   rapid.SampledFrom([]string{"daily", "monthly"}).Draw(t, "rule"),
				Until:  raiseEnd.Add(time.Duration(rapid.IntRange(0, 3).Draw(t, "hours")) * time.Hour),
			}.Entity()
			if rapid.Bool().Draw(t, "delete") {
				body = nil
			}
			earlier, before := set, observe(set)
			bodies[name] = body
			set = set.WithRaises(map[EntityName][]byte{name: body})
			if got, want := observe(set), observe(new(Set).WithRaises(bodies)); !reflect.DeepEqual(got, want) {
				t.Fatalf("got %v, want %v", got, want)
			}
			if !reflect.DeepEqual(observe(earlier), before) {
				t.Fatal("the earlier Set has changed")
			}
		}
	})
}

func TestARaiseDoesNotVisitTheOthers(t *testing.T) {
	allocations := func(others int) float64 {
		set := setWithRaises(others)
		return testing.AllocsPerRun(5, func() { addRaise(set, raiseOfCustomer(others)) })
	}
	if first, last := allocations(10), allocations(1000); last > first+100 { // the trees get deeper
		t.Errorf("a raise takes %v allocations at first, and %v at last", first, last)
	}
}

func TestAHiddenRaiseFindsItsEntryWithoutHashingTheOthers(t *testing.T) {
	bodies := map[EntityName][]byte{}
	for n := range 200 {
		bodies[EntityName{Kind: ClientEntity, Name: raiseOfCustomer(n).Client}] = []byte(`{"tier":"pro"}`)
	}
	set, _ := new(Set).WithLenient(bodies)
	for n, wantTier := range map[int]string{7: "pro", 200: ""} {
		typed := raiseOfCustomer(n)
		stored := typed
		stored.Client = keyname.Hide(typed.Client)
		if tier := set.TierOfRaise(stored); tier != wantTier {
			t.Errorf("by its hidden name, customer %d has the tier %q", n, tier)
		}
		var tier string
		allocations := testing.AllocsPerRun(5, func() { tier = set.TierOfRaise(set.Raises().WithTypedKey(stored, typed.Name())) })
		if tier != wantTier || allocations > 20 {
			t.Errorf("customer %d has the tier %q, after %v allocations", n, tier, allocations)
		}
	}
}

func BenchmarkAddRaise(b *testing.B) {
	for _, others := range []int{10, 2500} {
		b.Run(fmt.Sprint(others), func(b *testing.B) {
			set := setWithRaises(others)
			for b.Loop() {
				addRaise(set, raiseOfCustomer(others))
			}
		})
	}
}
