// Package apiclient sends the requests of the ringlimit command to a node's admin API or HTTP API.
package apiclient

import (
	"bytes"
	"cmp"
	"context"
	"crypto/tls"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"net/http"
	"net/http/httptrace"
	"net/url"
	"slices"
	"strconv"
	"strings"
	"sync/atomic"
	"time"

	"github.com/ringlimit/ringlimit/internal/admin"
	"github.com/ringlimit/ringlimit/internal/files/textfile"
	"github.com/ringlimit/ringlimit/internal/rules"
)

// Limits on a response, for a server that does not answer, or is not a node.
const (
	requestTimeout   = 10 * time.Second
	maxResponseBytes = rules.MaxSourceBytes
)

// Client sends requests to one HTTP address of a node.
type Client struct {
	Base      string // scheme://host:port
	Token     string // sent as a bearer token, unless it is empty
	TokenFlag string // the flag that an error suggests when the node wants a token

	http *http.Client

	confirmation admin.Confirmation
}

// New returns a client for a base URL, such as http://127.0.0.1:7704. cfg may be nil.
func New(base string, cfg *tls.Config) *Client {
	transport := &http.Transport{Proxy: http.ProxyFromEnvironment, TLSClientConfig: cfg}
	return &Client{Base: base, TokenFlag: "--admin-token-file", http: &http.Client{Timeout: requestTimeout, Transport: transport}}
}

// ExtendTimeout gives each request more time.
func (c *Client) ExtendTimeout(by time.Duration) { c.http.Timeout += by }

// Get decodes the body of a successful GET into result, and also returns that body.
func (c *Client) Get(ctx context.Context, path string, result any) ([]byte, error) {
	return c.call(ctx, Request{Method: http.MethodGet, Path: path}, nil, result)
}

// ReadyPath is the readiness probe that load balancers use. A GET of it succeeds whether or not the node is ready.
const ReadyPath = "/readyz?serving=joined"

// Post is like Get, but sends asked as JSON.
func (c *Client) Post(ctx context.Context, path string, asked, result any) ([]byte, error) {
	return c.call(ctx, Request{Path: path}, asked, result)
}

// call sends a request with asked as its JSON, unless asked is nil. It decodes the body of the response into result,
// and returns that body. The default method is POST.
func (c *Client) call(ctx context.Context, ask Request, asked, result any) (body []byte, err error) {
	ask.Method = cmp.Or(ask.Method, http.MethodPost)
	if asked != nil {
		ask.Body, err = json.Marshal(asked)
		if err != nil {
			return nil, err
		}
	}
	response, err := c.Send(ctx, ask)
	if err != nil {
		return nil, err
	}
	return response.Body, c.Decode(response.Body, result)
}

// Request is a request to a node.
type Request struct {
	Method, Path string
	Body         []byte // JSON, or nil
	IfMatch      string // the header If-Match; optional
	DryRun       bool   // only try the change of an entity; the response is an [admin.Outcome]
	IsChange     bool   // the request changes something, although it is a POST
	Level        int    // the [admin.Level] that has added the route
}

// Response is a successful response.
type Response struct {
	Status int
	Body   []byte
	ETag   string // without quotes; may be empty

	RuleFileUntil  string   // see admin.RuleFileUntilHeader
	PublishedLists []string // see admin.PublishedListsHeader

	Warnings []string // about a PUT or DELETE; see admin.WarningHeader
}

// Send sends a request. If the node refuses it with an explanation, the error is an [*Error].
func (c *Client) Send(ctx context.Context, ask Request) (Response, error) {
	defer c.http.CloseIdleConnections() // most commands send few requests
	if ask.DryRun {
		ask.Path = admin.DryRunPrefix + strings.TrimPrefix(ask.Path, "/v1/")
	}
	req, err := c.newRequest(ctx, ask, bytes.NewReader(ask.Body))
	if err != nil {
		return Response{}, err
	}
	var connected atomic.Bool
	trace := &httptrace.ClientTrace{GotConn: func(httptrace.GotConnInfo) { connected.Store(true) }}
	resp, err := c.http.Do(req.WithContext(httptrace.WithClientTrace(ctx, trace)))
	isChange := ask.IsChange || ask.Method == http.MethodPut || ask.Method == http.MethodPatch || ask.Method == http.MethodDelete
	if err != nil && isChange && !ask.DryRun && connected.Load() {
		return Response{}, fmt.Errorf("%s did not answer, so the change may have been made, or may still be made: %w", c.Base, withoutURL(err))
	}
	if err != nil {
		return Response{}, fmt.Errorf("cannot connect to %s: %w", c.Base, connectionError(err))
	}
	defer resp.Body.Close()
	c.noteConfirmation(admin.ConfirmationIn(resp.Header))
	body, err := textfile.ReadAll(resp.Body, c.Base+ask.Path, maxResponseBytes)
	switch {
	case err != nil:
		return Response{}, err
	case lacksLevel(resp.Header, ask.Level):
		return Response{}, c.tooOld()
	case !isResult(ask, resp):
		return Response{}, c.refusal(resp, body)
	}
	tag := cmp.Or(resp.Header.Get(admin.WrittenETag), resp.Header.Get("ETag")) // a GET has only ETag
	return Response{
		Status:         resp.StatusCode,
		Body:           body,
		ETag:           strings.Trim(tag, `"`),
		RuleFileUntil:  resp.Header.Get(admin.RuleFileUntilHeader),
		PublishedLists: publishedListsIn(resp.Header),
		Warnings:       admin.WarningsIn(resp.Header),
	}, nil
}

