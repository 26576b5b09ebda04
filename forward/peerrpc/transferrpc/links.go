package transferrpc

import (
	"slices"

	"github.com/ringlimit/ringlimit/forward/peerrpc/peerpb"
	"github.com/ringlimit/ringlimit/membership"
	"github.com/ringlimit/ringlimit/owner"
	"github.com/ringlimit/ringlimit/owner/transfer"
)

// padding makes a probe fill a whole packet, even a jumbo frame.
var padding [9000]byte

// maxBrokenLinks bounds the broken links in one message.
const maxBrokenLinks = 1 << 20

// unwrap returns the message that a Relay carries, or m itself.
func unwrap(m transfer.Message) transfer.Message {
	if relay, ok := m.(*transfer.Relay); ok {
		return relay.Message
	}
	return m
}

// relay wraps a message that has a route. It leaves out the counters whose rules this version cannot read,
// because they could not be encoded again.
func (d *decoder) relay(in *peerpb.TransferMessage, m transfer.Message) transfer.Message {
	switch m := m.(type) {
	case *transfer.AcquireReply:
		for i := range m.Answers {
			dropUnreadable(&m.Answers[i].Chunk)
		}
	case *transfer.Replicate:
		for i := range m.Batches {
			dropUnreadable(&m.Batches[i].Chunk)
		}
	}
	return &transfer.Relay{Route: d.nodes("route", in.GetRoute()), Boot: membership.BootID(in.GetRouteBoot()), Message: m}
}

func dropUnreadable(chunk *transfer.Chunk) {
	chunk.Entries = slices.DeleteFunc(chunk.Entries, func(e owner.Entry) bool { return e.Rule == nil })
}

func encodeLinks(m *transfer.Links) *peerpb.Links {
	out := &peerpb.Links{
		Boots:     keyColumn(m.Notices, func(r *transfer.LinkNotice) uint64 { return uint64(r.Boot) }),
		Ats:       column(m.Notices, func(r *transfer.LinkNotice) int64 { return r.At }),
		Withdrawn: column(m.Notices, func(r *transfer.LinkNotice) bool { return r.Withdrawn }),
		Lengths:   column(m.Notices, func(r *transfer.LinkNotice) uint32 { return uint32(len(r.Broken)) }),
	}
	indexes := map[membership.NodeID]uint32{}
	indexOf := func(id membership.NodeID) uint32 {
		index, known := indexes[id]
		if !known {
			index = uint32(len(out.Names))
			indexes[id] = index
			out.Names = append(out.Names, []byte(id))
		}
		return index
	}
	for _, r := range m.Notices {
		out.Nodes = append(out.Nodes, indexOf(r.Node))
		for _, id := range r.Broken {
			out.Broken = append(out.Broken, indexOf(id))
		}
	}
	return out
}

func (d *decoder) links(m *peerpb.Links) transfer.Message {
	names, broken, n := d.nodes("links", m.GetNames()), m.GetBroken(), len(m.GetBoots())
	columnsFit := d.fits("links", n, maxMembers, len(m.GetNodes()), len(m.GetAts()), len(m.GetWithdrawn()), len(m.GetLengths()))
	if !columnsFit || !d.fits("broken links", len(broken), maxBrokenLinks) {
		return nil
	}
	nameAt := func(index uint32) membership.NodeID {
		if uint64(index) >= uint64(len(names)) {
			d.fail("links: refers to name %d of %d", index, len(names))
			return ""
		}
		return names[index]
	}
	return &transfer.Links{Notices: rows(n, func(i int, to *transfer.LinkNotice) bool {
		length := at(m.GetLengths(), i)
		if uint64(length) > uint64(len(broken)) {
			d.fail("links: a report claims %d of the remaining %d broken links", length, len(broken))
			return false
		}
		*to = transfer.LinkNotice{
			Node: nameAt(at(m.GetNodes(), i)), Boot: membership.BootID(m.GetBoots()[i]),
			At: at(m.GetAts(), i), Withdrawn: at(m.GetWithdrawn(), i),
		}
		for _, index := range broken[:length] {
			to.Broken = append(to.Broken, nameAt(index))
		}
		broken = broken[length:]
		return true
	})}
}
