package main

import (
	"bytes"
	"encoding/json"
	"io"
	"net/http"

	"github.com/ringlimit/ringlimit/front/httpfront"
)

// meterUsage has the events of an answer read while they pass on to the customer.
func meterUsage(answer *http.Response) error {
	if answer.StatusCode == http.StatusOK {
		answer.Body = struct {
			io.Reader
			io.Closer
		}{io.TeeReader(answer.Body, &meter{call: answer.Request}), answer.Body}
	}
	return nil
}

// meter tells the middleware what a stream of server-sent events has cost so far.
type meter struct {
	call   *http.Request
	rest   []byte // the beginning of a line
	events int64
}

func (m *meter) Write(p []byte) (int, error) {
	m.rest = append(m.rest, p...)
	for {
		line, rest, whole := bytes.Cut(m.rest, []byte("\n"))
		if !whole {
			return len(p), nil
		}
		m.rest = rest
		m.read(line)
	}
}

func (m *meter) read(line []byte) {
	var event struct {
		Usage *struct {
			Total int64 `json:"total_tokens"`
		}
	}
	if data, ok := bytes.CutPrefix(line, []byte("data:")); !ok || json.Unmarshal(data, &event) != nil {
		return
	}
	if m.events++; event.Usage != nil {
		httpfront.Spent(m.call, event.Usage.Total)
	} else {
		httpfront.Spent(m.call, max(estimate, m.call.ContentLength/4+m.events)) // in case the customer hangs up before the usage
	}
}
