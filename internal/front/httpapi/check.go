package httpapi

import (
	"bytes"
	"errors"
	"fmt"
	"net/http"
	"strings"
	"time"

	"github.com/ringlimit/ringlimit/front"
	"github.com/ringlimit/ringlimit/internal/files/textfile"
	"github.com/ringlimit/ringlimit/internal/front/backend"
	"github.com/ringlimit/ringlimit/internal/front/respond"
	"github.com/ringlimit/ringlimit/internal/requests"
	"github.com/ringlimit/ringlimit/internal/transport/contenttype"
	"github.com/ringlimit/ringlimit/limit"
)

const (
	requestFields    = fieldKey | fieldClient | fieldSecret | fieldReadable | fieldClaimed | fieldRoute | fieldCost | fieldTier | fieldIP | fieldAttributes | fieldLimit | fieldPreflight | fieldUnverifiedIP
	refundFields     = requestFields | fieldOnly
	plainCheckFields = requestFields | fieldPeek | fieldExplain
	checkFields      = plainCheckFields | fieldResponse | fieldEstimate | fieldTTL
)

func (s *server) check(buf *buffers, w http.ResponseWriter, r *http.Request) error {
	req, err := s.readCheck(buf, w, r, checkFields)
	if err != nil {
		return err
	}
	if req.response {
		return s.answerMiddleware(r.Context(), buf, &req)
	}
	v, explanation, err := backend.Check(r.Context(), s.Checker, &req.Request, req.explain)
	if err != nil {
		return err
	}
	buf.response = appendVerdict(buf.response[:0], &v, explanation, s.gate.Now())
	return nil
}

func (s *server) readCheck(buf *buffers, w http.ResponseWriter, r *http.Request, fields fieldSet) (checkRequest, error) {
	if err := buf.readBody(w, r, maxCheckBytes); err != nil {
		return checkRequest{}, err
	}
	req, err := buf.decoder.check("body", fields)
	if err == nil {
		err = buf.decoder.end()
	}
	if err == nil && req.explain {
		err = s.mayExplain(r)
	}
	requests.MaskIP(&req.Request, s.gate.Identity.Network(req.IP))
	return req, err
}

func appendVerdict(b []byte, v *limit.Verdict, explanation []byte, now time.Time) []byte {
	b = respond.AppendVerdict(b, v, now)
	b = appendNodeNumber(b, `,"owner":`, v.Owner)
	if explanation == nil {
		return b
	}
	b = append(b[:len(b)-1], `,"explain":`...)
	b = append(b, explanation...)
	return append(b, '}')
}

// Sizes of the largest bodies. The larger one has room for a thousand checks of 4 KB.
const (
	maxCheckBytes  = 64 << 10
	maxChecksBytes = 4 << 20
)

// buffers holds the buffers of one request. They are reused.
type buffers struct {
	body     bytes.Buffer
	decoder  decoder
	item     decoder // reads one check of a batch
	batch    backend.Batch
	response []byte

	middlewareChecks middlewareChecks // of the batch
	overloaded       bool             // some check of the batch was shed
	recorder         responseRecorder
}

func (s *server) newBuffers() *buffers {
	buf := &buffers{decoder: newDecoder(), item: newDecoder()}
	buf.batch.Encode = func(b []byte, i int, v *limit.Verdict, explanation []byte, err error) []byte {
		return s.appendResult(b, buf, i, v, explanation, err)
	}
	buf.batch.Retry = buf.middlewareChecks.retry
	return buf
}

// putBuffers drops large buffers, so that one batch does not occupy memory for ever.
func (s *server) putBuffers(buf *buffers) {
	_, results := buf.batch.Size()
	if buf.body.Cap() > 2*maxCheckBytes || cap(buf.response) > 2*maxCheckBytes || results > 2*maxCheckBytes {
		return
	}
	buf.decoder.release()
	buf.item.release()
	buf.batch.Reset()
	s.pool.Put(buf)
}

// readBody reads the JSON body and prepares the decoder.
func (buf *buffers) readBody(w http.ResponseWriter, r *http.Request, bound int64) error {
	if err := checkContentType(r.Header["Content-Type"]); err != nil {
		return err
	}
	if r.ContentLength > bound {
		w.Header().Set("Connection", "close") // otherwise the server would wait for the body before it responds
		return tooLarge(bound)
	}
	buf.body.Reset()
	_, err := buf.body.ReadFrom(http.MaxBytesReader(w, r.Body, bound))
	if _, over := errors.AsType[*http.MaxBytesError](err); over {
		return tooLarge(bound)
	}
	if err != nil {
		return &limit.InputError{Field: "body", Problem: "ended before it was complete"}
	}
	body, err := textfile.Decode(buf.body.Bytes())
	if err != nil {
		return &limit.InputError{Field: "body", Problem: err.Error()}
	}
	buf.decoder.reset(body, string(body))
	return nil
}

func tooLarge(bound int64) error {
	return front.NewProblem(http.StatusRequestEntityTooLarge, "body",
		fmt.Sprintf("body: is too large; at most %d bytes are allowed", bound))
}

// checkContentType accepts application/json and application/…+json in UTF-8, which JSON always
// is (RFC 8259, section 8.1). It refuses two Content-Types, because another server might use
// the other one.
func checkContentType(lines []string) error {
	var media, otherCharset, problem string
	if len(lines) > 0 {
		media, otherCharset = contenttype.Parse(lines[0])
	}
	switch {
	case len(lines) > 1:
		problem = "appears more than once; send it once, as application/json"
	case media != contenttype.JSON && !(strings.HasPrefix(media, "application/") && strings.HasSuffix(media, "+json")):
		problem = "must be application/json"
	case otherCharset != "":
		problem = fmt.Sprintf("has the charset %.40q; it must be application/json with the charset utf-8", otherCharset)
	default:
		return nil
	}
	return &limit.InputError{Field: "Content-Type", Problem: problem}
}
