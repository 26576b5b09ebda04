package server

import (
	"bufio"
	"fmt"
	"io"
	"net"
	"net/http"
	"path/filepath"
	"regexp"
	"strings"
	"testing"

	"github.com/ringlimit/ringlimit/internal/server/servertest"
)

// The API gives the same responses on the fast path and through net/http.
func TestBothPathsGiveSameResponses(t *testing.T) {
	t.Parallel()
	const token = "0123456789abcdef-gateway"
	const authorized, asJSON = "Ringlimit-Token: " + token + "\r\n", "Content-Type: application/json\r\n"
	request := func(line, headers, body string) string {
		return fmt.Sprintf("%s HTTP/1.1\r\nHost: localhost\r\n%sContent-Length: %d\r\n\r\n%s", line, headers, len(body), body)
	}
	post := func(path, body string) string { return request("POST "+path, authorized+asJSON, body) }
	authorize := func(line string) string { return request(line, authorized+"x-api-key: k\r\n", "") }
	steps := []struct {
		request string
		status  int
	}{
		{post("/v1/check", `{"key":"a"}`), 200},
		{post("/v1/check", `{"key":"a","cost":2}`), 200},
		{post("/v1/check", `{"key":"b","response":true,"explain":true}`), 200},
		{post("/v1/check", `{"key":1}`), 400},
		{post("/v1/checks", `{"checks":[`+strings.Repeat(`{"key":"c"},`, 999)+`{}]}`), 200},
		{post("/v1/refund", `{"key":"a"}`), 200},
		{post("/v1/nothing", `{}`), 404},
		{request("POST /v1/check", asJSON, `{"key":"a"}`), 401},
		{request("POST /v1/check", authorized+asJSON+asJSON, `{"key":"a"}`), 400},
		{request("GET /v1/check", authorized, ""), 405},
		{request("GET /livez", "", ""), 200},
		{request("HEAD /readyz", "", ""), 200},
		{request("OPTIONS /livez", "", ""), 200},
		{"OPTIONS /readyz HTTP/1.0\r\n\r\n", 200}, // HAProxy's default
		{request("POST /v1/check", authorized+"Content-Type: application/json; charset=utf8\r\n", `{"key":"d"}`), 200},
		{request("POST /v1/check", authorized+"Content-Type: application/json; utf-8\r\n", `{"key":"e","attributes":[]}`), 200},
		{request("GET /v1/limits", authorized, ""), 200},
		{authorize("HEAD /v1/authorize"), 200},
		{authorize("PUT /v1/authorize/a%2Fb//c?d"), 200},
		{authorize("HEAD /v1/authorize?deny_status=403"), 403},
		{authorize("GET /v1/authorize"), 429},
		{"GET /v1/authorize HTTP/1.0\r\n" + authorized + "X-API-Key: old\r\n\r\n", 200},
		// These announce a body that never comes.
		{"POST /v1/authorize HTTP/1.1\r\nHost: x\r\n" + authorized + "X-API-Key: new\r\nContent-Length: 9\r\n\r\n", 200},
		{"POST /v1/check HTTP/1.1\r\nHost: x\r\n" + authorized + asJSON + "Content-Length: 999999\r\n\r\n", 413},
	}
	start := func() string {
		f, dir := alone(), t.TempDir()
		f.settings.TokenFile = filepath.Join(dir, "tokens")
		servertest.WriteFile(t, f.settings.TokenFile, token)
		f.settings.Rules = filepath.Join(dir, "rules.yaml")
		servertest.WriteFile(t, f.settings.Rules, "tiers: {default: [{name: api, algorithm: token_bucket, limit: 2, window: 24h}]}")
		return up(t, f).HTTP.Addr().String()
	}
	fast, standard := start(), start()
	// A chunked request moves its connection to net/http.
	const handOver = "GET /livez HTTP/1.1\r\nHost: x\r\nTransfer-Encoding: chunked\r\n\r\n0\r\n\r\n"
	for _, step := range steps {
		got, want := lastResponse(t, fast, step.request), lastResponse(t, standard, handOver, step.request)
		if got != want || !strings.HasPrefix(got, fmt.Sprint(step.status)) {
			t.Errorf("%.200q: want status %d\nfast path: %.600s\nnet/http:  %.600s", step.request, step.status, got, want)
		}
	}
}

// timeInResponse matches the parts of a response that depend on the clock: dates, and numbers of many digits.
var timeInResponse = regexp.MustCompile(`\w+, \d+ \w+ \d+ [\d:]+ GMT|\d{4}-[\d-]+T[\d:.]+Z|\d{5,}`)

// lastResponse sends requests on a new connection, and describes the response to the last one.
func lastResponse(t *testing.T, address string, requests ...string) (description string) {
	t.Helper()
	conn, err := net.Dial("tcp", address)
	if err != nil {
		t.Fatal(err)
	}
	defer conn.Close()
	in := bufio.NewReader(conn)
	for _, request := range requests {
		if _, err := io.WriteString(conn, request); err != nil {
			t.Fatal(err)
		}
		method, _, _ := strings.Cut(request, " ")
		resp, err := http.ReadResponse(in, &http.Request{Method: method})
		if err != nil {
			t.Fatal(err)
		}
		body, err := io.ReadAll(resp.Body)
		resp.Body.Close()
		if err != nil {
			t.Fatal(err)
		}
		resp.Header.Del("Content-Length") // net/http sends long bodies in chunks
		resp.Header.Del("Connection")     // resp.Close has its meaning
		description = fmt.Sprintln(resp.Status, resp.Proto, resp.Close, resp.Header, string(body))
	}
	return timeInResponse.ReplaceAllString(description, "TIME")
}
