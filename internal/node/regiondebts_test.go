package node

import (
	"fmt"
	"testing"
	"time"

	"github.com/ringlimit/ringlimit/internal/rules"
	"github.com/ringlimit/ringlimit/internal/testkit/bubble"
	"github.com/ringlimit/ringlimit/internal/testkit/longtest"
	"github.com/ringlimit/ringlimit/limit"
	public "github.com/ringlimit/ringlimit/rules"
)

// wantAboutAdmitted checks how much a region admits. The other region may keep 1% of the limit in reserve.
func wantAboutAdmitted(t *testing.T, nodes []*Node, want int) {
	t.Helper()
	if got := exhaust(t, nodes, "key"); got > want || got < want-globalLimit/100 {
		t.Errorf("%d admitted, want %d", got, want)
	}
}

func TestALoweredGlobalLimitCountsWhatWasUsed(t *testing.T) {
	longtest.Skip(t)
	t.Parallel()
	for _, entity := range []rules.EntityName{tierOf("default"), {Kind: rules.ClientEntity, Name: "key"}} {
		t.Run(entity.String(), func(t *testing.T) {
			t.Parallel()
			bubble.Test(t, func(t *testing.T) {
				p := newPlanet(t)
				withLimit := func(units int) *rules.Set {
					body := fmt.Sprintf(`{"rules":[{"name":"quota","scope":"global","algorithm":"fixed_window","limit":%d,"window":"month"}]}`, units)
					set, err := p.rules(2).With(map[rules.EntityName][]byte{entity: []byte(body)})
					if err != nil {
						t.Fatal(err)
					}
					return set
				}
				a, b := p.start(0, withLimit(2*globalLimit)), p.start(1, withLimit(2*globalLimit))
				defer stop(t, b...)
				for _, cost := range []int64{499, 1} { // the region's reserve is as large as its latest request
					if v := check(t, a[0], limit.Request{Key: "key", Cost: cost}); !v.Allowed {
						t.Fatalf("%+v", v)
					}
				}
				for _, nodes := range [][]*Node{a, b} {
					if err := putRules(nodes[0], withLimit(globalLimit)); err != nil {
						t.Fatal(err)
					}
					time.Sleep(4 * time.Second)
				}
				// Each node in turn becomes the owner. None may pay the excess of 200 again.
				stop(t, a[1])
				time.Sleep(2 * time.Second)
				a[1] = start(t, p.config(1, withLimit(globalLimit)))
				settle(t, a...)
				stop(t, a[0])
				defer stop(t, a[1])
				time.Sleep(3 * time.Second)
				wantAboutAdmitted(t, b, globalLimit-500)
			})
		})
	}
}

// hashRegionKeys makes a node hash keys with a secret that all regions share.
func hashRegionKeys(c *Config) {
	c.Names = rules.HashedNames
	c.Secrets = [][]byte{[]byte("the secret that all regions began with")}
}

// The counter is named after a hash, but its rule belongs to the plain key.
func TestALoweredGlobalLimitOfAHashedClient(t *testing.T) {
	t.Parallel()
	bubble.Test(t, func(t *testing.T) {
		p := newPlanet(t)
		withLimit := func(units int) *rules.Set {
			body := fmt.Sprintf(`{"rules":[{"name":"quota","scope":"global","algorithm":"fixed_window","limit":%d,"window":"month"}]}`, units)
			set, err := p.rules(2).With(map[rules.EntityName][]byte{{Kind: rules.ClientEntity, Name: "key"}: []byte(body)})
			if err != nil {
				t.Fatal(err)
			}
			return set
		}
		a, b := p.start(0, withLimit(2000), hashRegionKeys), p.start(1, withLimit(2000), hashRegionKeys)
		defer stop(t, append(a, b...)...)
		for _, cost := range []int64{799, 1} {
			if v := check(t, a[0], limit.Request{Key: "key", Secret: true, Cost: cost}); !v.Allowed {
				t.Fatalf("%+v", v)
			}
		}
		for _, n := range []*Node{a[0], b[0]} {
			if err := putRules(n, withLimit(1000)); err != nil {
				t.Fatal(err)
			}
		}
		time.Sleep(5 * time.Second)
		if v := check(t, b[0], limit.Request{Key: "key", Secret: true}); v.Remaining > 199 || v.Remaining < 189 {
			t.Errorf("%d units remain, want 199", v.Remaining)
		}
	})
}

