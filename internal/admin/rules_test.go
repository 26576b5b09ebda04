package admin

import (
	"context"
	"errors"
	"fmt"
	"io"
	"net"
	"net/http"
	"net/http/httptest"
	"net/netip"
	"strings"
	"testing"

	"github.com/ringlimit/ringlimit/front"
	"github.com/ringlimit/ringlimit/internal/rules"
	"github.com/ringlimit/ringlimit/internal/rules/schema"
	"github.com/ringlimit/ringlimit/internal/testkit/bubble"
)

func TestPutGetDelete(t *testing.T) {
	n := startNode(t)
	h := n.handler(Config{})
	for path, body := range map[string]string{"/v1/limits/free": `{"rules":[]}`, "/v1/clients/cust_42": `{"tier":"pro","rules":[]}`} {
		w := call(h, "PUT", path, body)
		first := w.Header().Get("ETag")
		if w.Code != 201 || w.Body.String() != body || first == "" || w.Header().Get("Content-Location") != path {
			t.Errorf("%s: %d %s %v", path, w.Code, w.Body, w.Header())
		}
		w = call(h, "PUT", path, body, "If-Match: "+first)
		second := w.Header().Get("ETag")
		if w.Code != 200 || second == "" || second == first {
			t.Errorf("%s again: %d %v", path, w.Code, w.Header())
		}
		w = call(h, "PUT", path, body, "If-Match: "+first)
		if w.Code != 412 {
			t.Errorf("%s with the first tag: %d", path, w.Code)
		}
		if !strings.Contains(n.audit.String(), `by="unauthenticated caller at 127.0.0.1:5555"`) {
			t.Errorf("the log is %s", &n.audit)
		}
		w = call(h, "GET", path, "")
		if w.Code != 200 || w.Body.String() != body || w.Header().Get("ETag") != second || w.Header().Get("Content-Type") != "application/json" {
			t.Errorf("%s: %d %s %v", path, w.Code, w.Body, w.Header())
		}
		w = call(h, "HEAD", path, "")
		if w.Code != 200 || w.Body.Len() != 0 || w.Header().Get("Content-Length") != fmt.Sprint(len(body)) {
			t.Errorf("HEAD %s: %d %q %v", path, w.Code, w.Body, w.Header())
		}
		w = call(h, "DELETE", path, "", "If-Match: "+first)
		if w.Code != 412 {
			t.Errorf("DELETE %s with the first tag: %d", path, w.Code)
		}
		w = call(h, "DELETE", path, "", "If-Match: "+second)
		if w.Code != 204 || w.Body.Len() != 0 {
			t.Errorf("DELETE %s: %d %s", path, w.Code, w.Body)
		}
		w = call(h, "GET", path, "")
		if w.Code != 404 {
			t.Errorf("%s: %d %s", path, w.Code, w.Body)
		}
	}
}

// An unchanged document is not sent again.
func TestConditionalGet(t *testing.T) {
	h := startNode(t).handler(Config{})
	for _, target := range []string{"/v1/limits", "/v1/limits/pro"} {
		tag := call(h, "GET", target, "").Header().Get("ETag")
		for header, want := range map[string]int{
			"If-None-Match: " + tag: 304, "If-None-Match: W/" + tag: 304, `If-None-Match: "x", ` + tag: 304, "If-None-Match: *": 304,
			`If-None-Match: "x"`: 200, "If-Match: " + tag: 200, `If-Match: "x"`: 412,
		} {
			w := call(h, "GET", target, "", header)
			if w.Code != want || w.Code != 200 && w.Body.Len() != 0 || w.Code != 412 && w.Header().Get("ETag") != tag {
				t.Errorf("%s, %s: %d %s %v", target, header, w.Code, w.Body, w.Header())
			}
		}
	}
}

