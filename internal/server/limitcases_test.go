package server

import (
	"bytes"
	"context"
	"encoding/json"
	"maps"
	"net/http"
	"os"
	"strconv"
	"testing"
	"time"

	"google.golang.org/grpc"
	"google.golang.org/grpc/credentials/insecure"
	"google.golang.org/protobuf/encoding/protojson"
	"google.golang.org/protobuf/proto"

	pb "github.com/ringlimit/ringlimit/api/ringlimit/v1"
	"github.com/ringlimit/ringlimit/internal/node"
	"github.com/ringlimit/ringlimit/limit"
)

// limitCase is a case of sdk/testdata/limits.json, which describes the fields.
type limitCase struct {
	Name  string
	Limit map[string]any
	Steps []struct {
		Op              string
		Times           int
		Cost, Remaining *int64
		Settle          any
		Allowed         bool
		Delayed         *bool
		With            map[string]any
		Quota           caseUsage
		Resets          map[string]int
	}
}

// caseAnswer has the fields of a decision in the HTTP API that the cases look at.
type caseAnswer struct {
	Allowed   bool
	Remaining int64
	Delay     int64 `json:"delay_ms"`
	Hold      string
	Limits    []caseUsage
}

// caseUsage has the fields of a limit's usage that the cases look at.
type caseUsage struct {
	Used, Over, Limit, Remaining int64
	ResetAt                      time.Time `json:"reset_at"`
}

func (u caseUsage) check(t *testing.T, want caseUsage, resets map[string]int) {
	at := u.ResetAt.UTC()
	parts := map[string]int{"day": at.Day(), "weekday": int(at.Weekday()), "month": int(at.Month())}
	for part, n := range resets {
		if parts[part] != n {
			t.Errorf("the quota resets at %v, want the %s %d", at, part, n)
		}
	}
	if u.Used+u.Over != want.Used || u.Limit != want.Limit || u.Remaining != want.Remaining {
		t.Errorf("the usage is %+v, want %+v", u, want)
	}
}

// A caseCaller sends the body of an HTTP request to the endpoint check, reserve, settle, reset or usage, in some protocol.
type caseCaller func(t *testing.T, endpoint string, body map[string]any) caseAnswer

func TestSharedLimitCases(t *testing.T) {
	t.Parallel()
	var table struct{ Cases []limitCase }
	text, err := os.ReadFile("../../sdk/testdata/limits.json")
	if err != nil {
		t.Fatal(err)
	}
	if err := json.Unmarshal(text, &table); err != nil || len(table.Cases) == 0 {
		t.Fatal(len(table.Cases), err)
	}
	listeners := serveCases(t)
	for protocol, call := range map[string]caseCaller{"HTTP": overHTTP(listeners), "gRPC": overGRPC(t, listeners)} {
		for _, c := range table.Cases {
			t.Run(protocol+"/"+c.Name, func(t *testing.T) { c.run(t, protocol, call) })
		}
	}
}

func serveCases(t *testing.T) *Listeners {
	ctx, cancel := context.WithCancel(context.Background())
	up, ended := make(chan *Listeners, 1), make(chan error, 1)
	go func() { ended <- alone().run(ctx, func(_ *node.Node, l *Listeners) { up <- l }) }()
	t.Cleanup(func() {
		cancel()
		<-ended
	})
	return <-up
}

func (c *limitCase) run(t *testing.T, key string, call caseCaller) {
	c.Limit["name"] = c.Name
	for i, step := range c.Steps {
		own := maps.Clone(c.Limit)
		maps.Copy(own, step.With)
		body := map[string]any{"key": key, "limit": own}
		if step.Op == "quota" {
			body["literal"] = true
			call(t, "usage", body).Limits[0].check(t, step.Quota, step.Resets)
			continue
		}
		if step.Cost != nil {
			body["cost"] = *step.Cost
		}
		if step.Op == "peek" {
			body["peek"] = true
		}
		endpoint := map[string]string{"check": "check", "peek": "check", "hold": "reserve", "reset": "reset"}[step.Op]
		var got caseAnswer
		for range max(step.Times, 1) {
			got = call(t, endpoint, body)
			if got.Allowed != step.Allowed || step.Delayed != nil && *step.Delayed != (got.Delay > 0) {
				t.Fatalf("step %d gets %+v", i+1, got)
			}
			switch {
			case step.Settle == "as_held":
				call(t, "settle", map[string]any{"hold": got.Hold})
			case step.Settle != nil:
				call(t, "settle", map[string]any{"hold": got.Hold, "cost": step.Settle})
			case got.Hold != "":
				hold := got.Hold
				defer call(t, "settle", map[string]any{"hold": hold})
			}
		}
		if step.Remaining != nil && *step.Remaining != got.Remaining {
			t.Fatalf("after step %d, %d units remain, want %d", i+1, got.Remaining, *step.Remaining)
		}
	}
}

