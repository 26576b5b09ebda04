package live

import (
	"cmp"
	"fmt"
	"strings"
	"sync"
)

// refusals records why a node's configured rules are not active although they could be read. It has its own lock, so
// that the status and the metrics need not wait while a large file is applied.
type refusals struct {
	mu      sync.Mutex
	dropped error // about rules that the follower will not try again
	pending error // about the follower's own rules, which it may still apply
}

func (r *refusals) setDropped(err error) {
	r.mu.Lock()
	defer r.mu.Unlock()
	r.dropped = err
}

func (r *refusals) setPending(err error) {
	r.mu.Lock()
	defer r.mu.Unlock()
	r.pending = err
}

// broken reports whether the state is FileBroken. Rules that wait for other nodes, for example to be upgraded, may
// still be applied as they are.
func (r *refusals) broken(waitsForOthers bool) bool {
	r.mu.Lock()
	defer r.mu.Unlock()
	return r.dropped != nil || r.pending != nil && !waitsForOthers
}

// reason returns the first line of the error. Later lines may quote the file, which can contain secret keys.
func (r *refusals) reason() string {
	r.mu.Lock()
	defer r.mu.Unlock()
	err := cmp.Or(r.dropped, r.pending)
	if err == nil {
		return ""
	}
	line, _, _ := strings.Cut(err.Error(), "\n")
	return fmt.Sprintf("%.400s", line)
}

// Refuse records that new configured rules were refused before they reached [Rules.Configure]. The state is FileBroken
// until Configure accepts other rules.
func (r *Rules) Refuse(err error) { r.follower.refusals.setDropped(err) }

// FileError says why the configured rules were refused. It returns "" if they were not, or if they could not be read.
func (r *Rules) FileError() string {
	return r.store.hiding.LoggedText(r.follower.refusals.reason())
}