// Confirmation sums up the responses to all changes that the client has made.
func (c *Client) Confirmation() admin.Confirmation { return c.confirmation }

func (c *Client) noteConfirmation(next admin.Confirmation) {
	all := &c.confirmation
	all.Unconfirmed = all.Unconfirmed || next.Unconfirmed
	for _, name := range next.UnreachedNodes {
		if !slices.Contains(all.UnreachedNodes, name) {
			all.UnreachedNodes = append(all.UnreachedNodes, name)
		}
	}
}

// lacksLevel reports whether a response comes from an admin port that is older than the given [admin.Level].
func lacksLevel(h http.Header, needed int) bool {
	level, _ := strconv.Atoi(h.Get(admin.LevelHeader))
	isAdminPort := h.Get(admin.IPv6PrefixHeader) != ""
	return isAdminPort && level < needed
}

func (c *Client) tooOld() error {
	return fmt.Errorf("%s is too old for this command; upgrade the nodes first, or use the ringlimit command of their release", c.Base)
}

// isResult reports whether a response has the result of the request, and is not a refusal.
func isResult(ask Request, resp *http.Response) bool {
	switch resp.StatusCode {
	case http.StatusOK, http.StatusCreated:
		return true
	case http.StatusNoContent:
		return ask.Method == http.MethodDelete
	case http.StatusServiceUnavailable:
		return ask.Path == ReadyPath && resp.Header.Get("Content-Type") == "application/json"
	}
	return false
}

func (c *Client) newRequest(ctx context.Context, ask Request, body io.Reader) (*http.Request, error) {
	req, err := http.NewRequestWithContext(ctx, ask.Method, c.Base+ask.Path, body)
	if err != nil {
		return nil, err
	}
	if ask.Body != nil {
		req.Header.Set("Content-Type", "application/json")
	}
	if ask.IfMatch != "" {
		req.Header.Set("If-Match", ask.IfMatch)
	}
	if c.Token != "" {
		req.Header.Set("Authorization", "Bearer "+c.Token)
	}
	return req, nil
}

// withoutURL removes the URL, which may contain a secret key, from an error of net/http.
func withoutURL(err error) error {
	if wrapped, ok := errors.AsType[*url.Error](err); ok {
		return wrapped.Err
	}
	return err
}

// Error is an error response of a node.
type Error struct {
	Status int
	Detail string
	Field  string             // the field or parameter that is wrong; may be empty
	Errors []admin.FieldError // everything that is wrong with a body
}

// Error leaves out lines and columns, because the user has not seen a body that a command made. For a body
// from a file, use [Error.Lines].
func (e *Error) Error() string {
	if len(e.Errors) == 0 {
		return e.Detail
	}
	var lines []string
	for _, p := range e.Errors {
		lines = append(lines, admin.FieldLine(p.Field, p.Detail))
	}
	return strings.Join(lines, "\n")
}

// Lines returns the errors in the request's body. Each begins with where, such as a file name, and its line and column.
func (e *Error) Lines(where string) (all []string) {
	for _, p := range e.Errors {
		all = append(all, fmt.Sprintf("%s%d:%d: %s", where, p.Line, p.Column, admin.FieldLine(p.Field, p.Detail)))
	}
	return all
}

// unknownPathDetails are the details with which the HTTP port and the admin port refuse a path that has no endpoint.
var unknownPathDetails = []string{"there is nothing at this path", "no such path"}

func (c *Client) refusal(resp *http.Response, body []byte) error {
	problem := &Error{}
	switch {
	case resp.TLS == nil && demandsTLS(body):
		return fmt.Errorf("%s uses TLS; pass its CA with --ca, or give its address with https://", resp.Request.URL.Host)
	case json.Unmarshal(body, problem) != nil || problem.Detail == "":
		return fmt.Errorf("%s responded with %s; is it a ringlimit node?", c.Base, resp.Status)
	case resp.StatusCode == http.StatusUnauthorized:
		return fmt.Errorf("%s needs a valid token; pass the token file with %s", c.Base, c.TokenFlag)
	case problem.Field == "readable", strings.Contains(problem.Detail, ": unknown parameter;"): // commands send only valid ones
		return c.tooOld()
	case resp.StatusCode == http.StatusNotFound && slices.Contains(unknownPathDetails, problem.Detail):
		return fmt.Errorf("%s does not support this command; check the port, or upgrade the nodes", c.Base)
	}
	problem.Status = resp.StatusCode
	return problem
}

// streamOf returns the body of a successful response, which the caller must close, or else the node's refusal.
func (c *Client) streamOf(resp *http.Response, path string) (io.ReadCloser, error) {
	if resp.StatusCode == http.StatusOK {
		return resp.Body, nil
	}
	defer resp.Body.Close()
	problem, err := textfile.ReadAll(resp.Body, c.Base+path, maxResponseBytes)
	if err != nil {
		return nil, err
	}
	return nil, c.refusal(resp, problem)
}

// Decode reads the response of a node. It ignores fields that newer nodes add.
func (c *Client) Decode(body []byte, v any) error {
	if err := json.Unmarshal(body, v); err != nil {
		return fmt.Errorf("%s sent an invalid response: %w", c.Base, err)
	}
	return nil
}

// HasStatus reports whether a node has refused a request with this status.
func HasStatus(err error, status int) bool {
	refused, ok := errors.AsType[*Error](err)
	return ok && refused.Status == status
}
