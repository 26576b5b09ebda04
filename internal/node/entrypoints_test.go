package node

import (
	"bytes"
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"net"
	"net/http"
	"net/http/httptest"
	"slices"
	"strings"
	"sync"
	"testing"
	"time"

	"google.golang.org/genproto/googleapis/rpc/errdetails"
	"google.golang.org/grpc"
	"google.golang.org/grpc/credentials/insecure"
	"google.golang.org/grpc/status"
	"google.golang.org/protobuf/types/known/durationpb"

	ringlimitv1 "github.com/ringlimit/ringlimit/api/ringlimit/v1"
	"github.com/ringlimit/ringlimit/client"
	"github.com/ringlimit/ringlimit/internal/front/grpcfront"
	"github.com/ringlimit/ringlimit/internal/front/httpapi"
	"github.com/ringlimit/ringlimit/internal/requests"
	"github.com/ringlimit/ringlimit/limit"
)

// This file adapts every API to one signature, for the law in entrylaw_test.go.

// A verb is what a request asks for.
type verb int

const (
	checkVerb   verb = iota
	holdingVerb      // a check with Request.Holds, as middleware makes it
	reserveVerb
	refundVerb
)

// apiResult is the part of a verdict that all APIs report. Times are in milliseconds, rounded up.
type apiResult struct {
	Allowed          bool
	Rule, Reason     string
	Limit, Remaining int64
	Held             int64
	InUse            int64 `json:"in_use"`
	RetryAfter       int64 `json:"retry_after_ms"`
	Delay            int64 `json:"delay_ms"`
	Limits           []apiResult
	Field            string // the field that is invalid, in place of all the rest

	Hold   string // the id of the hold; it differs between nodes
	settle func(cost int64)
}

func (r apiResult) String() string {
	if r.Field != "" {
		return "invalid " + r.Field
	}
	if r.Reason == limit.MissingDimension.String() {
		r.Limit = 0 // there is no counter, so HTTP and gRPC show no numbers
	}
	limits := slices.Clone(r.Limits)
	for i := range limits {
		limits[i].Delay = 0 // HTTP shows only the delay of the whole request
	}
	return fmt.Sprintf("allowed=%v rule=%s reason=%s %d/%d held=%d in_use=%d retry=%d delay=%d %v",
		r.Allowed, r.Rule, r.Reason, r.Remaining, r.Limit, r.Held, r.InUse, r.RetryAfter, r.Delay, limits)
}

// An entryPoint sends a request through one API.
type entryPoint func(verb, limit.Request) apiResult

func ceilMillis(d time.Duration) int64 { return int64((d + time.Millisecond - 1) / time.Millisecond) }

func resultOf(t *testing.T, v limit.Verdict, err error) apiResult {
	if bad, ok := errors.AsType[*limit.InputError](err); ok {
		return apiResult{Field: bad.Field}
	}
	if err != nil {
		t.Fatal(err)
	}
	r := apiResult{
		Allowed: v.Allowed, Reason: v.Reason.String(), Limit: v.Limit, Remaining: v.Remaining,
		Held: v.Held, InUse: v.InUse, RetryAfter: ceilMillis(v.RetryAfter), Delay: ceilMillis(v.Delay),
	}
	if v.Rule != nil {
		r.Rule = v.Rule.Name
	}
	for _, l := range v.Limits() {
		r.Limits = append(r.Limits, resultOf(t, l, nil))
	}
	return r
}

// goAPI is what a node, a client and a ringlimittest.Limiter have in common.
type goAPI interface {
	checker
	Reserve(context.Context, limit.Request) (*limit.Hold, limit.Verdict, error)
}

type checkFunc func(context.Context, limit.Request) (limit.Verdict, error)

// viaGo sends checks to check, and the other verbs to api.
func viaGo(t *testing.T, api goAPI, check checkFunc) entryPoint {
	return func(what verb, req limit.Request) apiResult {
		var h *limit.Hold
		var v limit.Verdict
		var err error
		switch what {
		case checkVerb:
			v, err = check(t.Context(), req)
		case holdingVerb:
			req.Holds = new(limit.Holds)
			v, err = check(t.Context(), req)
			h = req.Holds.Hold()
		case reserveVerb:
			h, v, err = api.Reserve(t.Context(), req)
		case refundVerb:
			v, err = api.Refund(t.Context(), req)
		}
		r := resultOf(t, v, err)
		r.settle = h.Settle
		return r
	}
}

func checkAllOf(n *Node) checkFunc {
	return func(ctx context.Context, req limit.Request) (verdict limit.Verdict, failure error) {
		n.CheckAll(ctx, []limit.Request{req}, func(_ int, v *limit.Verdict, err error) {
			failure = err
			if err == nil {
				verdict = *v
			}
		})
		return verdict, failure
	}
}

