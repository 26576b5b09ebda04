package wait

import (
	"context"
	"time"

	"github.com/ringlimit/ringlimit/limit"
)

// maxSpare is the most time that LimitDelay keeps free before a deadline.
const maxSpare = time.Second

// LimitDelay lowers req.MaxDelay, so that the request takes no turn that comes too late for the deadline of ctx.
//
// A tenth of the remaining time is kept free. Under overload, every caller gets nearly the latest turn that it
// accepts. Without spare time, the time that the check itself takes would make all of them miss their deadlines.
func LimitDelay(ctx context.Context, req *limit.Request) {
	deadline, ok := ctx.Deadline()
	if !ok {
		return
	}
	left := time.Until(deadline)
	longest := max(left-min(left/10, maxSpare), 1) // zero would accept any delay
	if req.MaxDelay == 0 || longest < req.MaxDelay {
		req.MaxDelay = longest
	}
}
