package limiter

import (
	"io"

	"github.com/ringlimit/ringlimit/limit"
)

// A holdingBody is the body of a response. Closing it settles the hold of the request.
type holdingBody struct {
	io.ReadCloser
	hold *limit.Hold
	cost *callCost
}

// newHoldingBody keeps a body writable, which it is after a switch of protocols.
func newHoldingBody(body io.ReadCloser, hold *limit.Hold, cost *callCost) io.ReadCloser {
	holding := &holdingBody{ReadCloser: body, hold: hold, cost: cost}
	if w, ok := body.(io.Writer); ok {
		return struct {
			*holdingBody
			io.Writer
		}{holding, w}
	}
	return holding
}

func (b *holdingBody) Close() error {
	defer b.hold.Settle(b.cost.units.Load())
	return b.ReadCloser.Close()
}