func checkExplainedOf(n *Node) checkFunc {
	return func(ctx context.Context, req limit.Request) (limit.Verdict, error) {
		v, _, err := n.CheckExplained(ctx, req)
		return v, err
	}
}

// viaHTTP uses the JSON API. What that cannot express goes to the node directly, to keep its counters in step.
func viaHTTP(t *testing.T, n *Node, batch bool) entryPoint {
	handler := httpapi.New(httpapi.Config{Checker: n, Limits: n})
	post := func(path string, body, result any) {
		text, err := json.Marshal(body)
		if err != nil {
			t.Fatal(err)
		}
		request := httptest.NewRequest(http.MethodPost, "http://localhost"+path, bytes.NewReader(text))
		request.Header.Set("Content-Type", "application/json")
		response := httptest.NewRecorder()
		handler.ServeHTTP(response, request)
		err = json.Unmarshal(response.Body.Bytes(), result)
		if err != nil || response.Code != http.StatusOK && response.Code != http.StatusBadRequest {
			t.Fatalf("%s %s: %d %s: %v", path, text, response.Code, response.Body, err)
		}
	}
	direct := viaGo(t, n, n.Check)
	return func(what verb, req limit.Request) (r apiResult) {
		fields := jsonFields(req)
		switch {
		case what == holdingVerb:
			return direct(what, req)
		case what == refundVerb:
			post("/v1/refund", fields, &r)
		case what == reserveVerb:
			fields["ttl_s"] = requests.MaxHoldTTL.Seconds()
			post("/v1/reserve", fields, &r)
		case batch:
			var response struct {
				Verdicts []struct {
					apiResult
					Error apiResult
				}
			}
			post("/v1/checks", map[string]any{"checks": []any{fields}}, &response)
			r = response.Verdicts[0].apiResult
			r.Field = response.Verdicts[0].Error.Field
		default:
			post("/v1/check", fields, &r)
		}
		if id := r.Hold; id != "" {
			r.settle = func(cost int64) { post("/v1/settle", map[string]any{"hold": id, "cost": cost}, new(apiResult)) }
		}
		return r
	}
}

// jsonFields returns the fields of a request that are set.
func jsonFields(req limit.Request) map[string]any {
	fields := map[string]any{"key": req.Key, "route": req.Route, "tier": req.Tier}
	set := func(name string, value any, isSet bool) {
		if isSet {
			fields[name] = value
		}
	}
	set("cost", req.Cost, req.Cost != 0)
	set("estimate", req.Estimate, req.Estimate != 0)
	set("ip", req.IP, req.IP.IsValid())
	set("attributes", req.Attributes, req.Attributes != nil)
	set("peek", true, req.Peek)
	set("secret", true, req.Secret)
	set("claimed", true, req.Claimed)
	if l := req.Limit; l != nil {
		own := map[string]any{
			"name": l.Name, "algorithm": l.Algorithm, "limit": l.Limit, "timezone": l.Timezone, "starts": l.Starts,
			"burst": nilIfZero(l.Burst), "estimate": nilIfZero(l.Estimate), "durability": l.Durability, "shadow": l.Shadow,
			"window_s": nilIfZero(int64(l.Window / time.Second)),
		}
		if l.Algorithm == 0 {
			delete(own, "algorithm")
			if l.Starts == limit.StartsClock { // it would select fixed_window
				delete(own, "starts")
			}
		}
		if l.Calendar != limit.NoCalendar {
			own["window"] = l.Calendar
		}
		fields["limit"] = own
	}
	return fields
}

// serveGRPC serves a node's gRPC API until stop is called. It returns a Go client and a plain connection.
func serveGRPC(t *testing.T, m *memory, n *Node) (_ *client.Client, _ *grpc.ClientConn, stop func()) {
	address := hostOf(n.PeerAddr()) + ":7701"
	l, err := m.listen("tcp", address)
	if err != nil {
		t.Fatal(err)
	}
	server := grpcfront.New(grpcfront.Config{Checker: n})
	var serving sync.WaitGroup
	serving.Go(func() { _ = server.Serve(l) })
	dial := func(ctx context.Context, to string) (net.Conn, error) { return m.dial(ctx, host(clientHost), to) }
	c, err := client.New(client.Config{Addresses: []string{"passthrough:///" + address}, Dial: dial})
	if err != nil {
		t.Fatal(err)
	}
	conn, err := grpc.NewClient("passthrough:///"+address, grpc.WithContextDialer(dial), grpc.WithTransportCredentials(insecure.NewCredentials()))
	if err != nil {
		t.Fatal(err)
	}
	return c, conn, func() {
		c.Close()
		conn.Close()
		server.Stop(context.Background())
		serving.Wait()
	}
}

