package region

import (
	"context"
	"fmt"
	"testing"
	"time"

	"google.golang.org/grpc"

	"github.com/ringlimit/ringlimit/forward/peerrpc/peerpb"
	"github.com/ringlimit/ringlimit/internal/algorithm"
	"github.com/ringlimit/ringlimit/internal/rules"
	"github.com/ringlimit/ringlimit/internal/rules/match"
	"github.com/ringlimit/ringlimit/internal/rules/rulestest"
	public "github.com/ringlimit/ringlimit/rules"
)

func clientsWithQuota(t *testing.T, base *rules.Set, clients, quota int) *rules.Set {
	t.Helper()
	body := fmt.Appendf(nil, `{"rules":[{"name":"quota","scope":"global","algorithm":"fixed_window","limit":%d,"window":"day"}]}`, quota)
	changes := map[rules.EntityName][]byte{}
	for i := range clients {
		changes[rules.EntityName{Kind: rules.ClientEntity, Name: fmt.Sprint("c", i)}] = body
	}
	set, err := base.With(changes)
	if err != nil {
		t.Fatal(err)
	}
	return set
}

type fixedRules struct {
	Rules
	set *rules.Set
}

func (r fixedRules) Set() *rules.Set     { return r.set }
func (fixedRules) RegionHistory() []byte { return nil }

// otherRegion answers requests for details, and counts them.
type otherRegion struct {
	peerpb.RegionClient
	catalog     *catalog
	calls, sent int
}

func (o *otherRegion) Hello(_ context.Context, in *peerpb.HelloRequest, _ ...grpc.CallOption) (*peerpb.HelloResponse, error) {
	reply := &peerpb.HelloResponse{LimitsDigest: &o.catalog.digest}
	o.catalog.addBuckets(reply, in.GetBucketDigests())
	o.calls++
	o.sent += len(reply.GetLimits())
	return reply, nil
}

func TestComparingForAMinuteFetchesLittle(t *testing.T) {
	own := clientsWithQuota(t, new(rules.Set), 1000, 100)
	oneChanged := clientsWithQuota(t, own, 1, 200)
	for name, test := range map[string]struct {
		theirs          *rules.Set
		hello           func(*linkState)
		calls, reported int
	}{
		"the same":         {theirs: own},
		"changed and back": {theirs: clientsWithQuota(t, oneChanged, 1, 100)},
		"one differs":      {theirs: oneChanged, calls: 1, reported: 1},
		"all differ":       {theirs: clientsWithQuota(t, own, 1000, 200), calls: 1, reported: maxReported},
		"all are missing":  {theirs: new(rules.Set), calls: 1, reported: maxReported},
		"version 0.2.0":    {theirs: oneChanged, hello: func(s *linkState) { s.limitsDigest = nil }},
		"other names":      {theirs: oneChanged, hello: func(s *linkState) { s.naming = "other" }},
	} {
		var now int64
		cfg := &Config{Rules: fixedRules{set: own}, Now: func() int64 { return now }, Naming: func() string { return "" }}
		l := newLink(cfg, rules.Region{Name: "us"}, new(catalogCache), nil)
		other := &otherRegion{catalog: newCatalog(test.theirs)}
		hello := &linkState{client: other, limitsDigest: &other.catalog.digest}
		if test.hello != nil {
			test.hello(hello)
		}
		for range 60 {
			l.compareLimits(t.Context(), hello)
			now += int64(time.Second)
		}
		if other.calls != test.calls || other.sent > 100 || len(l.disagreements()) != test.reported {
			t.Errorf("%s: %d calls fetched %d limits and found %+v", name, other.calls, other.sent, l.disagreements())
		}
	}
}

func TestAReplyStaysWithinTheInputLimits(t *testing.T) {
	full := newCatalog(new(rules.Set))
	for bucket := range full.buckets[:maxReplyBuckets] {
		for range 300 {
			full.buckets[bucket] = append(full.buckets[bucket], match.GlobalLimit{Rule: new(algorithm.Rule)})
		}
		full.bucketDigests[bucket*digestBytes] = 1
	}
	reply := new(peerpb.HelloResponse)
	full.addBuckets(reply, make([]byte, bucketCount*digestBytes))
	if len(reply.GetBuckets()) != 3 || len(reply.GetLimits()) != 900 {
		t.Errorf("got %d limits in %d buckets, want three whole buckets", len(reply.GetLimits()), len(reply.GetBuckets()))
	}
}

func TestAMalformedReplyIsCutShort(t *testing.T) {
	long := string(make([]byte, 1<<20))
	found := newCatalog(new(rules.Set)).differences(&peerpb.HelloResponse{
		Buckets: []uint32{bucketCount},
		Limits:  []*peerpb.GlobalLimit{{Entity: long, Rule: long, Spec: []byte(long)}},
	})
	if d := found[0].describe("us"); len(d.Entity+d.Rule+d.There) > 500 {
		t.Errorf("%.1000q", d)
	}
}

func TestOnlyAListedRegionGetsTheLimitsThatItAsksFor(t *testing.T) {
	connect := []string{"localhost:7705"}
	list := public.Regions(public.Region{Name: "eu", Weight: 1, Connect: connect}, public.Region{Name: "us", Weight: 1, Connect: connect})
	set := clientsWithQuota(t, rulestest.MustNew(list), 1, 100)
	r := New(Config{Name: "eu", Rules: fixedRules{set: set}, Now: func() int64 { return 0 }})
	for _, test := range []struct {
		from                 string
		requestBytes, limits int
		digest               bool
	}{
		{"us", bucketCount * digestBytes, 1, true},
		{"us", 0, 0, true},
		{"us", 7, 0, true},
		{"ap", bucketCount * digestBytes, 0, false},
	} {
		reply := new(peerpb.HelloResponse)
		r.addLimits(reply, &peerpb.HelloRequest{BucketDigests: make([]byte, test.requestBytes)}, test.from)
		if len(reply.GetLimits()) != test.limits || (reply.LimitsDigest != nil) != test.digest {
			t.Errorf("%+v: got %v", test, reply)
		}
	}
}

// Regions that run different versions compare digests, so the way to compute them must not change.
func TestTheDigestIsTheSameInEveryVersion(t *testing.T) {
	const want = 0x90a6dce63c0d98f
	if got := clientsWithQuota(t, new(rules.Set), 2, 100).GlobalDigest(); got != want {
		t.Errorf("got %#x, want %#x", got, uint64(want))
	}
}
