package fiberlimit

import (
	"net/http"
	"runtime"

	"github.com/valyala/fasthttp"

	"github.com/ringlimit/ringlimit/front/httpfront"
)

// end ends the exchange of a handler that has returned err. If the response is not complete yet, the
// exchange ends after the server has sent it.
func end(request *fasthttp.RequestCtx, x *httpfront.Exchange, err error) {
	status := httpfront.StatusUnknown
	if err == nil {
		status = chosenStatus(&request.Response)
	}
	awaitsStatus := status == httpfront.StatusUnknown && x.NeedsStatus() // the error handler or an outer middleware may answer
	stillRunning := x.Holds() && (request.Response.IsBodyStream() || request.Hijacked())
	// Without a fasthttp server, as behind Fiber's adaptor for net/http, nothing tells us when the response ends.
	served := request.ConnRequestNum() > 0
	if !served || !awaitsStatus && !stillRunning {
		x.End(status)
		return
	}
	later := &lateEnd{exchange: x, response: &request.Response, status: status, failed: err != nil || request.Hijacked()}
	request.SetUserValue(later, later)
	// The server drops a request that times out, and does not close its values.
	later.cleanup = runtime.AddCleanup(later, func(x *httpfront.Exchange) { x.End(httpfront.StatusUnknown) }, x)
}

// chosenStatus returns the status of a response, unless it looks as if nobody has answered yet.
func chosenStatus(response *fasthttp.Response) int {
	if response.StatusCode() == http.StatusOK && !response.IsBodyStream() && len(response.Body()) == 0 {
		return httpfront.StatusUnknown
	}
	return response.StatusCode()
}

// lateEnd ends an exchange when it is closed. The server closes the user values of a request after it has
// sent the response, and before it resets that response.
type lateEnd struct {
	exchange *httpfront.Exchange
	response *fasthttp.Response
	status   int  // when the handler returned
	failed   bool // an empty response with status 200 does not mean success
	cleanup  runtime.Cleanup
}

func (e *lateEnd) Close() error {
	e.cleanup.Stop()
	status := e.status
	switch {
	case status != httpfront.StatusUnknown:
	case e.failed:
		status = chosenStatus(e.response)
	default:
		status = e.response.StatusCode()
	}
	e.exchange.End(status)
	return nil
}
