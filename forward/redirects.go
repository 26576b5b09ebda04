package forward

import (
	"sync/atomic"

	"github.com/ringlimit/ringlimit/forward/fallback"
	"github.com/ringlimit/ringlimit/membership"
)

// redirects has the latest hint that a call has followed, by partition. That is how a node can tell that a paced
// handoff is still going on.
type redirects []redirect

type redirect struct {
	at atomic.Int64 // 0 if there was none
	to atomic.Int64 // an index into the ring's nodes, or none
}

func (t *routes) noteRedirect(partition int, to membership.NodeID, now int64) {
	if partition < len(t.redirects) {
		t.redirects[partition].to.Store(int64(t.ring.Index(to)))
		t.redirects[partition].at.Store(now)
	}
}

// inheritRedirects copies the redirects of the previous ring. If the ring has changed because the old holder
// failed, they are the only sign of where its replicas are.
func (t *routes) inheritRedirects(previous *routes) {
	for partition := range min(len(t.redirects), len(previous.redirects)) {
		old := &previous.redirects[partition]
		at := old.at.Load()
		if at == 0 {
			continue
		}
		t.noteRedirect(partition, previous.ring.Node(int(old.to.Load())), at)
	}
}

// recent reports whether calls for a partition have been redirected lately.
func (rs redirects) recent(partition int, now int64) bool {
	if partition >= len(rs) {
		return false
	}
	at := rs[partition].at.Load()
	return at != 0 && now-at < int64(fallback.TakeoverTime)
}

// RedirectedTo returns the node to which calls for a partition have been redirected lately, if it is in the ring.
// That node may still hold the partition.
func (r *Router) RedirectedTo(partition int) (id membership.NodeID, ok bool) {
	t := r.routes.Load()
	if !t.redirects.recent(partition, r.cfg.Now()) {
		return "", false
	}
	id = t.ring.Node(int(t.redirects[partition].to.Load()))
	return id, id != ""
}
