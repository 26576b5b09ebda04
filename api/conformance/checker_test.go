package conformance

import (
	"bytes"
	"encoding/json"
	"fmt"
	"io"
	"net/http"
	"slices"
	"strconv"
	"strings"
	"testing"
	"time"

	"github.com/getkin/kin-openapi/openapi3"
	"github.com/getkin/kin-openapi/openapi3filter"
	"github.com/getkin/kin-openapi/routers"
)

// A request is an HTTP request that can be sent more than once.
type request struct {
	port         port
	method, path string
	body         string
	header       http.Header
}

func api(method, path, body string) request {
	return request{port: httpPort, method: method, path: path, body: body, header: http.Header{}}
}

func admin(method, path, body string) request {
	return request{port: adminPort, method: method, path: path, body: body, header: http.Header{}}
}

// with returns a copy of the request with a header set.
func (r request) with(name, value string) request {
	r.header = r.header.Clone()
	r.header.Set(name, value)
	return r
}

func (r request) withBody(body string) request {
	r.body = body
	return r
}

func (r request) String() string { return fmt.Sprintf("%s %s %.80s", r.method, r.path, r.body) }

func (r request) build(t *testing.T, n *node) *http.Request {
	t.Helper()
	req, err := http.NewRequestWithContext(t.Context(), r.method, "http://"+n.addresses[r.port]+r.path, strings.NewReader(r.body))
	if err != nil {
		t.Fatal(err)
	}
	req.Close = true
	req.Header = r.header.Clone()
	if r.body != "" && req.Header.Get("Content-Type") == "" {
		req.Header.Set("Content-Type", "application/json")
	}
	if host := r.header.Get("Host"); host != "" {
		req.Host = host
	}
	return req
}

type response struct {
	status int
	header http.Header
	body   []byte
}

// send sends a request without validating anything. It does not follow redirects.
func (n *node) send(t *testing.T, r request) response {
	t.Helper()
	transport := &http.Transport{ExpectContinueTimeout: time.Minute}
	resp, err := transport.RoundTrip(r.build(t, n))
	if err != nil {
		t.Fatalf("%v: %v", r, err)
	}
	defer resp.Body.Close()
	body, err := io.ReadAll(resp.Body)
	if err != nil {
		t.Fatalf("%v: %v", r, err)
	}
	return response{resp.StatusCode, resp.Header, body}
}

// A checker validates requests and responses, and records which parts of the description they covered.
type checker struct {
	t   *testing.T
	doc *openapi3.T

	seen    map[outcome]bool
	samples map[endpoint]request // the first successful request to each endpoint
}

type outcome struct {
	operationID string
	status      int
}

type endpoint struct {
	port        port
	operationID string
}

// expect sends a request, checks the status, and validates the response against the description. If the request
// succeeds, expect also validates the request.
func (c *checker) expect(n *node, status int, r request) response {
	t := c.t
	t.Helper()
	req := r.build(t, n)
	route, parameters := findOperation(c.doc, r.port, req)
	if route == nil {
		t.Fatalf("%v: the operation is not described", r)
	}
	resp := n.send(t, r)
	if resp.status != status {
		t.Errorf("%v: status %d, want %d; body: %.300s", r, resp.status, status, resp.body)
		return resp
	}
	options := &openapi3filter.Options{AuthenticationFunc: openapi3filter.NoopAuthenticationFunc, SkipSettingDefaults: true}
	options.WithCustomSchemaErrorFunc(func(err *openapi3.SchemaError) string {
		return fmt.Sprintf("at /%s: %s", strings.Join(err.JSONPointer(), "/"), err.Reason)
	})
	input := &openapi3filter.RequestValidationInput{Request: req, Route: route, PathParams: parameters, Options: options}
	if err := validateResponse(input, r.port, resp); err != nil {
		t.Errorf("%v: %v", r, err)
	}
	c.seen[outcome{route.Operation.OperationID, status}] = true
	if status >= http.StatusBadRequest {
		return resp
	}
	if err := validateRequest(input); err != nil {
		t.Errorf("%v: %v", r, err)
	}
	key := endpoint{r.port, route.Operation.OperationID}
	if _, ok := c.samples[key]; !ok {
		c.samples[key] = r
	}
	return resp
}

// generalRequestHeaders are described by the request body and the security schemes, not as parameters.
var generalRequestHeaders = []string{"Content-Type", "Authorization", "Ringlimit-Token"}

func validateRequest(input *openapi3filter.RequestValidationInput) error {
	req := input.Request
	for name := range req.URL.Query() {
		if !hasParameter(input.Route, openapi3.ParameterInQuery, name) {
			return fmt.Errorf("the query parameter %s is not described", name)
		}
	}
	for name := range req.Header {
		if !slices.Contains(generalRequestHeaders, name) && !hasParameter(input.Route, openapi3.ParameterInHeader, name) {
			return fmt.Errorf("the request header %s is not described", name)
		}
	}
	return openapi3filter.ValidateRequest(req.Context(), input)
}

func hasParameter(route *routers.Route, in, name string) bool {
	return slices.ContainsFunc(route.Operation.Parameters, func(p *openapi3.ParameterRef) bool {
		return p.Value.In == in && strings.EqualFold(p.Value.Name, name)
	})
}

// These response headers are not listed for each operation.
var (
	transportHeaders = []string{"Connection", "Content-Length", "Content-Type", "Date", "Vary"}
	adminHeaders     = []string{"Ringlimit-Admin-Level", "Ringlimit-Ipv6-Prefix", "Ringlimit-Ignore-Path-Case", "X-Content-Type-Options"}
)

func validateResponse(input *openapi3filter.RequestValidationInput, on port, resp response) error {
	ref := input.Route.Operation.Responses.Value(strconv.Itoa(resp.status))
	if ref == nil {
		return fmt.Errorf("status %d is not described", resp.status)
	}
	known := slices.Clone(transportHeaders)
	if on == adminPort {
		known = append(known, adminHeaders...)
	}
	for name := range ref.Value.Headers {
		known = append(known, http.CanonicalHeaderKey(name))
	}
	for name := range resp.header {
		if !slices.Contains(known, name) {
			return fmt.Errorf("the header %s is not described for status %d", name, resp.status)
		}
	}
	if len(resp.body) > 0 && len(ref.Value.Content) == 0 {
		return fmt.Errorf("the body is not described for status %d", resp.status)
	}
	return openapi3filter.ValidateResponse(input.Request.Context(), &openapi3filter.ResponseValidationInput{
		RequestValidationInput: input,
		Status:                 resp.status,
		Header:                 resp.header,
		Body:                   io.NopCloser(bytes.NewReader(resp.body)),
		Options:                input.Options,
	})
}

// decodeJSONLines returns the lines of a body as an array.
func decodeJSONLines(body io.Reader, _ http.Header, _ *openapi3.SchemaRef, _ openapi3filter.EncodingFn) (any, error) {
	var lines []any
	for decoder := json.NewDecoder(body); decoder.More(); {
		var line any
		if err := decoder.Decode(&line); err != nil {
			return nil, err
		}
		lines = append(lines, line)
	}
	return lines, nil
}
