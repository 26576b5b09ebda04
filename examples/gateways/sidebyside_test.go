package gateways

import (
	"bufio"
	"crypto/sha256"
	"fmt"
	"io"
	"net/http"
	"os"
	"path/filepath"
	"strings"
	"testing"
	"time"
)

// echo answers with what the application has received. After a WebSocket upgrade, it repeats one line.
func echo(w http.ResponseWriter, r *http.Request) {
	if r.Header.Get("Upgrade") == "websocket" {
		conn, buffered, err := http.NewResponseController(w).Hijack()
		if err != nil {
			return
		}
		defer conn.Close()
		io.WriteString(conn, "HTTP/1.1 101 Switching Protocols\r\nConnection: Upgrade\r\nUpgrade: websocket\r\n"+
			"Sec-WebSocket-Accept: s3pPLMBiTxaQ9kYGzzhZRbK+xOo=\r\n\r\n")
		line, _ := buffered.ReadString('\n')
		io.WriteString(conn, line)
		return
	}
	body, _ := io.ReadAll(r.Body)
	if r.URL.Path == "/echo/headers" {
		r.Header.Write(w)
		w.Write(body)
		return
	}
	seen := sha256.New()
	fmt.Fprintln(seen, r.RequestURI, body)
	for _, name := range []string{"Authorization", "Cookie", "Origin", "Range", "X-API-Key", "X-Other", "Api_key"} {
		fmt.Fprintln(seen, r.Header.Values(name))
	}
	fmt.Fprintf(w, "%s with %d bytes, hash %.8x", r.Method, len(body), seen.Sum(nil))
}

// forgedIdentity checks that the application gets the client's body, but none of its identity headers.
func forgedIdentity(t *testing.T, c *client, r running) {
	t.Helper()
	var lines []string
	for name := range strings.FieldsSeq(`X-Tier X-Account X-Auth-User X-Org-Id X-Forwarded-Host X-Forwarded-Method X-Forwarded-Uri
		X-Original-Method X-Original-Uri X_Tier X_Account X_Auth_User X-Auth_User x_auth-user X_Org_Id X-Org_Id X_Org-Id
		X_API_Key X_API-Key X-API_Key`) {
		lines = append(lines, name+": forged", name+": forged")
	}
	a, err := c.do(t.Context(), "POST", r.url+"/echo/headers", strings.NewReader("the body"), lines...)
	if err != nil || a.status != 200 || !strings.HasSuffix(a.body, "the body") {
		t.Errorf("%v, %v", a, err)
	}
	if strings.Contains(a.body, "forged") || strings.Contains(a.body, "Ringlimit-Token") {
		t.Errorf("the application got:\n%s", a.body)
	}
}

// withoutRinglimit returns the same gateway as an ordinary reverse proxy.
func (g gateway) withoutRinglimit(t *testing.T) *gateway {
	dir := t.TempDir()
	write := func(name, text string) string {
		file := filepath.Join(dir, name)
		if err := os.WriteFile(file, []byte(text), 0o600); err != nil {
			t.Fatal(err)
		}
		return file
	}
	var text string
	g.beside = ""
	switch g.name {
	case "nginx":
		text = `server { listen 80; location / { proxy_http_version 1.1; proxy_pass http://127.0.0.1:8080;
			proxy_set_header Upgrade $http_upgrade; proxy_set_header Connection $http_connection; } }`
	case "caddy":
		text = "{\n\tservers {\n}\n}\napi.example.com {\nreverse_proxy 127.0.0.1:8080\n}\n"
	case "caddy-module":
		text = "api.example.com {\nreverse_proxy 127.0.0.1:8080\n}\n"
	case "apache2":
		text = "<VirtualHost *:80>\nProxyPass / http://127.0.0.1:8080/ upgrade=websocket\n</VirtualHost>\n"
	case "traefik":
		text = `{entryPoints: {web: {address: ":80"}}, providers: {file: {filename: /etc/traefik/plain.yaml}}}`
		g.beside = write("plain.yaml", "http: {routers: {app: {rule: PathPrefix(`/`), service: app}}, "+
			"services: {app: {loadBalancer: {servers: [url: 'http://127.0.0.1:8080']}}}}")
	case "envoy":
		before, _, _ := strings.Cut(readText(t, g.file), "http_filters:")
		text = before + `http_filters: [{name: router, typed_config: {"@type": type.googleapis.com/envoy.extensions.filters.http.router.v3.Router}}]`
	case "spring", "servlet":
		text = readText(t, g.file) + "test.unlimited: true\n"
	default: // HAProxy
		text = "listen api\nmode http\ntimeout connect 9s\ntimeout client 9s\ntimeout server 9s\nbind :80\nserver app 127.0.0.1:8080\n"
	}
	g.file = write("plain", text)
	return &g
}

