package gateways

import (
	"io"
	"net/http"
	"strings"
	"testing"
)

// sendPreflight returns the status of an OPTIONS request that has the headers of a CORS preflight.
func (c *client) sendPreflight(t *testing.T, url string, body io.Reader) int {
	t.Helper()
	a, err := c.do(t.Context(), "OPTIONS", url, body, "Origin: https://app.example", "Access-Control-Request-Method: POST")
	if err != nil {
		t.Fatal(err)
	}
	return a.status
}

// The rule allows one request for each team. Preflights get one more, however many addresses they come from.
func preflightsWithAKey(t *testing.T, l *land, r running, g *gateway) {
	url := r.url + "/team?team=preflights-" + g.name
	if status := l.client(t).sendPreflight(t, url, nil); status != 200 {
		t.Errorf("the first preflight got %d", status)
	}
	c := l.client(t)
	if status := c.sendPreflight(t, url, nil); status != 429 {
		t.Errorf("a preflight from another address got %d", status)
	}
	if a := c.get(t, url); a.status != 200 {
		t.Errorf("preflights have used the team's quota: %v", a)
	}
}

// A request with a body uses the client's quota, and a real preflight does not.
func preflightsWithABody(t *testing.T, l *land, r running, g *gateway) {
	none := func() io.Reader { return nil }
	knownLength := func() io.Reader { return strings.NewReader("guess") }
	unknownLength := func() io.Reader { return io.MultiReader(knownLength()) }
	for _, test := range []struct {
		name  string
		http2 bool
		body  func() io.Reader
		want  int // once the quota is used up
	}{
		{"no body", false, none, 200},
		{"Content-Length", false, knownLength, 429},
		{"chunked", false, unknownLength, 429},
		{"HTTP/2 without a body", true, none, 200},
		{"HTTP/2 with Content-Length", true, knownLength, 429},
		{"HTTP/2 without Content-Length", true, unknownLength, 429},
	} {
		if g.noHTTP2Body && test.name == "HTTP/2 without Content-Length" {
			continue
		}
		if g.dropsBody && test.name == "HTTP/2 without Content-Length" {
			test.want = 200
		}
		c := l.client(t)
		useUp(t, c, r)
		url := r.url
		if test.http2 {
			c = clientAt(t, c.host)
			protocols := new(http.Protocols)
			protocols.SetUnencryptedHTTP2(true)
			c.Transport.(*http.Transport).Protocols = protocols
			url = "http://" + r.grpc
		}
		if status := c.sendPreflight(t, url, test.body()); status != test.want {
			t.Errorf("%s: got %d, want %d", test.name, status, test.want)
		}
	}
}