// A path may name a tier or a client with any characters. Only the rules decide whether the name is valid.
func TestEntitiesOfAllKinds(t *testing.T) {
	n := startNode(t)
	for _, name := range []string{"a/b", "a//b", "..", ".", "../limits", "a/", "/", "a%2Fb", "a b?c#d", "é\x00\r\n", "%", ""} {
		for kind, body := range map[rules.EntityKind]string{rules.TierEntity: `{"rules":[]}`, rules.ClientEntity: `{"tier":"pro"}`} {
			entity := rules.EntityName{Kind: kind, Name: name}
			path := EntityPath(entity)
			w := call(n.handler(Config{}), "PUT", path, body)
			if _, invalid := schema.ParseEntityName(entity.String()); invalid != nil {
				if w.Code != 400 {
					t.Errorf("%s: %d", path, w.Code)
				}
				continue
			}
			if _, exists := n.Entity(entity); w.Code != 201 || !exists {
				t.Errorf("%s: %d %s", path, w.Code, w.Body)
			}
			if got := w.Header().Get("Content-Location"); got != path && !strings.ContainsAny(name, "%") {
				t.Errorf("%s: at %s", path, got)
			}
		}
	}
}

// A request that the server refuses does not reach the rules. Without a node, it would get status 503 there.
func TestRefusedWrites(t *testing.T) {
	for _, test := range []struct {
		name, method, path, body string
		headers                  []string
		status                   int
		want                     string
	}{
		{"too large", "PUT", "/v1/limits/a", strings.Repeat(" ", maxBody+1), nil, 413, `"field":"body"`},
		{"too large a domain", "PUT", "/v1/domains/a", strings.Repeat(" ", maxDomainBody+1), nil, 413, "12582912 bytes"},
		{"no type", "PUT", "/v1/limits/a", "{}", []string{"Content-Type: "}, 415, `"field":"Content-Type"`},
		{"a form's type", "PUT", "/v1/limits/a", "{}", []string{"Content-Type: text/plain"}, 415, `"field":"Content-Type"`},
		{"another charset", "PUT", "/v1/limits/a", "{}", []string{"Content-Type: application/json; charset=latin1"}, 415, `"field":"Content-Type"`},
		{"packed", "PUT", "/v1/limits/a", "{}", []string{"Content-Encoding: gzip"}, 415, `"field":"Content-Encoding"`},
		{"a part", "PUT", "/v1/limits/a", "{}", []string{"Content-Range: bytes 0-1/2"}, 400, `"field":"Content-Range"`},
		{"an unset variable", "PUT", "/v1/limits/a", "{}", []string{"If-Match: "}, 400, `"field":"If-Match"`},
		{"an unset variable", "DELETE", "/v1/limits/a", "", []string{"If-None-Match: ,"}, 400, `"field":"If-None-Match"`},
		{"a tag without its quotes", "PUT", "/v1/limits/a", "{}", []string{"If-None-Match: 1-n1"}, 400, `including the quotes`},
		{"a tag that does not end", "PUT", "/v1/limits/a", "{}", []string{`If-Match: "1-n1", "2`}, 400, `"field":"If-Match"`},
		{"tags without a comma", "PUT", "/v1/limits/a", "{}", []string{`If-Match: "1-n1" "2-n1"`}, 400, `"field":"If-Match"`},
		{"a star among tags", "PUT", "/v1/limits/a", "{}", []string{`If-None-Match: "1-n1", *`}, 400, `"field":"If-None-Match"`},
		{"a space in a tag", "DELETE", "/v1/limits/a", "", []string{`If-Match: "1 n1"`}, 400, `"field":"If-Match"`},
		{"another site", "PUT", "/v1/limits/a", "{}", []string{"Sec-Fetch-Site: cross-site"}, 403, `"field":"Origin"`},
		{"another port", "DELETE", "/v1/clients/a", "", []string{"Sec-Fetch-Site: same-site"}, 403, `"field":"Origin"`},
		{"an old browser", "PUT", "/v1/clients/a", "{}", []string{"Origin: http://evil.example"}, 403, `"field":"Origin"`},
		{"no origin", "PUT", "/v1/clients/a", "{}", []string{"Origin: null"}, 403, `"field":"Origin"`},
		{"a rebound name", "PUT", "/v1/limits/a", "{}", []string{"Host: evil.example:7704", "Origin: http://evil.example:7704", "Sec-Fetch-Site: same-origin"}, 403, `"field":"Host"`},
		{"a rebound name", "DELETE", "/v1/limits/a", "", []string{"Host: evil.example"}, 403, `"field":"Host"`},
		{"a method", "POST", "/v1/limits/a", "{}", nil, 405, "GET, HEAD, PUT, DELETE"},
		{"preflight", "OPTIONS", "/v1/clients/a", "", []string{"Origin: http://evil.example", "Access-Control-Request-Method: PUT"}, 405, ""},
		{"all at once", "PUT", "/v1/limits", "{}", nil, 405, "GET, HEAD"},
	} {
		w := call(withoutNode(errJoining), test.method, test.path, test.body, test.headers...)
		if w.Code != test.status || !strings.Contains(w.Body.String(), test.want) || w.Header().Get("Content-Type") != "application/problem+json" {
			t.Errorf("%s: %d %s", test.name, w.Code, w.Body)
		}
		for name := range w.Header() {
			if strings.HasPrefix(name, "Access-Control-") {
				t.Errorf("%s: %s", test.name, name)
			}
		}
	}
}

