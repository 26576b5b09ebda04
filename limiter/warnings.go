package limiter

import (
	"slices"
	"sync"

	"github.com/ringlimit/ringlimit/limit"
)

// maxWarnings bounds the warnings of a program that computes the names of its limits.
const maxWarnings = 100

// A warner logs each mistake once for each limit. An option that cannot apply is no error, because programs pass one list
// of options to several limits.
type warner struct {
	mu     sync.Mutex
	logged map[warning]bool
}

type warning struct{ limit, about, where string }

// isNew records a warning, and reports whether it should be logged.
func (ws *warner) isNew(w warning) bool {
	ws.mu.Lock()
	defer ws.mu.Unlock()
	if ws.logged[w] || len(ws.logged) >= maxWarnings {
		return false
	}
	if ws.logged == nil {
		ws.logged = map[warning]bool{}
	}
	ws.logged[w] = true
	return true
}

// ofOptions logs which of the unusable options a limit has been given. It skips defaults, which are meant for other limits too.
func (ws *warner) ofOptions(o *options, limitName, where string, unusable ...string) {
	for _, option := range o.given {
		if slices.Contains(unusable, option) && ws.isNew(warning{limitName, option, where}) {
			o.log().Warn("an option of a limit has no effect "+where+"; remove it", "limit", limitName, "option", option)
		}
	}
}

// ofOptionsWithAtOnce warns of the options that a concurrency limit cannot apply. Each request takes one slot while it runs.
func (ws *warner) ofOptionsWithAtOnce(o *options, limitName string) {
	unusable := []string{"Cost", "RefundIf", "Estimate", "Burst", "Durability", "Timezone"}
	if o.limit.Algorithm != limit.Concurrency {
		unusable = append(unusable, "Algorithm")
	}
	ws.ofOptions(o, limitName, "with AtOnce", unusable...)
}

// ofRequestOption warns that a call without an HTTP request counts differently from the policy's handler.
func (ws *warner) ofRequestOption(o *options, limitName, option, method string) {
	if o.has(option) && ws.isNew(warning{limitName, option, method}) {
		o.log().Warn("an option of a limit needs an HTTP request, so a direct call ignores it; use Policy."+method+" in that call",
			"limit", limitName, "option", option)
	}
}

// ofFailedShadow reports an error that a dry run keeps from its caller.
func (ws *warner) ofFailedShadow(o *options, limitName string, err error) {
	if ws.isNew(warning{limit: limitName, about: "Shadow"}) {
		o.log().Warn("a limit in shadow mode could not count a request", "limit", limitName, "error", err)
	}
}

// ofFailedPause reports an error that a transport cannot return, because it has a response.
func (ws *warner) ofFailedPause(o *options, limitName string, err error) {
	if ws.isNew(warning{limit: limitName, about: "Pause"}) {
		o.log().Warn("a provider has sent Retry-After, but its limit could not be paused", "limit", limitName, "error", err)
	}
}
