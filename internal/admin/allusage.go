package admin

import (
	"bufio"
	"context"
	"errors"
	"fmt"
	"net/http"
	"net/url"
	"strconv"
	"time"

	"github.com/go-json-experiment/json"
	"github.com/go-json-experiment/json/jsontext"

	"github.com/ringlimit/ringlimit/front"
	"github.com/ringlimit/ringlimit/internal/status"
	"github.com/ringlimit/ringlimit/limit"
)

// AllUsagePath streams everybody's usage, as one [UsageLine] in each line. A POST has an [OfCustomer], because a key
// in a URL would end up in access logs.
const AllUsagePath = "/v1/usage/all"

// OfCustomer selects the totals of one customer.
type OfCustomer struct {
	Key     string `json:"key,omitempty"`
	Account string `json:"account,omitempty"`
}

const (
	progressInterval = 200 * time.Millisecond
	// readerPatience is how long the reader of a stream may stall, for example in a pager.
	readerPatience = 10 * time.Minute
	streamBuffer   = 64 << 10
)

// UsageLine is one line of the response. It has one of its fields. The last line has Done or Error, and Done may come
// with Partial.
type UsageLine struct {
	Counter  *status.Counter `json:"counter,omitzero"`
	Total    *status.Total   `json:"total,omitzero"`
	Progress *float64        `json:"progress,omitzero"` // from 0 to 1
	Done     bool            `json:"done,omitzero"`
	Partial  string          `json:"partial,omitzero"` // why counters may be missing
	Error    string          `json:"error,omitzero"`
}

func (s *server) allUsage(w http.ResponseWriter, r *http.Request) error {
	if !isRead(r) && r.Method != http.MethodPost {
		return wrongMethod("GET, HEAD, POST")
	}
	filter, err := readCounterFilter(r.URL)
	if err == nil && r.Method == http.MethodPost {
		err = readCustomer(w, r, &filter)
	}
	if err != nil {
		return err
	}
	stream := &usageStream{ctx: r.Context(), response: w, allowsPartial: filter.Partial}
	n, err := s.node()
	switch {
	case err != nil:
	case filter.Previous:
		err = n.PreviousUsage(r.Context(), filter, stream.sendTotals)
	default:
		err = n.AllUsage(r.Context(), filter, stream.sendCounters)
	}
	return stream.end(err)
}

// readCustomer adds the customer in the body to the filter.
func readCustomer(w http.ResponseWriter, r *http.Request, filter *status.CounterFilter) error {
	if !filter.Previous {
		return &limit.InputError{Field: "previous", Problem: "must be true in a POST; for a customer's present usage, use POST " + usagePath}
	}
	var asked OfCustomer
	if err := readJSON(w, r, &asked, `{"key":"alice"} or {"account":"acme"}`); err != nil {
		return err
	}
	if asked == (OfCustomer{}) {
		return &limit.InputError{Field: "body", Problem: "has neither a key nor an account; for all customers, use GET"}
	}
	filter.Key, filter.Account = asked.Key, asked.Account
	return nil
}

// readCounterFilter refuses unknown parameters, because a misspelled one would select more than was meant.
func readCounterFilter(u *url.URL) (filter status.CounterFilter, err error) {
	query, err := url.ParseQuery(u.RawQuery)
	if err != nil {
		return filter, &limit.InputError{Field: "query", Problem: "cannot be parsed; write it like ?tier=free&above=0.8"}
	}
	for name, values := range query {
		switch value := values[0]; {
		case len(values) > 1:
			return filter, &limit.InputError{Field: fmt.Sprintf("%.60s", name), Problem: "is given more than once"}
		case name == "tier":
			filter.Tier = value
		case name == "rule":
			filter.Rule = value
		case name == "above":
			if filter.Above, err = strconv.ParseFloat(value, 64); err != nil {
				return filter, &limit.InputError{Field: name, Problem: "must be a number from 0 to 1, such as 0.8"}
			}
		case name == "blocked":
			filter.Blocked, err = parseBool(name, value)
		case name == "partial":
			filter.Partial, err = parseBool(name, value)
		case name == "previous":
			filter.Previous, err = parseBool(name, value)
		default:
			return filter, &limit.InputError{Field: fmt.Sprintf("%.60s", name), Problem: "unknown parameter; expected one of: tier, rule, above, blocked, partial, previous"}
		}
		if err != nil {
			return filter, err
		}
	}
	if filter.Previous && (filter.Above != 0 || filter.Blocked) {
		return filter, &limit.InputError{Field: "previous", Problem: "cannot be combined with above or blocked, because a total has no limit"}
	}
	return filter, nil
}

