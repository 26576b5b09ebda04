// Package logonce keeps a log readable where others cause the same line again and again: nodes that
// do not fit together try every second, and strangers whenever they like.
package logonce

import (
	"maps"
	"sync"
	"time"
)

// A line is logged again after an hour, for those who read only the latest. Most bounds the lines that
// strangers can cause in that time.
const (
	Again = time.Hour
	Most  = 256
)

// Lines remembers what was logged. Its zero value is ready for use.
type Lines struct {
	mu     sync.Mutex
	logged map[string]time.Time
}

// IsNew reports whether a line is to be logged now, and takes it for logged then.
func (l *Lines) IsNew(line string, now time.Time) bool {
	l.mu.Lock()
	defer l.mu.Unlock()
	maps.DeleteFunc(l.logged, func(_ string, at time.Time) bool { return now.Sub(at) >= Again })
	if _, logged := l.logged[line]; logged || len(l.logged) >= Most {
		return false
	}
	if l.logged == nil {
		l.logged = map[string]time.Time{}
	}
	l.logged[line] = now
	return true
}