// raw returns a request with these header lines, byte for byte.
func raw(method, target, body string, lines ...string) string {
	return method + " " + target + " HTTP/1.1\r\n" + strings.Join(append(lines, "Host: api.example"), "\r\n") + "\r\n\r\n" + body
}

// unusualRequests returns requests by name. Not every gateway accepts all of them, even without ringlimit.
func unusualRequests(c *client) map[string]string {
	x := func(n int) string { return strings.Repeat("x", n) }
	get := func(lines ...string) string { return raw("GET", "/echo/", "", lines...) }
	const chunks = "5\r\nhello\r\n6\r\n world\r\n0\r\n\r\n"
	all := map[string]string{
		"plain":             get(),
		"HTTP/1.0":          "GET /echo/ HTTP/1.0\r\nHost: api.example\r\n\r\n",
		"HTTP/1.0, no Host": "GET /echo/ HTTP/1.0\r\n\r\n",
		"odd Host":          "GET /echo/ HTTP/1.1\r\nHost: My_Host.example.:8000\r\n\r\n",
		"IPv6 Host":         "GET /echo/ HTTP/1.1\r\nHost: [2001:db8::1]:8000\r\n\r\n",
		"absolute URL":      raw("GET", "http://api.example/echo/a?b", ""),
		"OPTIONS *":         raw("OPTIONS", "*", ""),
		"large body":        raw("PUT", "/echo/", x(2<<20), fmt.Sprint("Content-Length: ", 2<<20)),
		"GET with a body":   raw("GET", "/echo/", "hello", "Content-Length: 5"),
		"POST, no length":   raw("POST", "/echo/", ""),
		"chunked":           raw("POST", "/echo/", chunks, "Transfer-Encoding: chunked"),
		"trailers":          raw("POST", "/echo/", "1\r\na\r\n0\r\nX-Sum: 1\r\n\r\n", "Transfer-Encoding: chunked", "Trailer: X-Sum", "TE: trailers"),
		"Expect":            raw("POST", "/echo/", "hello", "Expect: 100-continue", "Content-Length: 5"),
		"Expect, chunked":   raw("POST", "/echo/", chunks, "Expect: 100-continue", "Transfer-Encoding: chunked"),
		"compressed body":   raw("POST", "/echo/", "hello", "Content-Encoding: gzip", "Content-Type: text/plain; charset=x", "Content-Length: 5"),
		"WebSocket": get("Connection: keep-alive, Upgrade", "Upgrade: websocket", "Sec-WebSocket-Version: 13",
			"Sec-WebSocket-Key: dGhlIHNhbXBsZSBub25jZQ==", "Origin: https://other.example"),
		"offer of h2c":      get("Connection: Upgrade, HTTP2-Settings", "Upgrade: h2c", "HTTP2-Settings: AAMAAABkAAQCAAAAAAIAAAAA"),
		"cross-site":        raw("POST", "/echo/", "a=b", "Origin: https://other.example", "Sec-Fetch-Site: cross-site", "Sec-Fetch-Mode: navigate", "Content-Length: 3"),
		"opaque origin":     get("Origin: null", "Referer: https://other.example/"),
		"preflight":         raw("OPTIONS", "/echo/", "", "Origin: https://other.example", "Access-Control-Request-Method: PUT"),
		"conditional":       get("Range: bytes=0-1", `If-None-Match: *`, `If-Match: "a"`, "Accept-Encoding: gzip"),
		"own credentials":   get("Authorization: Bearer "+x(3000), "Ringlimit-Token: other"),
		"Latin-1 header":    get("X-Other: caf\xe9", "Cookie: name=caf\xe9"),
		"Latin-1 key":       get("X-API-Key: caf\xe9"+c.host, "X-Org-Id: m\xfcller"),
		"long key":          get("X-API-Key: " + x(4000) + c.host),
		"empty headers":     get("X-API-Key:", "X-Other:", "Cookie:"),
		"underscore":        get("Api_key: a"),
		"odd forwarded-for": get("X-Forwarded-For: unknown, ,[::1", "Forwarded: for=_hidden", "Via: 1.1 other"),
		"many headers":      get(strings.Repeat("X-Other: a\r\n", 79) + "X-Other: b"),
	}
	for _, method := range []string{"HEAD", "DELETE", "PATCH", "OPTIONS", "TRACE", "PROPFIND", "QUERY", "M-SEARCH", "get"} {
		all[method] = raw(method, "/echo/", "")
	}
	for _, path := range []string{"a//b/./c", "a/../b;c=d", "a%2Fb%00%25", "caf%E9", "caf\xe9", "é", `{a}|"b"^[c]`, "?a=%zz&&=;b", "?hold=x&deny_status=403", "?q=caf\xe9"} {
		all[fmt.Sprintf("path %q", path)] = raw("GET", "/echo/"+path, "")
	}
	for _, size := range []int{7_000, 14_000, 50_000, 75_000} {
		all[fmt.Sprint("cookie of ", size)] = get("Cookie: a=" + x(size))
		all[fmt.Sprint("path of ", size)] = raw("GET", "/echo/"+x(size), "")
		all[fmt.Sprint("query of ", size)] = raw("GET", "/echo/?a="+x(size), "")
	}
	return all
}

