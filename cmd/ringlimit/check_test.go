package main

import (
	"encoding/json"
	"net/http"
	"net/http/httptest"
	"strings"
	"testing"
)

// Each of several limits has a line after the verdict.
func TestTextOfSeveralLimits(t *testing.T) {
	for name, test := range map[string]struct{ answer, want string }{
		"one": {
			`{"allowed":true,"limit":3,"remaining":2,"retry_after_ms":0,"reset_at":"2025-02-01T12:01:00.000Z","rule":"global","source":"owner"}`,
			`allowed: 2 of 3 left, all back at 2025-02-01T12:01:00Z; rule global, decided by owner`},
		"several": {
			`{"allowed":false,"limit":5,"remaining":0,"retry_after_ms":60000,"reset_at":"2025-02-01T12:01:00.000Z","rule":"hourly","source":"owner","limits":[` +
				`{"rule":"hourly","allowed":false,"limit":5,"remaining":0,"retry_after_ms":60000,"reset_at":"2025-02-01T12:01:00.000Z"},` +
				`{"rule":"daily","allowed":true,"limit":100,"remaining":95,"retry_after_ms":0,"reset_at":"2025-02-01T19:00:00.000Z"},` +
				`{"rule":"trial","allowed":false,"reason":"missing_dimension","shadow":true}]}`,
			"denied, retry in 1m0s: 0 of 5 left, all back at 2025-02-01T12:01:00Z; rule hourly, decided by owner\n" +
				"  hourly: denied, retry in 1m0s; 0 of 5 left, all back at 2025-02-01T12:01:00Z\n" +
				"  daily: allowed; 95 of 100 left, all back at 2025-02-01T19:00:00Z\n" +
				"  trial (shadow): denied, missing_dimension"},
		"in shadow only": {
			`{"allowed":true,"limits":[{"rule":"trial","allowed":true,"limit":1,"remaining":0,"retry_after_ms":0,"reset_at":"2025-02-01T12:01:00.000Z","shadow":true}]}`,
			"allowed: no rule applies\n  trial (shadow): allowed; 0 of 1 left, all back at 2025-02-01T12:01:00Z"},
		"no slot": {
			`{"allowed":false,"limit":3,"remaining":0,"in_use":3,"reset_at":"2025-02-01T12:01:00.000Z","rule":"parallel","source":"owner","reason":"in_use"}`,
			`denied, in_use: 0 of 3 left, 3 in use; rule parallel, decided by owner`},
		"charged and held": {
			`{"allowed":true,"limit":100,"remaining":20,"held":10,"in_use":30,"retry_after_ms":0,"reset_at":"2025-02-01T12:01:00.000Z","rule":"tokens","source":"owner"}`,
			`allowed: 20 of 100 left, 30 in use (10 by this request), the rest back at 2025-02-01T12:01:00Z; rule tokens, decided by owner`},
		"queued": {
			`{"allowed":true,"limit":3,"remaining":2,"retry_after_ms":0,"reset_at":"2025-02-01T12:01:00.000Z","rule":"jobs","source":"owner","delay_ms":1500}`,
			`allowed, wait 1.5s: 2 of 3 left, all back at 2025-02-01T12:01:00Z; rule jobs, decided by owner`},
	} {
		t.Run(name, func(t *testing.T) {
			var v verdict
			if err := json.Unmarshal([]byte(test.answer), &v); err != nil {
				t.Fatal(err)
			}
			if got := v.text(); got != test.want {
				t.Errorf("\n%s, want\n%s", got, test.want)
			}
		})
	}
}

// An address may be copied from a browser or a settings file.
func TestClientAddress(t *testing.T) {
	for given, want := range map[string]string{
		"localhost:7700": "http://localhost:7700", " http://localhost:7700/ ": "http://localhost:7700",
		"https://node.example": "https://node.example", "[::1]:7700": "http://[::1]:7700",
		"::1:7710":                  `--admin: "::1:7710" is not an address; write it like http://[::1]:7710`,
		"http://localhost:1/livez":  `--admin: "http://localhost:1/livez" is not an address; write it like http://localhost:1`,
		"":                          `--admin: "" is not an address; write it like http://127.0.0.1:7704`,
		"ftp://localhost:7704/x?y#": `--admin: "ftp://localhost:7704/x?y#" is not an address; write it like http://127.0.0.1:7704`,
	} {
		c, err := newClient("admin", given, new(tlsFlags))
		if err == nil && c.Base != want || err != nil && err.Error() != want {
			t.Errorf("%q: %+v, %v; want %s", given, c, err, want)
		}
	}
}

func TestAMissingTokenNamesTheFlagOfTheCommand(t *testing.T) {
	node := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, _ *http.Request) {
		http.Error(w, `{"detail":"no token"}`, http.StatusUnauthorized)
	}))
	defer node.Close()
	c, err := (&serverFlags{address: node.URL}).client()
	if err != nil {
		t.Fatal(err)
	}
	_, err = c.Get(t.Context(), "/v1/limits", new(limits))
	if err == nil || !strings.HasSuffix(err.Error(), " --token-file") {
		t.Errorf("got %v, want advice to use --token-file", err)
	}
}
