package gather

import (
	"context"
	"fmt"

	"github.com/ringlimit/ringlimit/forward/peerrpc/peerpb"
	"github.com/ringlimit/ringlimit/internal/algorithm"
	"github.com/ringlimit/ringlimit/internal/collections/each"
	"github.com/ringlimit/ringlimit/internal/usage/search"
	"github.com/ringlimit/ringlimit/membership"
	"github.com/ringlimit/ringlimit/owner"
)

// searchOwn searches this node's counters for a caller that began with the given seed.
func (g *Gatherer) searchOwn(ctx context.Context, seed owner.Seed, q *search.Query) search.Answer {
	before := g.seed()
	answer := search.Scan(ctx, g.Table, g.Partitions, g.Now, q)
	if before != seed || g.seed() != seed {
		return search.Answer{}
	}
	answer.Denials = g.Denials.Of(g.Now(), q)
	answer.Aliases = append(g.Aliases.Of(g.Now(), q), answer.Aliases...)
	return answer
}

// AnswerSearch searches this node's counters for another member.
func (g *Gatherer) AnswerSearch(ctx context.Context, in *peerpb.SearchRequest) *peerpb.SearchResponse {
	q := search.Query{
		Clients:    each.Map(in.GetClients(), toText),
		Accounts:   each.Map(in.GetAccounts(), toText),
		Addresses:  each.Map(in.GetAddresses(), toText),
		Attributes: each.Map(in.GetAttributes(), toText),
		Networks:   each.Map(in.GetNetworks(), toText),
		AllAliases: in.GetAllAliases(),
	}
	answer := g.searchOwn(ctx, owner.Seed(in.GetSeed()), &q)
	return encodeAnswer(&answer)
}

func (r *reader) Members() []membership.NodeID {
	ids := []membership.NodeID{r.Roster.ID()}
	for _, m := range r.Roster.Others() {
		ids = append(ids, m.ID)
	}
	return ids
}

func (r *reader) Search(ctx context.Context, id membership.NodeID, q *search.Query) (search.Answer, error) {
	seed := r.known.Seed.Load()
	if id == r.Roster.ID() {
		return r.searchOwn(ctx, seed, q), nil
	}
	member, found := r.Pool.Member(id)
	if !found {
		return search.Answer{}, errNotMember
	}
	out, err := r.Pool.Search(ctx, member, &peerpb.SearchRequest{
		Seed:       uint64(seed),
		Clients:    each.Map(q.Clients, toBytes),
		Accounts:   each.Map(q.Accounts, toBytes),
		Addresses:  each.Map(q.Addresses, toBytes),
		Attributes: each.Map(q.Attributes, toBytes),
		Networks:   each.Map(q.Networks, toBytes),
		AllAliases: q.AllAliases,
	})
	if err != nil {
		return search.Answer{}, err
	}
	return decodeAnswer(out, r.Partitions())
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

func toText(value []byte) string { return string(value) }
func toBytes(text string) []byte { return []byte(text) }
