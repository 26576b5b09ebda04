package spoefront

import (
	"context"
	"errors"
	"fmt"
	"net/http"
	"net/url"
	"strings"

	"github.com/dropmorepackets/haproxy-go/pkg/encoding"

	"github.com/ringlimit/ringlimit/front"
	"github.com/ringlimit/ringlimit/internal/front/access"
	"github.com/ringlimit/ringlimit/internal/front/respond"
	"github.com/ringlimit/ringlimit/limit"
)

// maxHeaders is how many header lines a request may have. HAProxy allows 101, unless tune.http.maxhdr says otherwise.
const maxHeaders = 1024

var (
	errArguments = front.NewProblem(http.StatusInternalServerError, "",
		"HAProxy's spoe-message needs the line: args src=src method=method path=path headers=req.hdrs_bin")
	errMalformed = front.NewProblem(http.StatusInternalServerError, "",
		fmt.Sprintf("the message is not valid SPOP, or has more than %d arguments", maxValues))
	errNoQuery        = errors.New("HAProxy's spoe-message needs the argument query=query")
	errTooManyHeaders = front.NewProblem(http.StatusBadRequest, "", fmt.Sprintf("the request has more than %d headers", maxHeaders))
)

// message is what HAProxy says about a request. Its slices point into the frame, so that nothing is copied or decoded
// for a caller that may not ask.
type message struct {
	src                                       string
	method, path, query, tier, token, headers []byte
	hasSrc, hasPath, hasQuery                 bool // their values may be empty: for a Unix socket, for OPTIONS *, for most URLs
	wantsRetryCode                            bool
	wantsBadRequest                           bool // for a client that is not identified
}

// readMessage finds the arguments of a notify.
func readMessage(f frame) (*message, error) {
	m := new(message)
	err := f.eachValue(func(arg *encoding.KVEntry) {
		switch value := arg.ValueBytes(); string(arg.NameBytes()) {
		case "src":
			m.src, m.hasSrc = addressOf(arg), true
		case "method":
			m.method = value
		case "path":
			m.path, m.hasPath = value, true
		case "query":
			m.query, m.hasQuery = value, true
		case "tier":
			m.tier = value
		case "token":
			m.token = value
		case "headers":
			m.headers = value
		case "unidentified_status":
			m.wantsBadRequest = arg.ValueInt() == http.StatusBadRequest
		case "disconnect":
			m.wantsRetryCode = arg.ValueInt() == codeRetry
		}
	})
	if err != nil {
		return nil, errMalformed
	}
	return m, nil
}

// addressOf returns the address in an argument as text.
func addressOf(arg *encoding.KVEntry) string {
	const longest = 256 // much longer than any address
	if arg.Type() == encoding.DataTypeIPV4 || arg.Type() == encoding.DataTypeIPV6 {
		return arg.ValueAddr().String()
	}
	text := arg.ValueBytes()
	return string(text[:min(len(text), longest)])
}

// readHeaders reads the result of req.hdrs_bin: names and values, each behind its length, up to an empty name.
func readHeaders(b []byte) (http.Header, error) {
	h, all, at := http.Header{}, string(b), 0
	next := func() (text string, ok bool) {
		size, n, err := encoding.Varint(b[at:])
		if err != nil || size > uint64(len(b)-at-n) {
			return "", false
		}
		at += n + int(size)
		return all[at-int(size) : at], true
	}
	for range maxHeaders + 1 {
		name, _ := next()
		value, ok := next()
		switch {
		case !ok:
			return nil, errArguments
		case name == "":
			return h, nil
		}
		h.Add(name, value)
	}
	return nil, errTooManyHeaders
}

// messageKey has the message in the context of its request.
type messageKey struct{}

// request returns the client's request, as far as a limiter looks at it.
func (m *message) request(ctx context.Context) (*http.Request, error) {
	if !m.hasSrc || !m.hasPath || len(m.method) == 0 {
		return nil, errArguments
	}
	headers, err := readHeaders(m.headers)
	if err != nil {
		return nil, err
	}
	r := http.Request{Method: string(m.method), URL: &url.URL{RawQuery: string(m.query)}, Host: headers.Get("Host"), Header: headers, RemoteAddr: m.src}
	return r.WithContext(context.WithValue(ctx, messageKey{}, m)), nil
}

// complete adds the tier, and the path as the client has spelled it, which a URL cannot always hold.
func complete(r *http.Request, q *limit.Request) error {
	m := r.Context().Value(messageKey{}).(*message)
	q.Route, q.Tier = r.Method+" "+string(m.path), string(m.tier)
	return nil
}

// authorize returns nil if the sender of a message may ask.
func (s *Server) authorize(m *message, caller access.Caller) error {
	if s.cfg.Access.Open() {
		return nil
	}
	caller.Token = string(m.token)
	return s.cfg.Access.Allow(caller, access.Check)
}

// decide checks the request in a message, and returns the ack of its notify, of at most frameSize bytes.
func (s *Server) decide(ctx context.Context, f frame, m *message, frameSize int) frame {
	r, err := m.request(ctx)
	if err != nil {
		return s.refuse(f, err, frameSize)
	}
	if s.readsQuery && !m.hasQuery {
		s.logOnce("cannot read identity.attributes from the query string", errNoQuery)
	}
	headers := http.Header{}
	err = s.gate.AdmitHeaders(headers, r)
	if err != nil && m.wantsBadRequest {
		err = respond.BadRequestIfUnidentified(respond.ProblemOf(err), headers)
	}
	return ackOf(f, err, headers, frameSize)
}

// refuse returns the ack of a notify that is not checked.
func (s *Server) refuse(f frame, why error, frameSize int) frame {
	s.logOnce("cannot answer a message from HAProxy", why)
	return ackOf(f, why, nil, frameSize)
}

func ackOf(f frame, refusal error, headers http.Header, frameSize int) frame {
	return frame{kind: ack, stream: f.stream, id: f.id, payload: variables(refusal, headers, frameSize-maxHead)}
}

// variables returns the actions that set HAProxy's variables: status, the body of a refusal, and one for
// each header, such as retry_after. What does not fit is left out: a frame that is too long would
// let a refused request pass.
func variables(refusal error, headers http.Header, room int) []byte {
	const usual = 512
	w := encoding.NewActionWriter(make([]byte, usual), 0) // it grows, and so has no errors
	set := func(name, value string) {
		if w.Off()+len(name)+len(value)+maxHead <= room {
			_ = w.SetString(encoding.VarScopeTransaction, name, value)
		}
	}
	if refusal == nil {
		_ = w.SetInt32(encoding.VarScopeTransaction, "status", http.StatusOK)
	} else {
		p := respond.ForGateway(respond.ProblemOf(refusal))
		_ = w.SetInt32(encoding.VarScopeTransaction, "status", int32(statusOf(p)))
		set("body", string(p.JSON()))
	}
	for name, values := range headers {
		set(strings.ReplaceAll(strings.ToLower(name), "-", "_"), values[0])
	}
	return w.Bytes()
}

// statusOf returns 400, 429 or 503 for a request that is refused, and 0 for one that was not decided:
// then HAProxy's own setting counts.
func statusOf(p *front.Problem) int {
	if p.Status == http.StatusBadRequest || p.Status == http.StatusTooManyRequests || p.Policies != nil || p == errNoMemory {
		return p.Status
	}
	if p.Status == http.StatusUnauthorized || p.Status == http.StatusForbidden {
		return http.StatusServiceUnavailable // a refused token is not an outage, so it must not fail open
	}
	return 0
}
