package admin

import (
	"context"
	"io"
	"net/http"
	"time"
)

// transferIdleTime is how long the transfer of a large body may stall. It replaces the server's limits on a whole request.
const transferIdleTime = time.Minute

// download is a response body that may take any time, as long as it does not stall.
type download struct {
	ctx   context.Context // the request's
	w     http.ResponseWriter
	begun bool
}

func (d *download) Write(b []byte) (int, error) {
	d.begun = true
	_ = http.NewResponseController(d.w).SetWriteDeadline(time.Now().Add(transferIdleTime))
	if err := context.Cause(d.ctx); err != nil { // checked second, because a revocation sets the deadline too
		return 0, err
	}
	return d.w.Write(b)
}

// upload is a request body that may take any time, as long as it does not stall.
type upload struct {
	ctx     context.Context // the request's
	body    io.Reader
	control *http.ResponseController
}

func (u upload) Read(b []byte) (int, error) {
	_ = u.control.SetReadDeadline(time.Now().Add(transferIdleTime))
	if err := context.Cause(u.ctx); err != nil { // checked second, because a revocation sets the deadline too
		return 0, err
	}
	n, err := u.body.Read(b)
	if err == io.EOF { // a deadline that passed later would cancel the request
		_ = u.control.SetReadDeadline(time.Time{})
	}
	return n, err
}