// usageStream writes the response. It begins with the first page, so that earlier errors get their own status.
type usageStream struct {
	ctx      context.Context // the request's
	response http.ResponseWriter
	buffer   *bufio.Writer // nil until the response has begun
	encoder  *jsontext.Encoder
	flushed  time.Time

	allowsPartial bool
}

func (s *usageStream) begin() {
	s.response.Header().Set("Content-Type", "application/jsonl")
	s.response.Header().Set("Cache-Control", "no-store")
	s.buffer = bufio.NewWriterSize(s.response, streamBuffer)
	s.encoder = jsontext.NewEncoder(s.buffer, jsontext.AllowInvalidUTF8(true))
}

func (s *usageStream) sendCounters(counters []status.Counter, done float64) error {
	return s.send(len(counters), func(line *UsageLine, i int) { line.Counter = &counters[i] }, done)
}

func (s *usageStream) sendTotals(totals []status.Total, done float64) error {
	return s.send(len(totals), func(line *UsageLine, i int) { line.Total = &totals[i] }, done)
}

// send writes so many lines, and now and then the progress.
func (s *usageStream) send(lines int, fill func(line *UsageLine, i int), done float64) error {
	if s.buffer == nil {
		s.begin()
	}
	// Without support for deadlines, the server's own apply.
	_ = http.NewResponseController(s.response).SetWriteDeadline(time.Now().Add(readerPatience))
	if err := context.Cause(s.ctx); err != nil { // checked second, because a revocation sets the deadline too
		return err
	}
	var line UsageLine
	for i := range lines {
		fill(&line, i)
		if err := json.MarshalEncode(s.encoder, &line); err != nil {
			return err
		}
	}
	if time.Since(s.flushed) < progressInterval {
		return nil
	}
	return s.sendNow(&UsageLine{Progress: &done})
}

func (s *usageStream) sendNow(line *UsageLine) error {
	if err := errors.Join(json.MarshalEncode(s.encoder, line), s.buffer.Flush()); err != nil {
		return err
	}
	_ = http.NewResponseController(s.response).Flush() // if the connection is broken, the next write fails too
	s.flushed = time.Now()
	return nil
}

// end finishes the response. After an error it also breaks the connection, so that even a client that ignores
// the last line cannot take the response for complete.
func (s *usageStream) end(err error) error {
	_, isInput := errors.AsType[*limit.InputError](err)
	incomplete, isIncomplete := errors.AsType[*status.IncompleteError](err)
	switch {
	case isIncomplete && s.allowsPartial:
		s.finish(incomplete.Reason)
	case s.buffer == nil && isInput:
		return err
	case s.buffer == nil && err != nil:
		return front.NewProblem(http.StatusServiceUnavailable, "", "cannot list the counters: "+err.Error())
	case err != nil:
		_ = s.sendNow(&UsageLine{Error: err.Error()}) // the client may be gone
		panic(http.ErrAbortHandler)
	default:
		s.finish("")
	}
	return nil
}

// finish ends a listing that has run to its end.
func (s *usageStream) finish(partial string) {
	_ = s.send(0, nil, 1) // begins the response, if no page has
	_ = s.sendNow(&UsageLine{Done: true, Partial: partial})
}
