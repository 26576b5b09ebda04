package main

import (
	"encoding/json"
	"net/http"
	"net/http/httptest"
	"sync/atomic"
	"testing"

	"github.com/ringlimit/ringlimit/internal/admin/apiclient"
	"github.com/ringlimit/ringlimit/internal/rules"
	"github.com/ringlimit/ringlimit/internal/status"
)

func TestTheBanOfAKeyFailsIfEnvoyCountsItOnlyAsAnAccount(t *testing.T) {
	for banEntry, want := range map[string]bool{"account=42": true, "client=42": false} {
		found := status.Lookup{Subject: status.Subject{Kind: status.DescriptorSubject, Name: "42"}, BanEntry: banEntry}
		node := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, _ *http.Request) {
			w.Header().Set("Content-Type", "application/json")
			_ = json.NewEncoder(w).Encode(found)
		}))
		refusal := accountRefusal(t.Context(), apiclient.New(node.URL, nil), rules.ListEntry{Client: "42"})
		node.Close()
		if fails := refusal != ""; fails != want {
			t.Errorf("with the entry %s, the refusal is %q", banEntry, refusal)
		}
	}
}

func TestABanSearchesAllRulesOnlyIfTheResultCanMatter(t *testing.T) {
	const refusal = "Envoy sends only the network."
	envoy := status.Subject{Kind: status.DescriptorSubject, Name: "192.0.2.7"}
	tests := []struct {
		ip       string
		found    status.Lookup
		searches int32
		refusal  string
	}{
		{ip: "192.0.2.7", found: status.Lookup{Subject: envoy, BanRefusal: "The name is unknown."}},
		{ip: "192.0.2.7", found: status.Lookup{Subject: envoy, Known: true, CanBan: true}},
		{ip: "192.0.2.7", found: status.Lookup{Subject: envoy, Known: true, BanRefusal: refusal}, searches: 1, refusal: refusal},
		{ip: "192.0.2.0/24", found: status.Lookup{Subject: envoy, Known: true, BanRefusal: refusal}},
		{ip: "2001:db8::1", searches: 1},
	}
	for _, test := range tests {
		var searches atomic.Int32
		node := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
			var asked struct{ Search string }
			_ = json.NewDecoder(r.Body).Decode(&asked)
			if asked.Search != "" {
				searches.Add(1)
			}
			w.Header().Set("Content-Type", "application/json")
			_ = json.NewEncoder(w).Encode(test.found)
		}))
		got := visitorToBan(t.Context(), apiclient.New(node.URL, nil), rules.ListEntry{IP: test.ip})
		node.Close()
		if searches.Load() != test.searches || got.refusal() != test.refusal {
			t.Errorf("%+v: got %d searches and the refusal %q", test, searches.Load(), got.refusal())
		}
	}
}
