package disk

import (
	"errors"
	"log/slog"
	"sync"
	"syscall"
	"time"
)

const (
	cannotWrite = "cannot write counters to disk; they stay in memory, and the write will be retried"
	// tellAgain is how long nothing is logged of a disk that fails and recovers time and again.
	tellAgain = 10 * time.Minute
)

var errSlow = errors.New("the disk is very slow")

// health is whether the disk does what it should. It logs once why it does not, and once that it
// does again.
type health struct {
	observer Observer
	log      *slog.Logger

	mu      sync.Mutex
	failing bool
	logged  bool   // the failure at hand was
	reason  string // that was logged last
	at      time.Time
}

// Failing reports whether a write has failed or was too slow, and no checkpoint has succeeded since.
func (d *Disk) Failing() bool {
	d.health.mu.Lock()
	defer d.health.mu.Unlock()
	return d.health.failing
}

func (h *health) fail(err error, what string) {
	h.mu.Lock()
	defer h.mu.Unlock()
	if !h.failing {
		h.failing, h.logged = true, false
		h.observer.DiskFailing(true)
	}
	if why := reason(err); why != h.reason || time.Since(h.at) >= tellAgain {
		h.logged, h.reason, h.at = true, why, time.Now()
		h.log.Warn(what, "error", err)
	}
}

// reason is what an error comes to, without the names of files, of which each try has another.
func reason(err error) string {
	var number syscall.Errno
	if errors.As(err, &number) {
		return number.Error()
	}
	return err.Error()
}

func (h *health) recovered() {
	h.mu.Lock()
	defer h.mu.Unlock()
	if !h.failing {
		return
	}
	h.failing = false
	h.observer.DiskFailing(false)
	if h.logged {
		h.log.Info("writing counters to disk works again")
	}
}
