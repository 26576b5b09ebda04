package envoyfront

import (
	"context"
	"encoding/json"
	"fmt"
	"net/http"
	"regexp"
	"strings"
	"testing"
	"time"

	rls "github.com/envoyproxy/go-control-plane/envoy/service/ratelimit/v3"
	"github.com/prometheus/client_golang/prometheus/testutil"
	"google.golang.org/grpc/codes"
	"google.golang.org/grpc/status"
	"google.golang.org/protobuf/encoding/protojson"

	"github.com/ringlimit/ringlimit/front"
	"github.com/ringlimit/ringlimit/internal/algorithm"
	"github.com/ringlimit/ringlimit/internal/envoy/descriptor"
	"github.com/ringlimit/ringlimit/internal/envoy/stats"
	"github.com/ringlimit/ringlimit/internal/front/access"
	"github.com/ringlimit/ringlimit/internal/rules"
	"github.com/ringlimit/ringlimit/limit"
	"github.com/ringlimit/ringlimit/owner"
)

const limits = `
domain: web
descriptors:
  - {key: user, rate_limit: {unit: minute, requests_per_unit: 2, name: users}, metadata: {tier: {name: basic}}}
  - {key: user, value: "a*", rate_limit: {unit: minute, requests_per_unit: 3}}
  - {key: user, value: admin, rate_limit: {unlimited: true}}
  - {key: site, rate_limit: {unit: hour, requests_per_unit: 20}, metadata: {tier: {name: other, extra: x}}}
  - {key: file, value: "docs/*", share_threshold: true, rate_limit: {unit: second, unit_multiplier: 30, requests_per_unit: 1}}
  - {key: report, rate_limit: {unit: day, requests_per_unit: 9, replaces: [{name: users}]}}
  - {key: trial, shadow_mode: true, rate_limit: {unit: minute}}
  - {key: bucket, rate_limit: {algorithm: token_bucket, window: 100s, requests_per_unit: 10}}
  - {key: month, rate_limit: {window: month, requests_per_unit: 10}}
  - {key: bill, rate_limit: {unit: month, requests_per_unit: 5}}
  - key: backend_name
    quota_mode: true
    rate_limit: {unit: hour, requests_per_unit: 9}
    descriptors: [{key: tenant, quota_mode: true, rate_limit: {unit: hour, requests_per_unit: 1}}]
  - key: ip
    value_to_metric: true
    descriptors: [{key: path, rate_limit: {unit: minute, requests_per_unit: 10}}]
`

// lone decides in one table, ten seconds after the beginning of a February.
type lone struct {
	set      *rules.Set
	table    *owner.Table
	deadline time.Time // of the last request
}

func (*lone) Now() int64 { return time.Date(2027, 2, 1, 0, 0, 10, 0, time.UTC).UnixNano() }

func (l *lone) Apply(_ context.Context, charges []algorithm.Charge, verdicts []limit.Verdict) error {
	calls, results := make([]owner.Call, len(charges)), make([]owner.Result, len(charges))
	for i, c := range charges {
		calls[i] = owner.Call{Charge: c, ID: owner.Seed(0).ID(c.Counter), Joined: i > 0 && c.Mode == algorithm.Take, Shadow: c.Rule.Shadow}
	}
	l.table.DecideFrame(l.Now(), calls, results)
	for i := range results {
		verdicts[i] = results[i].Verdict
	}
	return results[0].Err
}

func (l *lone) CheckDescriptors(ctx context.Context, req *descriptor.Request) (descriptor.Response, error) {
	l.deadline, _ = ctx.Deadline()
	return l.set.Domain(req.Domain).Decide(ctx, l, req)
}

func service(t *testing.T, cfg Config) *Service {
	t.Helper()
	set, err := rules.Parse("limits", []byte(limits))
	if err != nil {
		t.Fatal(err)
	}
	l := &lone{set: set}
	l.table = owner.NewTable(owner.Config{Partitions: 1, Now: l.Now})
	l.table.SetPhase(0, owner.Holding)
	cfg.Checker = l
	return New(cfg)
}

// request reads descriptors like `ip=1,path=/ "hitsAddend":2; user=bo`.
func request(t *testing.T, descriptors string) *rls.RateLimitRequest {
	t.Helper()
	var all []string
	for d := range strings.SplitSeq(descriptors, "; ") {
		pairs, more, _ := strings.Cut(d, " ")
		entries := regexp.MustCompile(`(\w+)=([^,]*)`).ReplaceAllString(pairs, `{"key":"$1","value":"$2"}`)
		all = append(all, strings.TrimSuffix(`{"entries":[`+entries+`],`+more, ",")+"}")
	}
	req := new(rls.RateLimitRequest)
	if err := protojson.Unmarshal([]byte(`{"domain":"web","descriptors":[`+strings.Join(all, ",")+`]}`), req); err != nil {
		t.Fatal(err)
	}
	return req
}

