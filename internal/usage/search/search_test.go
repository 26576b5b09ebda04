package search

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"strconv"
	"testing"
	"time"

	"github.com/ringlimit/ringlimit/internal/algorithm"
	"github.com/ringlimit/ringlimit/internal/rules"
	"github.com/ringlimit/ringlimit/internal/rules/match"
	"github.com/ringlimit/ringlimit/internal/usage/listing"
	"github.com/ringlimit/ringlimit/limit"
	"github.com/ringlimit/ringlimit/membership"
	"github.com/ringlimit/ringlimit/owner"
)

const testRules = `
tiers:
  default:
    - {name: r, algorithm: fixed_window, limit: 5, window: 1000h, starts: first_request}
    - {name: m, by: [client, attribute model], algorithm: fixed_window, limit: 5, window: 1000h, starts: first_request}
`

var start = time.Date(2027, 1, 1, 0, 0, 0, 0, time.UTC).UnixNano()

// A testCluster has one member, whose table has all counters.
type testCluster struct {
	listing.Cluster
	table      *owner.Table
	partitions int
	set        *rules.Set
	matches    match.Matches
	searchErr  error
	readErr    error
}

func newTestCluster(t testing.TB, partitions int) *testCluster {
	set, err := rules.Parse("rules.yaml", []byte(testRules))
	if err != nil {
		t.Fatal(err)
	}
	c := &testCluster{table: owner.NewTable(owner.Config{Partitions: partitions, Now: now}), partitions: partitions, set: set}
	for p := range partitions {
		c.table.SetPhase(p, owner.Holding)
	}
	return c
}

func now() int64 { return start }

func (c *testCluster) charge(t testing.TB, req limit.Request) {
	if err := c.set.Match(&req, &c.matches); err != nil {
		t.Fatal(err)
	}
	for _, w := range c.matches.Winners {
		call := owner.Call{Charge: algorithm.Charge{Counter: w.Counter, Rule: w.Rule, Mode: algorithm.Take, Cost: 1}}
		call.ID = owner.Seed(0).ID(w.Counter)
		call.Partition = int(call.ID.Hi % uint64(c.partitions))
		var results [1]owner.Result
		c.table.DecideFrame(start, []owner.Call{call}, results[:])
		if results[0].Err != nil {
			t.Fatal(results[0].Err)
		}
	}
}

func (c *testCluster) Partitions() int              { return c.partitions }
func (c *testCluster) Owner(int) membership.NodeID  { return "a" }
func (c *testCluster) Members() []membership.NodeID { return []membership.NodeID{"a"} }
func (c *testCluster) Check() error                 { return c.readErr }

func (c *testCluster) Search(ctx context.Context, _ membership.NodeID, q *Query) (Answer, error) {
	return Scan(ctx, c.table, c.partitions, now, q), c.searchErr
}

func (c *testCluster) Read(_ context.Context, _ membership.NodeID, partition int, from owner.Cursor) (owner.Page, error) {
	return c.table.List(partition, start, from)
}

func TestASearchFindsExactlyTheCountersOfAClient(t *testing.T) {
	c := newTestCluster(t, 1)
	for i := range 10_000 { // several segments
		c.charge(t, limit.Request{Key: "ann" + strconv.Itoa(i)})
	}
	c.charge(t, limit.Request{Key: "bob", Attributes: map[string]string{"model": "ann"}})
	want := []string{"r map[]"}
	for i := range 20 {
		c.charge(t, limit.Request{Key: "ann", Cost: 1, Attributes: map[string]string{"model": strconv.Itoa(i)}})
		want = append(want, fmt.Sprintf("m map[attribute model:%d]", i))
	}
	slices.Sort(want)
	for _, c.searchErr = range []error{nil, errors.ErrUnsupported} {
		result, err := Run(t.Context(), c, &Query{Clients: []string{"ann"}})
		var got []string
		for _, found := range result.Counters {
			if counted, _ := match.ParseCounter(found.Name); found.Used {
				got = append(got, fmt.Sprint(counted.Name, " ", counted.Others))
			}
		}
		slices.Sort(got)
		if err != nil || !slices.Equal(got, want) {
			t.Errorf("if the member's search returns %v: got %q, %v", c.searchErr, got, err)
		}
	}
	c.readErr = errors.New("the node is cut off")
	if _, err := Run(t.Context(), c, &Query{Clients: []string{"ann"}}); !errors.Is(err, c.readErr) {
		t.Errorf("without any answer: %v", err)
	}
}

func TestDenialsAreBoundedAndEnd(t *testing.T) {
	d := new(Denials)
	note := func(at int64, key string) {
		d.Note(at, key, []byte("counter"), time.Hour, func() Denial { return Denial{Clients: []string{key, "anybody"}} })
	}
	count := func(at int64, key string) int { return len(d.Of(at, &Query{Clients: []string{key}})) }
	for i := range 3 * denialSets * denialWays {
		note(start, strconv.Itoa(i))
	}
	note(start+1, "ann")
	note(start+int64(time.Minute), "ann")
	if all, own := count(start, "anybody"), count(start, "ann"); all > denialSets*denialWays || own != 1 {
		t.Errorf("there are %d denials, and %d of ann", all, own)
	}
	if n := count(start+int64(denialLifetime+2*time.Hour), "anybody"); n != 0 {
		t.Errorf("%d denials remain", n)
	}
}

// BenchmarkSearch searches a million counters on one node for those of one key, which may also be an account.
func BenchmarkSearch(b *testing.B) {
	sms := &limit.CallerLimit{Name: "sms", Algorithm: limit.FixedWindow, Limit: 5, Window: 1000 * time.Hour}
	for name, callerLimit := range map[string]*limit.CallerLimit{"rules": nil, "code": sms} {
		b.Run(name, func(b *testing.B) {
			c := newTestCluster(b, 4096)
			compiled, _ := match.CompileCallerLimit(*sms)
			c.matches.CompileLimit = func(limit.CallerLimit, string) (*match.CallerRule, error) { return compiled, nil }
			for i := range 1_000_000 {
				c.charge(b, limit.Request{Key: fmt.Sprintf("sk_live_%024d", i), Limit: callerLimit})
			}
			key := fmt.Sprintf("sk_live_%024d", 77)
			q := &Query{Clients: []string{key, "~0123456789abcdefghijkl"}, Accounts: []string{key}}
			for b.Loop() {
				if result, err := Run(b.Context(), c, q); err != nil || len(result.Counters) != 1 {
					b.Fatalf("found %d counters: %v", len(result.Counters), err)
				}
			}
		})
	}
}
