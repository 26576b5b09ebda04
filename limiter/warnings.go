package limiter

import (
	"slices"
	"sync"

	"github.com/ringlimit/ringlimit/limit"
)

// maxIgnored bounds the warnings of a program that makes up the names of its limits.
const maxIgnored = 100

// ignoredOptions warns, once for each limit, of the options that a method cannot apply. They are not errors, because
// programs pass one list of options to several methods.
type ignoredOptions struct {
	mu     sync.Mutex
	warned map[ignoredOption]bool
}

type ignoredOption struct{ limit, option, where string }

// warn logs which of the unusable options the limit has been given. It skips defaults, which are meant for other limits too.
func (ig *ignoredOptions) warn(o *options, limitName, where string, unusable ...string) {
	for _, option := range o.given {
		if slices.Contains(unusable, option) && ig.add(ignoredOption{limitName, option, where}) {
			o.log().Warn("an option of a limit has no effect "+where+"; remove it", "limit", limitName, "option", option)
		}
	}
}

// warnForAtOnce warns of the options that a concurrency limit cannot apply. Each request takes one slot while it runs.
func (ig *ignoredOptions) warnForAtOnce(o *options, limitName string) {
	unusable := []string{"Cost", "RefundIf", "Estimate", "Burst", "Durability"}
	if o.limit.Algorithm != limit.Concurrency {
		unusable = append(unusable, "Algorithm")
	}
	ig.warn(o, limitName, "with AtOnce", unusable...)
}

// add reports whether the option is new, and there was room for it.
func (ig *ignoredOptions) add(option ignoredOption) bool {
	ig.mu.Lock()
	defer ig.mu.Unlock()
	if ig.warned[option] || len(ig.warned) >= maxIgnored {
		return false
	}
	if ig.warned == nil {
		ig.warned = map[ignoredOption]bool{}
	}
	ig.warned[option] = true
	return true
}