// ask returns the answer in short.
func ask(t *testing.T, s *Service, descriptors string) string {
	t.Helper()
	resp, err := s.ShouldRateLimit(t.Context(), request(t, descriptors))
	if err != nil {
		return status.Code(err).String()
	}
	text := resp.OverallCode.String()
	for _, is := range resp.Statuses {
		text += fmt.Sprintf("; %v %d", is.Code, is.LimitRemaining)
		if l := is.CurrentLimit; l != nil {
			text += fmt.Sprintf(" of %s%d/%.0d%v %ds", l.Name, l.RequestsPerUnit, l.UnitMultiplier.GetValue(), l.Unit, is.DurationUntilReset.Seconds)
		}
	}
	for _, h := range resp.ResponseHeadersToAdd {
		text += " " + h.Key + h.Value
	}
	for _, h := range resp.RequestHeadersToAdd {
		if h.Key != descriptor.HoldKey {
			text += " request:" + h.Key + h.Value
		}
	}
	if resp.DynamicMetadata != nil {
		metadata, _ := json.Marshal(resp.DynamicMetadata.AsMap()["metadata"])
		text += " " + string(metadata)
	}
	return strings.ReplaceAll(text, "OVER_LIMIT", "OVER")
}

func TestStories(t *testing.T) {
	noRefunds := func(_ context.Context, needed access.Right) error {
		if needed == access.Refund {
			return front.NewProblem(http.StatusForbidden, "", "no")
		}
		return nil
	}
	for name, story := range map[string]struct {
		Config
		steps string
	}{
		"value, pattern, key": {steps: `
			user=admin; user=ann; user=bo -> OK; OK 4294967295; OK 2 of 3/MINUTE 50s; OK 1 of users2/MINUTE 50s
			ip=1; ip=1,path=/; ip=1,path=/,x=y; User=bo -> OK; OK 0; OK 9 of 10/MINUTE 50s; OK 0; OK 0`},
		"all or nothing": {Config{Uncharged: true}, `
			file=docs/a; site=a -> OK; OK 0 of 1/30SECOND 20s; OK 19 of 20/HOUR 3590s
			file=docs/b; site=a -> OVER; OVER 0 of 1/30SECOND 20s; OK 19 of 20/HOUR 3590s
			site=a -> OK; OK 18 of 20/HOUR 3590s`},
		"always charged": {Config{Overdraft: descriptor.OverdraftAlways}, `
			user=bo "hitsAddend":3; site=a -> OVER; OVER 0 of users2/MINUTE 50s; OK 19 of 20/HOUR 3590s
			site=a -> OK; OK 18 of 20/HOUR 3590s`},
		"the same twice": {steps: `
			user=ann; user=ann -> OK; OK 2 of 3/MINUTE 50s; OK 1 of 3/MINUTE 50s
			user=ann; user=ann -> OVER; OK 0 of 3/MINUTE 50s; OVER 0 of 3/MINUTE 50s
			user=ann -> OK; OK 0 of 3/MINUTE 50s`},
		"costs that come afterwards": {steps: `
			site=a "hitsAddend":20 -> OK; OK 0 of 20/HOUR 3590s
			site=a "hitsAddend":0 -> OK; OK 0 of 20/HOUR 3590s
			site=a "hitsAddend":7 -> OVER; OVER 0 of 20/HOUR 3590s
			user=ann; site=a "hitsAddend":0 -> OVER; OK 2 of 3/MINUTE 50s; OVER 0 of 20/HOUR 3590s
			user=ann; site=a "hitsAddend":10,"isNegativeHits":true -> OK; OK 2 of 3/MINUTE 50s; OK 3 of 20/HOUR 3590s`},
		"overrides": {steps: `
			user=bo; user=bo "limit":{"requestsPerUnit":9,"unit":"MINUTE"} -> OK; OK 1 of users2/MINUTE 50s; OK 7 of 9/MINUTE 50s
			user=bo "limit":{"requestsPerUnit":9,"unit":"MINUTE"}; user=bo -> OVER; OK 6 of 9/MINUTE 50s; OVER 0 of users2/MINUTE 50s
			user=bo "limit":{"requestsPerUnit":9,"unit":"MINUTE"} -> OK; OK 6 of 9/MINUTE 50s
			user=bo "limit":{"requestsPerUnit":9,"unit":"MINUTE","unitMultiplier":5} -> OK; OK 8 of 9/5MINUTE 290s
			user=admin "limit":{"unit":"SECOND"} -> OVER; OVER 0 of 0/SECOND 1s`},
		"bad input counts nothing": {steps: `
			site=a; user=bo "limit":{} -> Unknown
			site=a; user=bo "hitsAddend":"18446744073709551566" -> Unknown
			site=a` + strings.Repeat("; site=b", limit.MaxLimits) + ` -> Unknown
			site=a -> OK; OK 19 of 20/HOUR 3590s`},
		"a long value is limited": {steps: `
			site=` + strings.Repeat("x", 60_000) + ` -> OK; OK 19 of 20/HOUR 3590s`},
		"replaces and shadow": {steps: `
			user=bo; report=x; trial=x -> OK; OK 0; OK 8 of 9/DAY 86390s; OK 0 of 0/MINUTE 50s`},
		"other algorithms": {steps: `
			bucket=a "hitsAddend":4; month=a -> OK; OK 6 of 10/100SECOND 40s; OK 9 of 10/MONTH 2419190s
			bucket=a "hitsAddend":8 -> OVER; OVER 0 of 10/100SECOND 20s
			bucket=a "hitsAddend":0 -> OVER; OVER 0 of 10/100SECOND 10s`},
		"all in shadow": {Config{Shadow: true}, `
			user=bo "hitsAddend":3; site=a -> OK; OVER 0 of users2/MINUTE 50s; OK 19 of 20/HOUR 3590s
			site=a -> OK; OK 18 of 20/HOUR 3590s`},
		"all quotas": {Config{Quota: true}, `
			user=bo "hitsAddend":3; nothing=x -> OK; OVER 0 of users2/MINUTE 50s; OK 0
			user=bo; user=admin -> OVER; OVER 0 of users2/MINUTE 50s; OK 4294967295`},
		"headers": {Config{Headers: &Headers{"L", "R", "T"}}, `
			user=admin -> OK; OK 4294967295
			site=a; user=ann -> OK; OK 19 of 20/HOUR 3590s; OK 2 of 3/MINUTE 50s L3 R2 T50
			user=ann "hitsAddend":3; site=a "hitsAddend":30 -> OVER; OVER 0 of 3/MINUTE 50s; OVER 0 of 20/HOUR 3590s L20 R0 T3590`},
		"headers for each unit": {Config{PerUnitHeaders: true}, `
			user=ann; user=bo; user=admin; file=docs/a -> OK; OK 2 of 3/MINUTE 50s; OK 1 of users2/MINUTE 50s; OK 4294967295; OK 0 of 1/30SECOND 20s ` +
			`RateLimit-Limit-Minutes2 RateLimit-Remaining-Minutes1 RateLimit-Limit-30Seconds1 RateLimit-Remaining-30Seconds0`},
		"request headers": {Config{RequestHeaders: &Headers{"L", "R", "T"}}, `
			site=a; user=ann -> OK; OK 19 of 20/HOUR 3590s; OK 2 of 3/MINUTE 50s request:L3 request:R2 request:T50`},
		"months of 30 days": {steps: `
			bill=a -> OK; OK 4 of 5/MONTH 2591990s`},
		"months of the calendar": {Config{CalendarMonth: true}, `
			bill=a; site=a -> OK; OK 4 of 5/MONTH 2419190s; OK 19 of 20/HOUR 3590s
			bill=a "limit":{"requestsPerUnit":9,"unit":"MONTH"} -> OK; OK 7 of 9/MONTH 2419190s
			bill=a "hitsAddend":4 -> OVER; OVER 0 of 5/MONTH 2419190s
			bill=a "hitsAddend":0 -> OVER; OVER 0 of 5/MONTH 2419190s`},
		"metadata": {Config{Metadata: true}, `
			user=bo; site=a -> OK; OK 1 of users2/MINUTE 50s; OK 19 of 20/HOUR 3590s {"tier":{"extra":"x","name":"basic"}}
			user=bo -> OK; OK 0 of users2/MINUTE 50s {"tier":{"name":"basic"}}
			user=bo -> OVER; OVER 0 of users2/MINUTE 50s null`},
		"rights": {Config{Allow: noRefunds}, `
			site=a; site=b "isNegativeHits":true -> ` + codes.PermissionDenied.String() + `
			site=a -> OK; OK 19 of 20/HOUR 3590s`},
	} {
		s := service(t, story.Config)
		for step := range strings.Lines(strings.TrimSpace(story.steps)) {
			descriptors, want, _ := strings.Cut(strings.TrimSpace(step), " -> ")
			if got := ask(t, s, descriptors); got != want {
				t.Errorf("%s: %.100s\n got %s\nwant %s", name, descriptors, got, want)
			}
		}
	}
}