// viaGRPC uses the generated stubs. What they cannot express goes to the node directly.
func viaGRPC(t *testing.T, n *Node, conn *grpc.ClientConn, batch bool) entryPoint {
	limiter, holds := ringlimitv1.NewRateLimiterClient(conn), ringlimitv1.NewHoldsClient(conn)
	direct := viaGo(t, n, n.Check)
	return func(what verb, req limit.Request) apiResult {
		c := checkMessage(req)
		var v *ringlimitv1.Verdict
		var err error
		switch {
		case what == holdingVerb:
			return direct(what, req)
		case what == refundVerb:
			v, err = limiter.Refund(t.Context(), &ringlimitv1.RefundRequest{
				Key: c.Key, Route: c.Route, Cost: c.Cost, Tier: c.Tier, Ip: c.Ip, Attributes: c.Attributes, Claimed: c.Claimed, Secret: c.Secret,
				Limit: c.Limit,
			})
		case what == reserveVerb:
			v, err = holds.Reserve(t.Context(), &ringlimitv1.ReserveRequest{
				Key: c.Key, Route: c.Route, Cost: c.Cost, Tier: c.Tier, Ip: c.Ip, Attributes: c.Attributes, Claimed: c.Claimed, Secret: c.Secret,
				Limit: c.Limit,
				Peek:  c.Peek, Estimate: nilIfZero(req.Estimate), Ttl: durationpb.New(requests.MaxHoldTTL),
			})
		case batch:
			var response *ringlimitv1.CheckBatchResponse
			response, err = limiter.CheckBatch(t.Context(), &ringlimitv1.CheckBatchRequest{Checks: []*ringlimitv1.CheckRequest{c}})
			if err != nil {
				t.Fatal(err)
			}
			if bad := response.Results[0].GetError(); bad != nil {
				return apiResult{Field: bad.Field}
			}
			v = response.Results[0].GetVerdict()
		default:
			v, err = limiter.Check(t.Context(), c)
		}
		r := resultOfMessage(t, v, err)
		if id := v.GetHold(); id != "" {
			r.settle = func(cost int64) {
				if _, err := holds.Settle(t.Context(), &ringlimitv1.SettleRequest{Hold: id, Cost: &cost}); err != nil {
					t.Fatal(err)
				}
			}
		}
		return r
	}
}

func nilIfZero(n int64) *int64 {
	if n == 0 {
		return nil
	}
	return &n
}

func checkMessage(req limit.Request) *ringlimitv1.CheckRequest {
	c := &ringlimitv1.CheckRequest{
		Key: req.Key, Route: req.Route, Cost: nilIfZero(req.Cost), Tier: req.Tier,
		Attributes: req.Attributes, Peek: req.Peek, Claimed: req.Claimed, Secret: req.Secret,
	}
	if req.IP.IsValid() {
		c.Ip = req.IP.String()
	}
	if l := req.Limit; l != nil {
		c.Limit = &ringlimitv1.CallerLimit{
			Name: l.Name, Algorithm: l.Algorithm.String(), Limit: &l.Limit, Window: durationpb.New(l.Window), Calendar: l.Calendar.String(),
			Timezone: l.Timezone, Starts: l.Starts.String(), Burst: l.Burst, Estimate: l.Estimate, Durability: l.Durability.String(),
			Shadow: l.Shadow,
		}
		if l.Algorithm == 0 && l.Starts == limit.StartsClock { // it would select fixed_window
			c.Limit.Starts = ""
		}
	}
	return c
}

func resultOfMessage(t *testing.T, v *ringlimitv1.Verdict, err error) apiResult {
	for _, detail := range status.Convert(err).Details() {
		if bad, ok := detail.(*errdetails.BadRequest); ok {
			return apiResult{Field: bad.FieldViolations[0].Field}
		}
	}
	if err != nil {
		t.Fatal(err)
	}
	r := apiResult{
		Allowed: v.Allowed, Rule: v.Rule, Limit: v.GetLimit(), Remaining: v.GetRemaining(), Held: v.Held, InUse: v.InUse,
		RetryAfter: ceilMillis(v.RetryAfter.AsDuration()), Delay: ceilMillis(v.Delay.AsDuration()),
	}
	if v.Reason != ringlimitv1.Reason_REASON_UNSPECIFIED {
		r.Reason = strings.ToLower(strings.TrimPrefix(v.Reason.String(), "REASON_"))
	}
	for _, l := range v.Limits {
		r.Limits = append(r.Limits, resultOfMessage(t, l, nil))
	}
	return r
}
