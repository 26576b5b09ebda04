package usage

import (
	"context"
	"fmt"
	"slices"

	"github.com/ringlimit/ringlimit/internal/base/author"
	"github.com/ringlimit/ringlimit/status"
)

// maxResetLines is how many limits of one reset the history names.
const maxResetLines = 20

// noteReset puts a reset into the history, if it came through the admin API. Programs may reset a client after each
// login, and would push the operators' resets out.
func (v *View) noteReset(ctx context.Context, rows []row) {
	reset := status.Change{By: author.Of(ctx)}
	if reset.By == "" || v.cfg.Cluster == nil {
		return
	}
	for _, r := range clearedRows(rows) {
		if len(reset.Lines) == maxResetLines {
			reset.Lines = append(reset.Lines, "… and more")
			break
		}
		client, subject := v.cfg.Privacy.ListedAs(r.winner.Counter)
		reset.Lines = append(reset.Lines, fmt.Sprintf("reset %s of %q", r.winner.WrittenName(), client))
		if subject.Name != "" && !slices.Contains(reset.Subjects, subject) {
			reset.Subjects = append(reset.Subjects, subject)
		}
	}
	if len(reset.Lines) > 0 {
		v.cfg.Cluster.NoteReset(reset)
	}
}