func TestOwnersHaveLessTimeThanEnvoy(t *testing.T) {
	s := service(t, Config{})
	ask(t, s, "user=bo")
	if deadline := s.cfg.Checker.(*lone).deadline; deadline.IsZero() || time.Until(deadline) > 15*time.Millisecond {
		t.Error(deadline)
	}
}

func TestPrometheus(t *testing.T) {
	s := service(t, Config{})
	for _, descriptors := range []string{`ip=10.0.0.1,path=/ "hitsAddend":9`, `ip=10.0.0.1,path=/ "hitsAddend":4`, "trial=x"} {
		ask(t, s, descriptors)
	}
	metrics, err := s.cfg.Stats.Collector(stats.DefaultMapping)
	if err != nil {
		t.Fatal(err)
	}
	for stat, want := range map[string][2]int{"total_hits": {13, 1}, "within_limit": {9, 0}, "near_limit": {2, 0}, "over_limit": {3, 1}, "shadow_mode": {0, 1}} {
		name := "ratelimit_service_rate_limit_" + stat
		text := fmt.Sprintf(`# HELP %s As Envoy's rate limit service counts it.
			# TYPE %[1]s counter
			%[1]s{domain="web",key1="ip_10_0_0_1",key2="path"} %d
			%[1]s{domain="web",key1="trial"} %[3]d
			`, name, want[0], want[1])
		if err := testutil.CollectAndCompare(metrics, strings.NewReader(text), name); err != nil {
			t.Error(err)
		}
	}
}

