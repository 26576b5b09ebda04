package admin

import (
	"encoding/json"

	"github.com/ringlimit/ringlimit"
	"github.com/ringlimit/ringlimit/front/adminfront"
)

// ChangeBlocks implements adminfront.BlockChanger. It logs one line, because a list may have very many entries.
func (e *Editor) ChangeBlocks(w adminfront.Write, body []byte) (adminfront.Document, error) {
	n, err := e.get()
	if err != nil {
		return adminfront.Document{}, err
	}
	if !e.lock(w.Abandoned) {
		return adminfront.Document{}, e.problemOf(n, w.Entity, ringlimit.ErrAbandoned)
	}
	defer e.unlock()
	changed, err := n.ChangeBlocks(body, w.Abandoned)
	if err != nil {
		return adminfront.Document{}, e.problemOf(n, w.Entity, err)
	}
	counts := changed.Counts
	e.audit.Info("blocks changed", "by", w.Author.String(), "reason", changed.Reason,
		"added", counts.Added, "updated", counts.Updated, "unchanged", counts.Unchanged, "removed", counts.Removed)
	result, err := json.Marshal(counts)
	return adminfront.Document{Body: result, Confirmation: adminfront.Confirmation(changed.Confirmation)}, err
}
