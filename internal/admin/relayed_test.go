package admin

import (
	"net/http"
	"net/http/httptest"
	"net/url"
	"strings"
	"testing"
)

const (
	firefox   = "User-Agent: Mozilla/5.0 (X11; Linux x86_64; rv:140.0) Gecko/20100101 Firefox/140.0"
	basicAuth = "Authorization: Basic YW5uOnBhc3N3b3Jk"
)

func TestProxiesAndBrowsersNeedAToken(t *testing.T) {
	h := startNode(t).handler(withRoles())
	for header, isScript := range map[string]bool{
		"User-Agent: curl/8.5.0": true,
		"Sec-Fetch-Mode: cors":   true,
		"User-Agent: Mozilla/5.0 (Windows NT 10.0; Microsoft Windows 10.0.19045; en-US) PowerShell/7.4.1": true,

		firefox: false, basicAuth: false, "Sec-Fetch-Site: same-origin": false, "Origin: http://127.0.0.1:7704": false,
		"X-Forwarded-For: 192.0.2.1": false, "X-Forwarded-Proto: https": false, "Forwarded: for=192.0.2.1": false,
		"X-Real-IP: 192.0.2.1": false, "Via: 1.1 Caddy": false,
	} {
		if got := call(h, "GET", "/v1/status", "", header).Code; isRefused(got) == isScript {
			t.Errorf("%s: status %d", header, got)
		}
		if got := call(h, "GET", "/v1/status", "", header, "Ringlimit-Token: "+readToken).Code; got != http.StatusOK {
			t.Errorf("%s with a token: status %d", header, got)
		}
		if got := call(h, "GET", "/metrics", "", header).Code; got != http.StatusOK {
			t.Errorf("%s for the metrics: status %d", header, got)
		}
	}
}

func TestAServerWithoutTokensRefusesForwardedRequests(t *testing.T) {
	for _, header := range []string{
		basicAuth, "X-Forwarded-For: 127.0.0.1", "X-Forwarded-Proto: https", "Forwarded: for=192.0.2.1", "X-Real-IP: 192.0.2.1",
		"Via: 1.1 Caddy", "X-Envoy-Internal: true",
	} {
		n := startNode(t)
		wrote := n.writes()
		h := n.handler(Config{})
		for _, request := range []string{"GET /v1/limits", "GET /debug/pprof/", "PUT /v1/limits/a", "PUT /v1/blocked/client=a", "POST /v1/reset"} {
			method, path, _ := strings.Cut(request, " ")
			w := call(h, method, path, "{}", header)
			if w.Code != http.StatusForbidden || !strings.Contains(w.Body.String(), "set admin_token_file") || wrote() {
				t.Errorf("%s with %s: %d %s", request, header, w.Code, w.Body)
			}
		}
		if got := call(h, "GET", "/metrics", "", header).Code; got != http.StatusOK {
			t.Errorf("%s for the metrics: status %d", header, got)
		}
	}
	if got := call(startNode(t).handler(Config{}), "GET", "/v1/members", "", firefox).Code; got != http.StatusOK {
		t.Errorf("a local browser: status %d", got)
	}
}

// With only a proxy_pass line, nginx adds no header and replaces the Host, but it sends HTTP/1.0.
func TestNginxWithoutHeadersIsNotLocal(t *testing.T) {
	withTokens, withoutTokens := startNode(t).handler(withRoles()), startNode(t).handler(Config{})
	for _, test := range []struct {
		server http.Handler
		token  string
		status int
	}{{withoutTokens, "", 403}, {withTokens, "", 401}, {withTokens, readToken, 200}} {
		r := httptest.NewRequest("GET", "http://127.0.0.1:7704/v1/limits", nil)
		r.RemoteAddr = "127.0.0.1:5555"
		r.ProtoMinor = 0
		if test.token != "" {
			r.Header.Set(tokenHeader, test.token)
		}
		w := httptest.NewRecorder()
		test.server.ServeHTTP(w, r)
		if w.Code != test.status {
			t.Errorf("got %d %s, want %d", w.Code, w.Body, test.status)
		}
	}
}