// The quotas of one model apply together, and a request passes while one model has room in all of them.
func TestQuotaGroups(t *testing.T) {
	s := service(t, Config{Metadata: true, QuotaGroups: true})
	const a, b = "backend_name=a; backend_name=a,tenant=t", "backend_name=b; backend_name=b,tenant=t"
	for _, step := range []struct{ descriptors, want string }{
		{a, "OK [map[backend_name:a model_name_override:]]"},
		{a, "OVER_LIMIT <nil>"}, // the tenant's quota is used up, though the model's is not
		{a + "; " + b, "OK [map[backend_name:b model_name_override:]]"},
		{a + "; " + b, "OVER_LIMIT <nil>"},
	} {
		resp, err := s.ShouldRateLimit(t.Context(), request(t, step.descriptors))
		if err != nil {
			t.Fatal(err)
		}
		if got := fmt.Sprint(resp.OverallCode, resp.DynamicMetadata.AsMap()["passedBackends"]); got != step.want {
			t.Errorf("%s: got %s, want %s", step.descriptors, got, step.want)
		}
	}
}

// By default a request passes while any of its quotas has room, as in Envoy's service.
func TestQuotasAreNotGroupedByDefault(t *testing.T) {
	s := service(t, Config{Metadata: true})
	for call := range 2 { // the first uses up the tenant's quota
		resp, err := s.ShouldRateLimit(t.Context(), request(t, "backend_name=a; backend_name=a,tenant=t"))
		if err != nil {
			t.Fatal(err)
		}
		got := fmt.Sprint(resp.OverallCode, resp.DynamicMetadata.AsMap()["passedBackends"])
		if got != "OK <nil>" {
			t.Errorf("call %d: got %s, want OK without passedBackends", call, got)
		}
	}
}

func TestNegativeHitsAndSanitizedDots(t *testing.T) {
	s := service(t, Config{})
	s.cfg.Stats.SanitizeDots = true
	ask(t, s, `ip=host.example,path=/ "hitsAddend":3,"isNegativeHits":true`)
	metrics, _ := s.cfg.Stats.Collector(stats.DefaultMapping)
	const name = "ratelimit_service_rate_limit_total_negative_hits"
	want := fmt.Sprintf(`# HELP %s As Envoy's rate limit service counts it.
		# TYPE %[1]s counter
		%[1]s{domain="web",key1="ip_host_example",key2="path"} 3
		`, name)
	if err := testutil.CollectAndCompare(metrics, strings.NewReader(want), name); err != nil {
		t.Error(err)
	}
}
