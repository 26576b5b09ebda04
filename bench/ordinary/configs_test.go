package main

import (
	"regexp"
	"strings"
	"testing"

	"github.com/ringlimit/ringlimit/internal/testkit/launch"
)

// The edits must still fit the examples, and must leave none of the examples' own addresses.
func TestEditsFitTheExamples(t *testing.T) {
	alone := addresses{gateway: "127.0.0.1:50000", app: "127.0.0.1:50001"}
	limited := alone
	for _, address := range []string{"127.0.0.1:50002", "127.0.0.1:50003", "127.0.0.1:50004"} {
		limited.nodes = append(limited.nodes, launch.Node{HTTP: address, GRPC: address})
	}
	port := regexp.MustCompile(`(?m)^[^#\n]*(?:port_value: |listen |server )(?:127\.0\.0\.1:)?(\d+)`)
	for _, c := range []struct {
		example string
		edits   []edit
		limiter string // text that calls the nodes
		want    bool
	}{
		{"gateways/nginx/ringlimit.conf", nginxSiteEdits(limited), "auth_request /", true},
		{"gateways/nginx/ringlimit.conf", nginxSiteEdits(alone), "auth_request /", false},
		{"gateways/nginx/nginx.conf", nginxMainEdits("dir"), "include ringlimit.conf", true},
		{"gateways/envoy/envoy.yaml", envoyEdits(limited), "ExtAuthz", true},
		{"gateways/envoy/envoy.yaml", envoyEdits(alone), "ExtAuthz", false},
		{"gateways/envoy/envoy.yaml", envoyEdits(alone), "flood_guard", false},
		{"envoy/envoy.yaml", envoyRLSEdits(limited), "rate_limit_service", true},
	} {
		text, err := editExample(c.example, c.edits)
		if err != nil {
			t.Fatal(err)
		}
		if strings.Contains(text, c.limiter) != c.want {
			t.Errorf("%s: has %q: %v; want %v", c.example, c.limiter, !c.want, c.want)
		}
		for _, match := range port.FindAllStringSubmatch(text, -1) {
			if !strings.HasPrefix(match[1], "5000") {
				t.Errorf("%s still has %s", c.example, match[0])
			}
		}
	}
	if _, err := editExample("envoy/envoy.yaml", []edit{{"no such text", ""}}); err == nil {
		t.Error("an edit without a match succeeds")
	}
}