// The size of a body without Content-Length is limited too.
func TestEndlessBody(t *testing.T) {
	server := httptest.NewServer(withoutNode(errJoining))
	defer server.Close()
	req, err := http.NewRequest("PUT", server.URL+"/v1/limits/a", io.LimitReader(spaces{}, 2*maxBody))
	if err != nil {
		t.Fatal(err)
	}
	req.Header.Set("Content-Type", "application/json")
	resp, err := server.Client().Do(req)
	if err != nil {
		t.Fatal(err)
	}
	defer resp.Body.Close()
	if resp.StatusCode != 413 {
		t.Error(resp.Status)
	}
}

type spaces struct{}

func (spaces) Read(p []byte) (int, error) { return copy(p, strings.Repeat(" ", len(p))), nil }

func TestRefusalOfTheRules(t *testing.T) {
	var wrong error = &Refusal{
		Problem: front.NewProblem(400, "rules[0].limit", "rules[0].limit: is -1"),
		Errors:  []FieldError{{"rules[0].limit", "is -1", 1, 20}, {"", "is wrong", 2, 1}},
	}
	w := call(withoutNode(wrong), "PUT", "/v1/limits/a", "{}")
	const want = `{"type":"about:blank","title":"Bad Request","status":400,"detail":"rules[0].limit: is -1","field":"rules[0].limit",` +
		`"errors":[{"field":"rules[0].limit","detail":"is -1","line":1,"column":20},{"field":"","detail":"is wrong","line":2,"column":1}]}`
	if w.Code != 400 || w.Body.String() != want {
		t.Errorf("%d %s, want %s", w.Code, w.Body, want)
	}
	wrong = &Refusal{Problem: front.NewProblem(409, "tier", "clients are in it"), Clients: []string{"a"}}
	if w = call(withoutNode(wrong), "DELETE", "/v1/limits/a", ""); w.Code != 409 || !strings.HasSuffix(w.Body.String(), `"clients":["a"]}`) {
		t.Errorf("%d %s", w.Code, w.Body)
	}
	wrong = errors.New("secret")
	for _, ask := range [][2]string{{"PUT", "/v1/limits/a"}, {"DELETE", "/v1/clients/a"}, {"GET", "/v1/limits"}} {
		if w = call(withoutNode(wrong), ask[0], ask[1], "{}"); w.Code != 500 || strings.Contains(w.Body.String(), "secret") {
			t.Errorf("%v: %d %s", ask, w.Code, w.Body)
		}
	}
}

