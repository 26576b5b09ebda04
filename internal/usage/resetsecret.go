package usage

import (
	"cmp"
	"net/http"
	"slices"

	"github.com/ringlimit/ringlimit/front"
	"github.com/ringlimit/ringlimit/internal/rules"
)

var errPlainCounterUnanswered = front.NewProblem(http.StatusServiceUnavailable, "",
	"the owner of a counter did not answer, so the reset may be incomplete; it is safe to retry")

// withoutPlainKey drops the counters that have the key in their names, unless the client has usage under that name.
// The owner of a counter stores each reset under the counter's name, so resetting an unused counter would write an
// API key to disk that the nodes otherwise know only by its hash.
func (t resetTargets) withoutPlainKey(set *rules.Set, key string) resetTargets {
	if set.Names() != rules.HashedNames || set.Keys().Stored(key) == key {
		return t
	}
	isPlain := func(r row) bool { return r.winner.Counter.Values().Client == key }
	if slices.ContainsFunc(t.active, func(r row) bool { return isPlain(r) && !r.unanswered && r.isUsed() }) {
		return t
	}
	// A client that is counted by its hash sends its key as a secret, so it has no usage under the key itself.
	isCountedByHash := slices.ContainsFunc(t.active, func(r row) bool {
		return r.winner.Counter.Values().Client == set.Keys().Stored(key) && !r.unanswered && r.isUsed()
	})
	if !isCountedByHash && slices.ContainsFunc(t.active, func(r row) bool { return isPlain(r) && r.unanswered }) {
		t.missed = cmp.Or(t.missed, error(errPlainCounterUnanswered))
	}
	t.active = slices.DeleteFunc(t.active, isPlain)
	t.idle = slices.DeleteFunc(t.idle, isPlain)
	return t
}