func overHTTP(listeners *Listeners) caseCaller {
	return func(t *testing.T, endpoint string, body map[string]any) (answer caseAnswer) {
		text, _ := json.Marshal(body)
		req, _ := http.NewRequestWithContext(t.Context(), http.MethodPost, "http://"+listeners.HTTP.Addr().String()+"/v1/"+endpoint, bytes.NewReader(text))
		req.Header.Set("Content-Type", "application/json")
		req.Close = true
		resp, err := http.DefaultClient.Do(req)
		if err != nil {
			t.Fatal(err)
		}
		defer resp.Body.Close()
		if err := json.NewDecoder(resp.Body).Decode(&answer); err != nil || resp.StatusCode != http.StatusOK {
			t.Fatalf("%s of %s: status %d, %v", endpoint, text, resp.StatusCode, err)
		}
		return answer
	}
}

func overGRPC(t *testing.T, listeners *Listeners) caseCaller {
	conn, err := grpc.NewClient(listeners.GRPC.Addr().String(), grpc.WithTransportCredentials(insecure.NewCredentials()))
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() { conn.Close() })
	return func(t *testing.T, endpoint string, body map[string]any) caseAnswer {
		var verdict pb.Verdict
		var usage pb.UsageResponse
		call := map[string]struct {
			method  string
			in, out proto.Message
		}{
			"check":   {pb.RateLimiter_Check_FullMethodName, new(pb.CheckRequest), &verdict},
			"reserve": {pb.Holds_Reserve_FullMethodName, new(pb.ReserveRequest), &verdict},
			"settle":  {pb.Holds_Settle_FullMethodName, new(pb.SettleRequest), new(pb.SettleResponse)},
			"reset":   {pb.Resets_Reset_FullMethodName, new(pb.ResetRequest), new(pb.ResetResponse)},
			"usage":   {pb.Usage_GetUsage_FullMethodName, new(pb.CheckRequest), &usage},
		}[endpoint]
		text, _ := json.Marshal(withProtoLimit(body))
		if err := protojson.Unmarshal(text, call.in); err != nil {
			t.Fatal(err)
		}
		if err := conn.Invoke(t.Context(), call.method, call.in, call.out); err != nil {
			t.Fatalf("%s of %s: %v", endpoint, text, err)
		}
		var limits []caseUsage
		for _, l := range usage.GetLimits() {
			limits = append(limits, caseUsage{l.GetUsed(), l.GetOver(), l.GetLimit(), l.GetRemaining(), l.GetResetAt().AsTime()})
		}
		return caseAnswer{verdict.GetAllowed(), verdict.GetRemaining(), verdict.GetDelay().AsDuration().Milliseconds(), verdict.GetHold(), limits}
	}
}

// withProtoLimit returns the body with its limit as the message CallerLimit spells it.
func withProtoLimit(body map[string]any) map[string]any {
	l, hasLimit := body["limit"].(map[string]any)
	if !hasLimit {
		return body
	}
	body, l = maps.Clone(body), maps.Clone(l)
	body["limit"] = l
	if l["burst"] == 0.0 {
		l["burst"] = limit.NoQueue
	}
	window, _ := l["window"].(string)
	if l["billing_day"] != nil {
		window = "billing_month"
	}
	length, err := time.ParseDuration(window)
	if err != nil {
		l["calendar"] = window
		delete(l, "window")
		return body
	}
	l["window"] = strconv.Itoa(int(length.Seconds())) + "s"
	return body
}
