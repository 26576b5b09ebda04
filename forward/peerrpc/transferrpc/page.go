package transferrpc

import (
	"errors"
	"fmt"

	"github.com/ringlimit/ringlimit/forward/peerrpc/peerpb"
	"github.com/ringlimit/ringlimit/internal/algorithm"
	"github.com/ringlimit/ringlimit/owner"
	"github.com/ringlimit/ringlimit/owner/transfer"
)

var errUnreadableRule = errors.New("a counter has a rule that this node cannot read; try a node of the latest version")

// EncodePage encodes a page of a listing, with all the rules that it needs.
func EncodePage(page *owner.Page) (*peerpb.CountersResponse, error) {
	e := newEncoder()
	out := &peerpb.CountersResponse{
		Page:     e.chunks([]*transfer.Chunk{{Entries: page.Entries, Next: page.Next, More: page.More}}),
		InUse:    encodeUnits(page.InUse),
		Borrowed: encodeUnits(page.Borrowed),
	}
	if e.err != nil {
		return nil, e.err
	}
	for _, rule := range e.fresh {
		out.RuleIds = append(out.RuleIds, uint64(rule.ID()))
		out.Rules = append(out.Rules, algorithm.EncodeSpec(rule.Spec))
	}
	return out, nil
}

// DecodePage decodes a page of the given partition. The result shares the memory of in.
func DecodePage(in *peerpb.CountersResponse, partition int, known *Counters) (page owner.Page, err error) {
	d := newDecoder(known)
	d.learn(in.GetRuleIds(), in.GetRules())
	chunks := d.chunks(in.GetPage(), 1)
	chunk := chunks.next(0, bounded(partition))
	chunks.end()
	if d.err != nil {
		return owner.Page{}, d.err
	}
	for i := range chunk.Entries {
		if chunk.Entries[i].Rule == nil {
			return owner.Page{}, errUnreadableRule
		}
	}
	page = owner.Page{Entries: chunk.Entries, Next: chunk.Next, More: chunk.More}
	if page.InUse, err = decodeUnits(in.GetInUse(), len(page.Entries)); err != nil {
		return owner.Page{}, err
	}
	if page.Borrowed, err = decodeUnits(in.GetBorrowed(), len(page.Entries)); err != nil {
		return owner.Page{}, err
	}
	return page, nil
}

func encodeUnits(units map[int]int64) map[uint32]int64 {
	out := make(map[uint32]int64, len(units))
	for i, n := range units {
		out[bounded(i)] = n
	}
	return out
}

func decodeUnits(units map[uint32]int64, counters int) (map[int]int64, error) {
	out := make(map[int]int64, len(units))
	for index, n := range units {
		if index >= bounded(counters) {
			return nil, fmt.Errorf("transferrpc: page: has units of counter %d of %d", index, counters)
		}
		out[int(index)] = n
	}
	return out, nil
}
