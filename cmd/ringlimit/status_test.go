package main

import (
	"encoding/json"
	"strings"
	"testing"

	adminapi "github.com/ringlimit/ringlimit/internal/admin"
	"github.com/ringlimit/ringlimit/internal/status"
)

// statusAndTop is what both commands print, with single spaces between the words.
func statusAndTop(c *status.Cluster) map[string]string {
	var ofStatus, ofTop strings.Builder
	printStatus(&ofStatus, c)
	printTop(&ofTop, &c.Top, 10)
	words := func(b *strings.Builder) string { return strings.Join(strings.Fields(b.String()), " ") }
	return map[string]string{"status": words(&ofStatus), "top": words(&ofTop)}
}

func TestLeasesAndRegionAreShownWhereThereAreAny(t *testing.T) {
	c := &status.Cluster{Nodes: []status.Node{{ID: "a", State: "serving"}, {ID: "b", Silent: "refused"}}}
	c.Rules = []status.Rule{{Rule: "free/all", Counts: status.Counts{Allowed: 500}}}
	for command, out := range statusAndTop(c) {
		if out = strings.ToLower(out); strings.Contains(out, "lease") || strings.Contains(out, "region") || strings.Contains(out, "holds") {
			t.Errorf("%s: %s", command, out)
		}
	}

	c.Nodes[0].Leases, c.Nodes[0].Latest.Leased, c.Rules[0].Leased = 2, 50, 450
	c.Region = &status.Region{Name: "eu", Borrowing: 1, WaitsFor: []string{"ap"}, Links: []status.Link{
		{Region: "ap", Problem: "connecting"}, {Region: "us", Up: true, RoundTripMS: 81.26},
	}}
	const region = "region eu borrows quota for 1 counter; the updated region list has not reached: ap LINK-TO ROUND-TRIP STATE ap - down: connecting us 81.3ms up"
	out := statusAndTop(c)
	for command, wanted := range map[string][]string{
		"status": {"DENIED/S LEASES BY-LEASE/S UP a serving 0 0 0% 0 0 2 10 0s b silent 0 - - - - - - refused", region},
		"top":    {"RULE ALLOWED BY-LEASE DENIED", "free/all 500 450 0", region},
	} {
		for _, want := range wanted {
			if !strings.Contains(out[command], want) {
				t.Errorf("%s lacks %q: %s", command, want, out[command])
			}
		}
	}
}

func TestWordsOfOtherRegionsCannotMoveTheCursor(t *testing.T) {
	const clears = "\x1b[2J"
	c := new(status.Cluster)
	c.Region = &status.Region{Name: clears, WaitsFor: []string{clears}, Links: []status.Link{{Region: clears, Problem: clears}}}
	for command, out := range statusAndTop(c) {
		if strings.Contains(out, clears) || strings.Count(out, `\x1b[2J`) != 4 {
			t.Errorf("%s: %q", command, out)
		}
	}
}

func TestHoldsAreShown(t *testing.T) {
	c := &status.Cluster{Nodes: []status.Node{{ID: "a", State: "serving", Health: status.Health{Holds: 3, Held: 7}}, {ID: "b", Silent: "refused"}}}
	c.Refused = []status.Client{{Client: "k", Rule: "free/parallel", Count: 5, Reason: "in_use"}}
	out := statusAndTop(c)
	var at location
	if err := json.Unmarshal([]byte(`{"holders":[{"node":"","holds":1,"units":9,"oldest_ms":5},{"node":"a","holds":2,"units":30,"oldest_ms":61500}]}`), &at); err != nil {
		t.Fatal(err)
	}
	var holders strings.Builder
	printHolders(&holders, at.Holders)
	out["locate"] = strings.Join(strings.Fields(holders.String()), " ")
	for command, want := range map[string]string{
		"status": "DENIED/S HOLDS HELD UP a serving 0 0 0% 0 0 3 7 0s b silent 0 - - - - - - refused",
		"top":    "k free/parallel (in use) 5",
		"locate": "HOLDER HOLDS UNITS OLDEST (not reported yet) 1 9 5ms a 2 30 1m1.5s",
	} {
		if !strings.Contains(out[command], want) {
			t.Errorf("%s lacks %q: %s", command, want, out[command])
		}
	}
}

func TestZonesAreShown(t *testing.T) {
	c := &status.Cluster{Nodes: []status.Node{{ID: "a", State: "serving"}, {ID: "b", Zone: "rack-1", Silent: "refused"}}}
	got := statusAndTop(c)["status"]
	if !strings.HasSuffix(got, "ZONE UP a serving 0 0 0% 0 0 - 0s b silent 0 - - - - rack-1 refused") {
		t.Errorf("status: %s", got)
	}

	var members strings.Builder
	list := memberList{Members: []adminapi.Member{{ID: "a"}, {ID: "b", Zone: "rack-1"}}}
	list.text(&members)
	got = strings.Join(strings.Fields(members.String()), " ")
	if !strings.HasSuffix(got, "RULE-FILE ZONE a false 0 - - - b false 0 - - rack-1") {
		t.Errorf("members: %s", got)
	}
}

func TestTopMarksLimitsInCode(t *testing.T) {
	c := new(status.Cluster)
	c.Refused = []status.Client{{Client: "alice", Rule: "(caller)/sms"}}
	c.Rules = []status.Rule{
		{Rule: "(caller)/sms", Counts: status.Counts{Denied: 1}},
		{Rule: "(caller)/*", Counts: status.Counts{Allowed: 2}},
	}
	out := statusAndTop(c)["top"]
	for _, want := range []string{"alice sms (in code)", "sms (in code) 0 1", "other limits in code 2 0"} {
		if !strings.Contains(out, want) {
			t.Errorf("top lacks %q: %s", want, out)
		}
	}
}

func TestTopKeepsDryRunsApartFromDenials(t *testing.T) {
	var out strings.Builder
	rule := status.Rule{Rule: "(caller)/api", Counts: status.Counts{Allowed: 2, Denied: 4, ShadowDenied: 3}}
	printTop(&out, &status.Top{Rules: []status.Rule{rule}}, 10)
	words := strings.Join(strings.Fields(out.String()), " ")
	if !strings.Contains(words, "ALLOWED DENIED SHADOW-DENIED") || !strings.Contains(words, "api (in code) 2 4 3") {
		t.Errorf("got\n%s", &out)
	}
}