func TestToken(t *testing.T) {
	bubble.Test(t, func(t *testing.T) {
		running := startNode(t).Node
		for _, test := range []struct {
			headers []string
			may     bool
		}{
			{[]string{"Authorization: Bearer " + token}, true},
			{[]string{"Authorization: bearer  " + token}, true},
			{[]string{"Authorization: Bearer " + token, "Host: admin.example"}, true},
			{nil, false},
			{[]string{"Authorization: Bearer"}, false},
			{[]string{"Authorization: Bearer " + token + "0"}, false},
			{[]string{"Authorization: Bearer " + token[1:]}, false},
			{[]string{"Authorization: Basic " + token}, false},
			{[]string{"Authorization: " + token}, false},
			{[]string{"Authorization: Bearer " + token, "Origin: http://evil.example"}, false},
			{[]string{"Host: admin.example"}, false},
		} {
			for _, private := range []bool{false, true} {
				n := &testNode{Node: running}
				log := &n.log
				h := n.handler(Config{Token: []byte(token), Private: private})
				for _, method := range []string{"PUT", "DELETE"} {
					wrote := n.writes()
					w := call(h, method, "/v1/limits/a", `{"rules":[]}`, test.headers...)
					if (w.Code < 300) != test.may || wrote() != test.may {
						t.Errorf("%s %v: %d, written %v", method, test.headers, w.Code, wrote())
					}
					if w.Code == 401 && !strings.HasPrefix(w.Header().Get("WWW-Authenticate"), `Bearer realm="`) {
						t.Errorf("%v: %v", test.headers, w.Header())
					}
					if test.may && !strings.Contains(n.audit.String(), "admin token from") {
						t.Error(&n.audit)
					}
					if strings.Contains(log.String()+w.Body.String(), token[1:]) {
						t.Errorf("the token is told: %s%s", log, w.Body)
					}
				}
				if lines := strings.Count(log.String(), "address=127.0.0.1:5555"); !test.may && lines != 2 || test.may && lines != 0 {
					t.Errorf("%v, private %v: %d lines in the log:\n%s", test.headers, private, lines, log)
				}
			}
		}
	})
}

// A client without permission cannot make the log lines long.
func TestRefusedWritesAreLoggedBriefly(t *testing.T) {
	bubble.Test(t, func(t *testing.T) {
		n := startNode(t)
		h := n.handler(Config{Private: true})
		long := strings.Repeat("X", 30_000)
		call(h, long, "/v1/clients/"+long, "")
		if got := n.log.String(); len(got) > 2000 || !strings.Contains(got, "a rule change was rejected") {
			t.Errorf("%d bytes: %.500s", len(got), got)
		}
	})
}

// On a loopback address only writes need the token; elsewhere everything but the metrics does.
func TestPrivate(t *testing.T) {
	n := startNode(t)
	for _, test := range []struct {
		cfg           Config
		path, token   string
		status        int
		authenticates bool
	}{
		{Config{}, "/v1/members", "", 200, false},
		{Config{Token: []byte(token)}, "/v1/members", "", 200, false},
		{Config{Token: []byte(token)}, "/v1/members", "another token", 200, false}, // reading needs none
		{Config{Token: []byte(token), Private: true}, "/v1/members", "", 401, true},
		{Config{Token: []byte(token), Private: true}, "/v1/limits", "", 401, true},
		{Config{Token: []byte(token), Private: true}, "/debug/pprof/", "", 401, true},
		{Config{Token: []byte(token), Private: true}, "/v1/keys/a", "", 401, true},
		{Config{Token: []byte(token), Private: true}, "/metrics/", "", 401, true},
		{Config{Token: []byte(token), Private: true}, "/metrics", "", 200, false},
		{Config{Token: []byte(token), Private: true}, "/v1/members", token, 200, false},
		{Config{Private: true}, "/v1/members", "", 401, true}, // without a configured token, nobody may read
		{Config{Private: true}, "/v1/members", token, 401, true},
	} {
		header := "X: y"
		if test.token != "" {
			header = "Authorization: Bearer " + test.token
		}
		w := call(n.handler(test.cfg), "GET", test.path, "", header)
		if w.Code != test.status || (w.Header().Get("WWW-Authenticate") != "") != test.authenticates {
			t.Errorf("%+v: %d %v", test, w.Code, w.Header())
		}
	}
	wrote := n.writes()
	if w := call(n.handler(Config{Private: true}), "PUT", "/v1/limits/a", `{"rules":[]}`); w.Code != 401 || wrote() {
		t.Errorf("%d, written %v", w.Code, wrote())
	}
}

