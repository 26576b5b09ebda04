package listing

import (
	"fmt"
	"slices"
	"strings"
	"time"

	"github.com/ringlimit/ringlimit/internal/status"
	"github.com/ringlimit/ringlimit/membership"
)

// lossLifetime is how long a loss counts if its nodes never bring the counters back. It is long enough for a nightly
// backup to fail twice before it replaces the last backup that has those counters.
const lossLifetime = 48 * time.Hour

// A Census is the answers of all owners at one time. It tells whether counters may be missing.
type Census struct {
	At       time.Time
	Expect   int       // how many owners the cluster should have, or 0
	Restored time.Time // when the cluster last restored a backup
	Answers  []Answer
}

// An Answer is the report of one member that can own counters.
type Answer struct {
	Member membership.Member
	Report Report
}

// Check returns a *[status.IncompleteError] if counters may be missing.
func (c *Census) Check() error {
	for _, a := range c.Answers {
		for _, loss := range a.Report.Losses {
			if !c.isOver(loss) {
				return &status.IncompleteError{Reason: c.describe(loss)}
			}
		}
	}
	// An owner that has seen the cluster at its full size would know of a loss since then.
	sawAll := func(a Answer) bool { return !c.lacksSeveral(a.Report.MostOwners) }
	if c.lacksSeveral(c.owners()) && !slices.ContainsFunc(c.Answers, sawAll) {
		return TooFewNodes(c.owners(), c.Expect)
	}
	return nil
}

// TooFewNodes returns the error for a cluster that has fewer owners than it expects.
func TooFewNodes(owners, expect int) error {
	const reason = "only %d of %d expected nodes can be reached; if you have removed the others, lower the expect setting"
	return &status.IncompleteError{Reason: fmt.Sprintf(reason, owners, expect)}
}

// lacksSeveral reports whether a cluster with so many owners lacks more than the one that replicas make up for.
func (c *Census) lacksSeveral(owners int) bool { return c.Expect-owners > 1 }

func (c *Census) owners() (count int) {
	for _, a := range c.Answers {
		if a.Member.Owns() {
			count++
		}
	}
	return count
}

// isOver reports whether the cluster has the counters of a loss again, or has stopped expecting them.
func (c *Census) isOver(loss Loss) bool {
	if c.Restored.After(loss.At) {
		return true
	}
	if c.At.Sub(loss.At) > lossLifetime && !c.lacksSeveral(c.owners()) {
		return true
	}
	// Each counter was on two nodes, so one of several may stay away.
	away := len(c.away(loss))
	return away == 0 || away == 1 && len(loss.Nodes) > 1
}

// away returns the nodes of a loss that have not brought their counters back.
func (c *Census) away(loss Loss) (names []string) {
	for _, lost := range loss.Nodes {
		isBack := slices.ContainsFunc(c.Answers, func(a Answer) bool {
			hasCounters := a.Member.Boot == lost.Boot || a.Report.HasOldDisk
			return a.Member.Name() == lost.Name && hasCounters && a.Report.InPlace
		})
		if !isBack {
			names = append(names, string(lost.Name))
		}
	}
	return names
}

func (c *Census) describe(loss Loss) string {
	const mostNames = 5
	names := c.away(loss)
	if len(names) > mostNames {
		names = append(names[:mostNames], "…")
	}
	return fmt.Sprintf("at %s, the cluster went on without counters that only these nodes had: %s; "+
		"start those nodes with their data directories, or restore a backup with --keep-rules",
		loss.At.UTC().Format(time.RFC3339), strings.Join(names, ", "))
}