// sendRaw returns the final status and body. For a WebSocket, the body is the answer to one line.
func (c *client) sendRaw(t *testing.T, r running, request string) (status int, body string) {
	conn, err := c.dial(t.Context(), strings.TrimPrefix(r.url, "http://"))
	if err != nil {
		t.Fatal(err)
	}
	defer conn.Close()
	conn.SetDeadline(time.Now().Add(c.Timeout))
	io.WriteString(conn, request) // a gateway that refuses the request may stop reading
	in := bufio.NewReader(conn)
	method, _, _ := strings.Cut(request, " ")
	for {
		resp, err := http.ReadResponse(in, &http.Request{Method: method})
		if err != nil {
			return 0, err.Error()
		}
		text, _ := io.ReadAll(resp.Body)
		resp.Body.Close()
		switch {
		case resp.StatusCode == http.StatusContinue:
		case resp.Header.Get("Upgrade") == "websocket":
			io.WriteString(conn, "hello\n")
			line, _ := in.ReadString('\n')
			return resp.StatusCode, line
		default:
			return resp.StatusCode, string(text)
		}
	}
}

// Every request that works through the gateway alone has the same result with ringlimit.
func sideBySide(t *testing.T, c *client, without, with running) {
	requests := unusualRequests(c)
	compared := 0
	for name, request := range requests {
		wantStatus, wantBody := c.sendRaw(t, without, request)
		if wantStatus != http.StatusOK && wantStatus != http.StatusSwitchingProtocols {
			if name == "WebSocket" {
				t.Errorf("the gateway alone answers a WebSocket with %d", wantStatus)
			}
			continue
		}
		compared++
		if status, body := c.sendRaw(t, with, request); status != wantStatus || body != wantBody {
			t.Errorf("%s: got %d %.200q, want %d %q", name, status, body, wantStatus, wantBody)
		}
	}
	if compared < len(requests)*2/3 {
		t.Errorf("the gateway alone accepts only %d of %d requests", compared, len(requests))
	}
}
