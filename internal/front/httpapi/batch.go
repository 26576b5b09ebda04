package httpapi

import (
	"fmt"
	"net/http"

	"github.com/ringlimit/ringlimit/front"
	"github.com/ringlimit/ringlimit/internal/front/limitheaders"
	"github.com/ringlimit/ringlimit/internal/requests"
	"github.com/ringlimit/ringlimit/limit"
)

const maxChecks = 1000

func (s *server) checks(buf *buffers, w http.ResponseWriter, r *http.Request) error {
	defer buf.middlewareChecks.release()
	buf.overloaded = false
	err := buf.readList(w, r, "checks", func() { s.readBatchItem(buf) })
	if err == nil && buf.batch.Explains() {
		err = s.mayExplain(r)
	}
	if err != nil {
		return err
	}
	buf.batch.Decide(buf.middlewareChecks.context(r.Context()), s.Checker)
	if err := r.Context().Err(); err != nil {
		return err
	}
	if buf.overloaded {
		w.Header().Set(limitheaders.OverloadedHeader, "1")
	}
	buf.response = s.appendResults(buf.response[:0], buf)
	return nil
}

// readList reads a body such as {"checks":[…]}, and calls readItem with each entry in buf.item. A body that is not
// valid JSON is refused as a whole; an invalid entry only gets an error as its result.
func (buf *buffers) readList(w http.ResponseWriter, r *http.Request, field string, readItem func()) error {
	if err := buf.readBody(w, r, maxChecksBytes); err != nil {
		return err
	}
	seen := false
	err := buf.decoder.object("body", func(name []byte) error {
		switch {
		case string(name) != field:
			return &limit.InputError{Field: fmt.Sprintf("%.60s", name), Problem: "unknown field; expected " + field}
		case seen:
			return errDuplicate(field)
		}
		seen = true
		return buf.readItems(field, readItem)
	})
	if err == nil && !seen {
		err = errMissingList(field)
	}
	if err == nil {
		err = buf.decoder.end()
	}
	return err
}

func (buf *buffers) readItems(field string, readItem func()) error {
	return buf.decoder.list(field, func(i int) error {
		raw, err := buf.decoder.json.ReadValue()
		if err != nil {
			return errSyntax(err)
		}
		if i == maxChecks {
			return errLongBatch(field)
		}
		buf.item.reset(raw, buf.decoder.textOf(raw))
		readItem()
		return nil
	})
}

func errMissingList(field string) error {
	return &limit.InputError{Field: field, Problem: "is missing; it must be a list of " + field}
}

func errLongBatch(field string) error {
	return &limit.InputError{Field: field, Problem: fmt.Sprintf("has more than %d entries; split the batch", maxChecks)}
}

// readBatchItem reads the check in buf.item.
func (s *server) readBatchItem(buf *buffers) {
	req, err := buf.item.check("check", checkFields)
	requests.MaskIP(&req.Request, s.gate.Identity.Network(req.IP))
	if err == nil && req.response {
		c := newMiddlewareCheck(&req)
		buf.middlewareChecks.add(buf.batch.Len(), c)
		req = c.checkRequest
	}
	buf.batch.Add(req.Request, req.explain, err)
}

// appendResult appends the result of the check with index i.
func (s *server) appendResult(b []byte, buf *buffers, i int, v *limit.Verdict, explanation []byte, err error) []byte {
	if c := buf.middlewareChecks.at(i); c != nil {
		b, err = s.appendMiddlewareDecision(b, &buf.recorder, c, v, explanation, err)
	} else if err == nil {
		b = appendVerdict(b, v, explanation, s.gate.Now())
	}
	if err == nil {
		return b
	}
	return s.appendFailure(b, buf, err)
}

// appendFailure appends the result of an entry that has failed.
func (s *server) appendFailure(b []byte, buf *buffers, err error) []byte {
	if front.IsOverloaded(err) {
		buf.overloaded = true
	}
	b = append(b, `{"error":`...)
	b = append(b, s.gate.Problem(err).JSON()...)
	return append(b, '}')
}

// appendResults appends the response to a batch that has succeeded, and keeps the holds of its checks.
func (s *server) appendResults(b []byte, buf *buffers) []byte {
	b = append(b, `{"verdicts":[`...)
	for i, result := range buf.batch.Results() {
		if i > 0 {
			b = append(b, ',')
		}
		b = append(b, result...)
		if c := buf.middlewareChecks.at(i); c != nil {
			b = s.keepHold(b, c)
		}
	}
	b = append(b, "]}"...)
	return appendNodeNumber(b, `,"node":`, s.Number)
}
