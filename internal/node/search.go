package node

import (
	"context"
	"errors"
	"fmt"

	"github.com/ringlimit/ringlimit/forward/peerrpc/peerpb"
	"github.com/ringlimit/ringlimit/internal/algorithm"
	"github.com/ringlimit/ringlimit/internal/usage/search"
	"github.com/ringlimit/ringlimit/membership"
	"github.com/ringlimit/ringlimit/owner"
)

// searchOwn searches this node's counters for a caller that places counters by the given seed.
func (n *Node) searchOwn(ctx context.Context, seed owner.Seed, q *search.Query) search.Answer {
	before := n.place.Load()
	answer := search.Scan(ctx, n.table, n.params.Partitions, n.clock.Now, q)
	if before != seed || n.place.Load() != seed {
		return search.Answer{}
	}
	answer.Denials = n.denials.Of(n.clock.Now(), q)
	answer.Aliases = append(n.aliases.Of(n.clock.Now(), q), answer.Aliases...)
	return answer
}

// aliasTable returns the cluster's counters as the place for aliases.
func (n *Node) aliasTable() search.AliasTable {
	return search.AliasTable{
		Now:        n.clock.Now,
		DecideEach: n.router.DecideEach,
	}
}

// answerSearch is searchOwn for another member.
func (n *Node) answerSearch(ctx context.Context, in *peerpb.SearchRequest) *peerpb.SearchResponse {
	q := search.Query{
		Clients:    textsOf(in.GetClients()),
		Accounts:   textsOf(in.GetAccounts()),
		Addresses:  textsOf(in.GetAddresses()),
		Attributes: textsOf(in.GetAttributes()),
		Networks:   textsOf(in.GetNetworks()),
		AllAliases: in.GetAllAliases(),
	}
	answer := n.searchOwn(ctx, owner.Seed(in.GetSeed()), &q)
	return encodeAnswer(&answer)
}

func (c *listedCluster) Members() []membership.NodeID {
	ids := []membership.NodeID{c.node.id()}
	for _, m := range c.node.others() {
		ids = append(ids, m.ID)
	}
	return ids
}

func (c *listedCluster) Search(ctx context.Context, id membership.NodeID, q *search.Query) (search.Answer, error) {
	seed := c.known.Seed.Load()
	if id == c.node.id() {
		return c.node.searchOwn(ctx, seed, q), nil
	}
	member, found := c.node.pool.Member(id)
	if !found {
		return search.Answer{}, errors.New("is not a member")
	}
	out, err := c.node.pool.Search(ctx, member, &peerpb.SearchRequest{
		Seed:       uint64(seed),
		Clients:    bytesOf(q.Clients),
		Accounts:   bytesOf(q.Accounts),
		Addresses:  bytesOf(q.Addresses),
		Attributes: bytesOf(q.Attributes),
		Networks:   bytesOf(q.Networks),
		AllAliases: q.AllAliases,
	})
	if err != nil {
		return search.Answer{}, err
	}
	return decodeAnswer(out, c.Partitions())
}

func encodeAnswer(answer *search.Answer) *peerpb.SearchResponse {
	out := &peerpb.SearchResponse{Truncated: answer.Truncated}
	for _, partition := range answer.Partitions {
		out.Partitions = append(out.Partitions, uint32(partition)) //nolint:gosec // a ring has at most 65,536 partitions
	}
	for _, c := range answer.Counters {
		out.Counters = append(out.Counters, &peerpb.FoundCounter{Name: c.Name, Rule: algorithm.EncodeSpec(c.Rule.Spec), Used: c.Used})
	}
	for _, d := range answer.Denials {
		denial := &peerpb.FoundDenial{Counter: d.Counter, At: d.At, Until: d.Until, Pairs: []byte(d.Descriptor)}
		if d.Rule != nil {
			denial.Rule = algorithm.EncodeSpec(d.Rule.Spec)
			denial.RuleTier = []byte(d.Rule.Tier)
			denial.RuleName = []byte(d.Rule.Name)
		}
		out.Denials = append(out.Denials, denial)
	}
	for _, a := range answer.Aliases {
		out.Aliases = append(out.Aliases, &peerpb.FoundAlias{Counter: a.Counter, Client: []byte(a.Client), Label: []byte(a.Label), Limit: a.Limit, At: a.At})
	}
	return out
}

func decodeAnswer(in *peerpb.SearchResponse, partitions int) (answer search.Answer, err error) {
	answer.Truncated = in.GetTruncated()
	for _, partition := range in.GetPartitions() {
		if int64(partition) >= int64(partitions) {
			return search.Answer{}, fmt.Errorf("there is no partition %d", partition)
		}
		answer.Partitions = append(answer.Partitions, int(partition))
	}
	for _, c := range in.GetCounters() {
		rule, err := algorithm.ParseRule(c.GetRule())
		if err != nil {
			return search.Answer{}, err
		}
		answer.Counters = append(answer.Counters, owner.Found{Name: c.GetName(), Rule: rule, Used: c.GetUsed()})
	}
	for _, d := range in.GetDenials() {
		denial := search.Denial{Counter: d.GetCounter(), At: d.GetAt(), Until: d.GetUntil(), Descriptor: string(d.GetPairs())}
		if len(d.GetRule()) > 0 {
			denial.Rule, err = algorithm.ParseRule(d.GetRule())
			if err != nil {
				return search.Answer{}, err
			}
			denial.Rule.Tier = string(d.GetRuleTier())
			denial.Rule.Name = string(d.GetRuleName())
		}
		answer.Denials = append(answer.Denials, denial)
	}
	for _, a := range in.GetAliases() {
		alias := search.Alias{Counter: a.GetCounter(), Client: string(a.GetClient()), Label: string(a.GetLabel()), Limit: a.GetLimit(), At: a.GetAt()}
		answer.Aliases = append(answer.Aliases, alias)
	}
	return answer, nil
}

func textsOf(values [][]byte) (texts []string) {
	for _, value := range values {
		texts = append(texts, string(value))
	}
	return texts
}

func bytesOf(texts []string) (values [][]byte) {
	for _, text := range texts {
		values = append(values, []byte(text))
	}
	return values
}
