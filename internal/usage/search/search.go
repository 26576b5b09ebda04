// Package search is internal machinery that finds the counters of one customer among all counters of a cluster.
//
// A customer's counters are spread over all owners, and there is no index. So every member scans the names of the
// counters that it decides for, and returns those that a [Query] selects. It also says which partitions it has scanned.
// Any other partition, such as one that is moving or whose owner has not answered, is read page by page.
//
// The name of a counter does not always tell who has used it. So each node also remembers whom such counters have
// denied; see [Denials]. The clients of stores' counters are in records among the counters; see [Aliases].
//
// This package carries no promise of compatibility.
package search

import (
	"context"
	"errors"
	"fmt"
	"runtime"
	"sync"
	"time"

	"github.com/ringlimit/ringlimit/internal/usage/listing"
	"github.com/ringlimit/ringlimit/membership"
	"github.com/ringlimit/ringlimit/owner"
)

const (
	// MaxCounters is the most counters that a search returns.
	MaxCounters = 10_000
	// maxNameBytes bounds the names in a result, so that it fits into one message.
	maxNameBytes = 4 << 20
	// maxAnswerAliasBytes bounds the saved aliases in a member's answer. Its other partitions are read page by page.
	maxAnswerAliasBytes = 1 << 20
	// maxAliases is the most aliases that a search returns. Only an export asks for nearly that many.
	maxAliases = 1 << 20
	// askTime is how long a member has to answer, before its partitions are read page by page.
	askTime = 2 * time.Second
	// partitionsPerTurn is how many partitions a scan reads before it lets checks have the CPU.
	partitionsPerTurn = 32
)

// ErrTooMany means that a query selects more counters than a search returns.
var ErrTooMany = errors.New("the customer has too many counters")

// A Result is what a search has found.
type Result struct {
	Counters []owner.Found
	Denials  []Denial
	Aliases  []Alias
	// Truncated reports that further counters were left out.
	Truncated bool

	nameBytes, aliasBytes int
}

func (r *Result) add(counter owner.Found) {
	if len(r.Counters) == MaxCounters || r.nameBytes > maxNameBytes {
		r.Truncated = true
		return
	}
	r.Counters = append(r.Counters, counter)
	r.nameBytes += len(counter.Name)
}

func (r *Result) addAlias(alias Alias) {
	if len(r.Aliases) == maxAliases {
		r.Truncated = true
		return
	}
	r.Aliases = append(r.Aliases, alias)
	r.aliasBytes += alias.size()
}

// addSelected adds a counter, or the alias in a record, if the query selects it.
func (r *Result) addSelected(found owner.Found, q *Query, selectsAlias func(*Alias) bool) {
	alias, isRecord := aliasIn(&found)
	switch {
	case isRecord && found.Used && selectsAlias(&alias):
		r.addAlias(alias)
	case !isRecord && !r.Truncated && q.Selects(found.Name):
		r.add(found)
	}
}

// An Answer is the result of one member.
type Answer struct {
	Result
	Partitions []int // those that the member has scanned
}

// Scan searches the partitions that a table decides for. It stops early if ctx ends, or if the aliases fill a message.
func Scan(ctx context.Context, table *owner.Table, partitions int, now func() int64, q *Query) (answer Answer) {
	texts := q.texts()
	selectsAlias := q.aliasSelector()
	for partition := 0; partition < partitions && ctx.Err() == nil && answer.aliasBytes < maxAnswerAliasBytes; partition++ {
		candidates, err := table.Search(partition, now(), texts)
		if err != nil {
			continue
		}
		answer.Partitions = append(answer.Partitions, partition)
		for _, counter := range candidates {
			answer.addSelected(counter, q, selectsAlias)
		}
		if len(answer.Partitions)%partitionsPerTurn == 0 {
			runtime.Gosched()
		}
	}
	return answer
}

// A Cluster is what a search asks. It must be safe for concurrent use.
type Cluster interface {
	listing.Cluster
	// Members returns all members, including this node.
	Members() []membership.NodeID
	// Search asks a member for its answer.
	Search(ctx context.Context, member membership.NodeID, q *Query) (Answer, error)
}

// Run searches a cluster. If counters may be missing, it returns an error together with the counters that it has found.
// A counter that moves meanwhile may appear twice.
func Run(ctx context.Context, cluster Cluster, q *Query) (Result, error) {
	var result Result
	scanned := make([]bool, cluster.Partitions())
	for _, answer := range askMembers(ctx, cluster, q) {
		for _, counter := range answer.Counters {
			result.add(counter)
		}
		result.Denials = append(result.Denials, answer.Denials...)
		for _, alias := range answer.Aliases {
			result.addAlias(alias)
		}
		result.Truncated = result.Truncated || answer.Truncated
		for _, partition := range answer.Partitions {
			scanned[partition] = true
		}
	}
	texts := q.texts()
	var rest []int
	for partition, done := range scanned {
		if !done && len(texts) > 0 {
			rest = append(rest, partition)
		}
	}
	selectsAlias := q.aliasSelector()
	err := listing.ListHeld(ctx, cluster, rest, func(page *listing.Page) error {
		result.addPage(page, q, texts, selectsAlias)
		return nil
	})
	switch {
	case errors.Is(err, context.DeadlineExceeded):
		return result, fmt.Errorf("a node did not answer in time: %w", err)
	case err != nil:
		return result, err
	case result.Truncated:
		return result, ErrTooMany
	}
	return result, cluster.Check()
}

// askMembers returns the answer of each member. It is empty if the member has failed.
func askMembers(ctx context.Context, cluster Cluster, q *Query) []Answer {
	ctx, cancel := context.WithTimeout(ctx, askTime)
	defer cancel()
	members := cluster.Members()
	answers := make([]Answer, len(members))
	var asking sync.WaitGroup
	for i, member := range members {
		asking.Go(func() {
			if answer, err := cluster.Search(ctx, member, q); err == nil {
				answers[i] = answer
			}
		})
	}
	asking.Wait()
	return answers
}

func (r *Result) addPage(page *listing.Page, q *Query, texts [][]byte, selectsAlias func(*Alias) bool) {
	for i := range page.Entries {
		entry := &page.Entries[i]
		isIdle := entry.IsOnlyTotal() && page.InUse[i] == 0
		if !isIdle && containsAny(entry.Name, texts) {
			now := time.Now().UnixNano() // the times in a page are relative
			freshAt := entry.Rule.FreshAt(entry.Rule.Receive(entry.State, now))
			used := freshAt > now || page.InUse[i] > 0
			r.addSelected(owner.Found{Name: entry.Name, Rule: entry.Rule, Used: used, FreshAt: freshAt}, q, selectsAlias)
		}
	}
}
