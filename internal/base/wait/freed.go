package wait

import (
	"sync"

	"github.com/ringlimit/ringlimit/limit"
)

// watch returns a hold whose settle also wakes the line of req. The hold may be nil.
func (ls *Lines) watch(req *limit.Request, hold *limit.Hold) *limit.Hold {
	if ls == nil || hold == nil {
		return hold
	}
	watched := limit.NewHold(&watchedHold{hold: hold, lines: ls, key: lineKeyOf(req)})
	return &watched
}

type watchedHold struct {
	hold  *limit.Hold
	lines *Lines
	key   lineKey
	once  sync.Once
}

func (h *watchedHold) Settle(cost int64) {
	h.once.Do(func() {
		h.hold.Settle(cost)
		h.lines.free(h.key)
	})
}

// free wakes the first caller of a line, because this process has settled a hold on the line's counter.
func (ls *Lines) free(key lineKey) {
	ls.mu.Lock()
	defer ls.mu.Unlock()
	if l := ls.lines[key]; l != nil {
		select {
		case l.freed <- struct{}{}:
		default:
		}
	}
}