// The counter's name has no tier, and the client sends no request to its first region after the change.
func TestALoweredGlobalLimitOfASharedCounter(t *testing.T) {
	longtest.Skip(t)
	t.Parallel()
	for name, c := range map[string]struct {
		req limit.Request
		pro int
	}{
		"the request names the tier":  {limit.Request{Key: "other", Tier: "free"}, 9000},
		"the entry names the tier":    {limit.Request{Key: "key"}, 9000},
		"equal limits and hashed key": {limit.Request{Key: "key", Secret: true}, 2000},
	} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			bubble.Test(t, func(t *testing.T) {
				p := newPlanet(t)
				withLimit := func(free int) *rules.Set {
					const body = `{"rules":[{"name":"quota","counter":"c","scope":"global","algorithm":"fixed_window","limit":%d,"window":"month"}]}`
					set, err := p.rules(2).With(map[rules.EntityName][]byte{
						tierOf("free"):                          fmt.Appendf(nil, body, free),
						tierOf("pro"):                           fmt.Appendf(nil, body, c.pro),
						{Kind: rules.ClientEntity, Name: "key"}: []byte(`{"tier":"free"}`),
					})
					if err != nil {
						t.Fatal(err)
					}
					return set
				}
				a, b := p.start(0, withLimit(2000), hashRegionKeys), p.start(1, withLimit(2000), hashRegionKeys)
				defer stop(t, append(a, b...)...)
				for _, cost := range []int64{799, 1} {
					req := c.req
					req.Cost = cost
					if v := check(t, a[0], req); !v.Allowed {
						t.Fatalf("%+v", v)
					}
				}
				for _, free := range []int{1800, 1000} { // only the second change makes a debt
					for _, n := range []*Node{a[0], b[0]} {
						if err := putRules(n, withLimit(free)); err != nil {
							t.Fatal(err)
						}
					}
					time.Sleep(5 * time.Second)
				}
				if v := check(t, b[0], c.req); v.Remaining > 199 || v.Remaining < 189 {
					t.Errorf("want 199 units to remain: %+v", v)
				}
			})
		})
	}
}

func TestHoldsBorrowFromOtherRegions(t *testing.T) {
	t.Parallel()
	for name, weight := range map[string]int64{"half": 1, "no share": 0} {
		t.Run(name, func(t *testing.T) {
			if name != "half" {
				longtest.Skip(t)
			}
			t.Parallel()
			bubble.Test(t, func(t *testing.T) {
				p := newPlanet(t)
				body := `{"rules":[{"name":"quota","scope":"global","algorithm":"sliding_window_counter","limit":600,"window":"1h","estimate":50},
					{"name":"calls","by":["attribute org"],"algorithm":"concurrency","limit":100}]}`
				set, err := p.rules(2, func(r *public.Region) { r.Weight = weight }).With(map[rules.EntityName][]byte{tierOf("default"): []byte(body)})
				if err != nil {
					t.Fatal(err)
				}
				a, b := p.start(0, set), p.start(1, set)
				defer stop(t, append(a, b...)...)
				var holds []*limit.Hold
				for denials := 0; len(holds) < 10; {
					h, v, err := b[len(holds)%2].Reserve(t.Context(), limit.Request{Key: "key", Attributes: map[string]string{"org": "x"}})
					if v.Allowed {
						holds = append(holds, h)
						continue
					}
					denials++
					if err != nil || denials > 10 || v.RetryAfter == 0 || v.RetryAfter > 2*time.Second {
						t.Fatalf("hold %d: %+v, %v", len(holds), v, err)
					}
					time.Sleep(v.RetryAfter)
				}
				time.Sleep(25 * time.Second) // longer than a loan lasts
				beside := exhaust(t, a, "key")
				if beside > 100 {
					t.Errorf("%d units were admitted beside holds of 500", beside)
				}
				for _, h := range holds {
					h.Settle(40)
				}
				time.Sleep(3 * time.Second)
				wantAboutAdmitted(t, a, globalLimit-400-beside)
			})
		})
	}
}
