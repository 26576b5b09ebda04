package main

import (
	"encoding/json"
	"net/http"
	"net/http/httptest"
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