func TestSigningInBehindBasicAuthentication(t *testing.T) {
	h := startNode(t).handler(withRoles())
	w := call(h, "POST", "/v1/session", "", firefox, basicAuth, "Ringlimit-Token: "+supportToken)
	_, session, _ := strings.Cut(w.Body.String(), `"support_session":"`)
	session, _, _ = strings.Cut(session, `"`)
	if got := call(h, "PUT", "/v1/blocked/client=a", "{}", firefox, basicAuth, "Ringlimit-Token: "+session).Code; got != http.StatusCreated {
		t.Errorf("a ban with the session of %s: status %d", w.Body, got)
	}
	for _, shown := range []string{"", "wrong"} {
		w := call(h, "GET", "/v1/session", "", firefox, basicAuth, "Ringlimit-Token: "+shown)
		if w.Code != http.StatusForbidden || w.Header().Get("WWW-Authenticate") != "" {
			t.Errorf("with the token %q: status %d and %v, which makes a browser forget its password", shown, w.Code, w.Header())
		}
	}
	if got := call(h, "GET", "/v1/usage/all", "", "Authorization: Bearer "+fullToken, "Ringlimit-Token: wrong").Code; got != http.StatusUnauthorized {
		t.Errorf("Ringlimit-Token does not take precedence: status %d", got)
	}
}

func TestANameInTheQuery(t *testing.T) {
	h := startNode(t).handler(withRoles())
	full, support := "Ringlimit-Token: "+fullToken, "Ringlimit-Token: "+supportToken
	for _, name := range []string{"a//b", "..", "a/../b", "a%2Fb", "a b+c&dry_run=1?#"} {
		if got := call(h, "PUT", "/v1/clients/?name="+url.QueryEscape(name), `{"tier":"pro"}`, full).Code; got != http.StatusCreated {
			t.Errorf("writing %q: status %d", name, got)
		}
		if got := call(h, "GET", "/v1/clients/"+url.PathEscape(name), "", full).Code; got != http.StatusOK {
			t.Errorf("reading %q by its path: status %d", name, got)
		}
	}
	for target, want := range map[string]int{
		"/v1/blocked/?name=client%3Da":           http.StatusCreated,
		"/v1/blocked/?name=ip%3D0.0.0.0%2F0":     http.StatusForbidden,
		"/v1/blocked/?name=client%3Db&name=c":    http.StatusBadRequest,
		"/v1/blocked/?name=client%3D%zz":         http.StatusBadRequest,
		"/v1/blocked/?name=client%3Db&dry_run=1": http.StatusBadRequest,
	} {
		if got := call(h, "PUT", target, "{}", support).Code; got != want {
			t.Errorf("%s: status %d, want %d", target, got, want)
		}
	}
}

func TestANameInAHeader(t *testing.T) {
	h := startNode(t).handler(withRoles())
	support := "Ringlimit-Token: " + supportToken
	for _, c := range []struct {
		target, name string
		want         int
	}{
		{"/v1/blocked/", "client%3Da+b%2F%2F%C3%A4", http.StatusCreated},
		{"/v1/blocked/client=a+b%2F%2F%C3%A4", "", http.StatusOK}, // the same entry
		{"/v1/dry-run/blocked/", "client%3Db", http.StatusOK},
		{"/v1/blocked/", "ip%3D0.0.0.0%2F0", http.StatusForbidden},
		{"/v1/blocked/?name=client%3Db", "client%3Dc", http.StatusBadRequest},
		{"/v1/blocked/", "client%3D%zz", http.StatusBadRequest},
	} {
		if got := call(h, "PUT", c.target, "{}", support, "Ringlimit-Name: "+c.name).Code; got != c.want {
			t.Errorf("%+v: status %d", c, got)
		}
	}
}