// Without a token, only requests whose Host is an address of this machine are answered, whatever
// their path. That prevents DNS rebinding.
func TestHostsWithoutAToken(t *testing.T) {
	h := startNode(t).handler(Config{})
	for host, want := range map[string]int{
		"127.0.0.1:7704": 200, "127.0.0.1": 200, "127.9.9.9:1": 200, "[::1]:7704": 200, "[::1]": 200, "[::ffff:127.0.0.1]:7704": 200,
		"localhost:7704": 200, "LOCALHOST": 200, "10.0.0.1:7704": 403, "0.0.0.0:7704": 403, "[fe80::1]:7704": 403,
		"":             200, // HTTP/1.0: not a browser
		"evil.example": 403, "evil.example:7704": 403, "localhost.evil.example:7704": 403, "127.0.0.1.evil.example": 403, "2130706433": 403,
	} {
		for _, path := range []string{"/v1/members", "/v1/limits", "/v1/ring", "/v1/keys/a", "/debug/pprof/", "/metrics"} {
			w := call(h, "GET", path, "", "Host: "+host)
			if w.Code != want || want == 403 && (!strings.Contains(w.Body.String(), `"field":"Host"`) || w.Header().Get("Content-Type") != "application/problem+json") {
				t.Errorf("%s at %q: %d %s", path, host, w.Code, w.Body)
			}
		}
	}
}

// A scraper may use the address that the server listens on, loopback or not.
func TestTheListenersOwnAddress(t *testing.T) {
	for _, test := range []struct {
		at, host string
		status   int
	}{
		{"10.0.0.1", "10.0.0.1:7704", 200},
		{"::ffff:10.0.0.1", "10.0.0.1", 200},
		{"10.0.0.1", "10.0.0.2:7704", 403},
		{"10.0.0.1", "node-1:7704", 403},
		{"2001:db8::1", "[2001:db8:0::1]:7704", 200},
		{"fe80::1%eth0", "[fe80::1]:7704", 200}, // clients do not send the zone
		{"fe80::1%eth0", "[fe80::2]:7704", 403},
	} {
		r := httptest.NewRequest("GET", "http://"+test.host+"/metrics", nil)
		at := net.TCPAddrFromAddrPort(netip.AddrPortFrom(netip.MustParseAddr(test.at), 7704))
		w := httptest.NewRecorder()
		withoutNode(errJoining).ServeHTTP(w, r.WithContext(context.WithValue(r.Context(), http.LocalAddrContextKey, at)))
		if w.Code != test.status {
			t.Errorf("%+v: %d %s", test, w.Code, w.Body)
		}
	}
}

// With the token, the Host may have any name. If other machines can connect, that also holds for
// scraping the metrics without a token.
func TestHostsWithAToken(t *testing.T) {
	for _, test := range []struct {
		private       bool
		path, headers string
		status        int
	}{
		{false, "/v1/members", "", 403},
		{false, "/metrics", "", 403},
		{false, "/v1/members", "Authorization: Bearer " + token, 200},
		{false, "/v1/members", "Authorization: Bearer wrong", 401},
		{true, "/v1/members", "Authorization: Bearer " + token, 200},
		{true, "/v1/members", "", 401},
		{true, "/metrics", "", 200},
	} {
		h := startNode(t).handler(Config{Token: []byte(token), Private: test.private})
		headers := []string{"Host: admin.example:7704"}
		if test.headers != "" {
			headers = append(headers, test.headers)
		}
		if w := call(h, "GET", test.path, "", headers...); w.Code != test.status {
			t.Errorf("%+v: %d %s", test, w.Code, w.Body)
		}
	}
}
