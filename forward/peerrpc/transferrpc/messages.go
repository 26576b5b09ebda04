package transferrpc

import (
	"github.com/ringlimit/ringlimit/forward/peerrpc/peerpb"
	"github.com/ringlimit/ringlimit/membership"
	"github.com/ringlimit/ringlimit/owner"
	"github.com/ringlimit/ringlimit/owner/transfer"
)

// Each kind of message, there and back. What a message means is said in peer.proto.

func encodeRecords(records []transfer.Record) *peerpb.Records {
	return &peerpb.Records{
		Nodes:      keyColumn(records, func(r *transfer.Record) []byte { return []byte(r.ID) }),
		Boots:      keyColumn(records, func(r *transfer.Record) uint64 { return uint64(r.Boot) }),
		Seqs:       column(records, func(r *transfer.Record) uint64 { return r.Seq }),
		States:     column(records, func(r *transfer.Record) uint32 { return uint32(r.State) }),
		Owners:     column(records, func(r *transfer.Record) bool { return r.Owner }),
		Ages:       column(records, func(r *transfer.Record) int64 { return r.Age }),
		Stopped:    column(records, func(r *transfer.Record) bool { return r.Stopped }),
		FenceZones: bytesOf(column(records, func(r *transfer.Record) string { return r.FenceZone })),
		Repaired:   column(records, func(r *transfer.Record) bool { return r.Repaired }),
		YoungFors:  column(records, func(r *transfer.Record) int64 { return r.YoungFor }),
	}
}

func (d *decoder) records(m *peerpb.Records) []transfer.Record {
	n := len(m.GetBoots())
	if !d.fits("records", n, maxMembers, len(m.GetNodes()), len(m.GetSeqs()), len(m.GetStates()), len(m.GetOwners()), len(m.GetAges()),
		len(m.GetStopped()), len(m.GetFenceZones()), len(m.GetRepaired()), len(m.GetYoungFors())) {
		return nil
	}
	return rows(n, func(i int, to *transfer.Record) bool {
		state := at(m.GetStates(), i)
		*to = transfer.Record{
			ID: d.node(at(m.GetNodes(), i)), Boot: membership.BootID(m.GetBoots()[i]), Seq: at(m.GetSeqs(), i),
			State: membership.State(state), Owner: at(m.GetOwners(), i), Age: max(0, at(m.GetAges(), i)),
			Stopped: at(m.GetStopped(), i), FenceZone: d.zone(at(m.GetFenceZones(), i)),
			Repaired: at(m.GetRepaired(), i), YoungFor: max(0, at(m.GetYoungFors(), i)),
		}
		return state >= uint32(membership.Joining) && state <= uint32(transfer.Dead)
	})
}

func bytesOf(texts []string) [][]byte {
	return keyColumn(texts, func(text *string) []byte { return []byte(*text) })
}

func (d *decoder) zone(name []byte) string {
	if len(name) > maxNode {
		d.fail("a zone's name is %d bytes long; it can have at most %d", len(name), maxNode)
		return ""
	}
	return string(name)
}

func encodeNodes(ids []membership.NodeID) [][]byte {
	return keyColumn(ids, func(id *membership.NodeID) []byte { return []byte(*id) })
}

func (d *decoder) nodes(list string, names [][]byte) []membership.NodeID {
	if !d.fits(list, len(names), maxMembers) {
		return nil
	}
	return rows(len(names), func(i int, to *membership.NodeID) bool { *to = d.node(names[i]); return true })
}

func (d *decoder) node(name []byte) membership.NodeID {
	if len(name) == 0 || len(name) > maxNode {
		d.fail("a node's name is %d bytes long; it must have 1 to %d", len(name), maxNode)
		return ""
	}
	return membership.NodeID(name)
}

func encodePartitions(partitions []int) []uint32 {
	return keyColumn(partitions, func(p *int) uint32 { return uint32(*p) })
}

func (d *decoder) partitions(list string, column []uint32) []int {
	if !d.about(list, len(column), column) {
		return nil
	}
	return rows(len(column), func(i int, to *int) bool { *to = int(column[i]); return true })
}

func encodeMembers(m *transfer.Members) *peerpb.Members {
	return &peerpb.Members{Records: encodeRecords(m.Records), Refusing: encodeNodes(m.Refusing)}
}

func (d *decoder) members(m *peerpb.Members) transfer.Message {
	return &transfer.Members{Records: d.records(m.GetRecords()), Refusing: d.nodes("refusing", m.GetRefusing())}
}

func encodeAcquire(m *transfer.Acquire) *peerpb.Acquire {
	return &peerpb.Acquire{
		Records:     encodeRecords(m.Records),
		Refusing:    encodeNodes(m.Refusing),
		Partitions:  column(m.Asks, func(a *transfer.Ask) uint32 { return uint32(a.Partition) }),
		Attempts:    keyColumn(m.Asks, func(a *transfer.Ask) uint64 { return a.Attempt }),
		Pulls:       column(m.Asks, func(a *transfer.Ask) bool { return a.Pull }),
		Releases:    column(m.Asks, func(a *transfer.Ask) uint64 { return a.Release }),
		Froms:       column(m.Asks, func(a *transfer.Ask) uint64 { return uint64(a.From) }),
		KnownBefore: column(m.Asks, func(a *transfer.Ask) uint64 { return a.KnownBefore }),
	}
}

func (d *decoder) acquire(m *peerpb.Acquire) transfer.Message {
	return &transfer.Acquire{Records: d.records(m.GetRecords()), Refusing: d.nodes("refusing", m.GetRefusing()), Asks: d.asks(m)}
}

func (d *decoder) asks(m *peerpb.Acquire) []transfer.Ask {
	n := len(m.GetAttempts())
	if !d.about("asks", n, m.GetPartitions(), len(m.GetPulls()), len(m.GetReleases()), len(m.GetFroms()), len(m.GetKnownBefore())) {
		return nil
	}
	return rows(n, func(i int, to *transfer.Ask) bool {
		*to = transfer.Ask{
			Partition: int(at(m.GetPartitions(), i)), Attempt: m.GetAttempts()[i], Pull: at(m.GetPulls(), i),
			Release: at(m.GetReleases(), i), From: owner.Cursor(at(m.GetFroms(), i)), KnownBefore: at(m.GetKnownBefore(), i),
		}
		return true
	})
}

func (e *encoder) acquireReply(m *transfer.AcquireReply) *peerpb.AcquireReply {
	return &peerpb.AcquireReply{
		Records:     encodeRecords(m.Records),
		Partitions:  column(m.Answers, func(a *transfer.Answer) uint32 { return uint32(a.Partition) }),
		Attempts:    keyColumn(m.Answers, func(a *transfer.Answer) uint64 { return a.Attempt }),
		Statuses:    column(m.Answers, func(a *transfer.Answer) uint32 { return uint32(a.Status) }),
		Releases:    column(m.Answers, func(a *transfer.Answer) uint64 { return a.Release }),
		Froms:       column(m.Answers, func(a *transfer.Answer) uint64 { return uint64(a.From) }),
		Pulled:      column(m.Answers, func(a *transfer.Answer) bool { return a.Pulled }),
		Doubts:      column(m.Answers, func(a *transfer.Answer) bool { return a.Doubt }),
		OnlyTallied: column(m.Answers, func(a *transfer.Answer) bool { return a.OnlyTallied }),
		IntactFor:   column(m.Answers, func(a *transfer.Answer) int64 { return a.IntactFor }),
		Chunks:      e.chunks(keyColumn(m.Answers, func(a *transfer.Answer) *transfer.Chunk { return &a.Chunk })),
		At:          m.At,
	}
}

// acquireReply leaves out a part with a status that this version does not know. As if it had
// been lost, it is asked for again.
func (d *decoder) acquireReply(m *peerpb.AcquireReply) transfer.Message {
	records, n := d.records(m.GetRecords()), len(m.GetAttempts())
	if !d.about("answers", n, m.GetPartitions(), len(m.GetStatuses()), len(m.GetReleases()), len(m.GetFroms()), len(m.GetPulled()), len(m.GetDoubts()),
		len(m.GetOnlyTallied()), len(m.GetIntactFor())) {
		return nil
	}
	chunks := d.chunks(m.GetChunks(), n)
	defer chunks.end()
	return &transfer.AcquireReply{Records: records, At: m.GetAt(), Answers: rows(n, func(i int, to *transfer.Answer) bool {
		status := at(m.GetStatuses(), i)
		*to = transfer.Answer{
			Partition: int(at(m.GetPartitions(), i)), Attempt: m.GetAttempts()[i], Status: transfer.Status(status),
			Release: at(m.GetReleases(), i), From: owner.Cursor(at(m.GetFroms(), i)), Pulled: at(m.GetPulled(), i),
			Doubt: at(m.GetDoubts(), i), OnlyTallied: at(m.GetOnlyTallied(), i), IntactFor: at(m.GetIntactFor(), i),
			Chunk: chunks.next(i, at(m.GetPartitions(), i)),
		}
		return status <= uint32(transfer.Busy)
	})}
}

func encodeReleases(releases []transfer.Release) *peerpb.Releases {
	return &peerpb.Releases{
		Partitions: column(releases, func(r *transfer.Release) uint32 { return uint32(r.Partition) }),
		Boots:      keyColumn(releases, func(r *transfer.Release) uint64 { return uint64(r.Boot) }),
		Numbers:    column(releases, func(r *transfer.Release) uint64 { return r.Number }),
	}
}

func (d *decoder) releases(m *peerpb.Releases) []transfer.Release {
	n := len(m.GetBoots())
	if !d.about("releases", n, m.GetPartitions(), len(m.GetNumbers())) {
		return nil
	}
	return rows(n, func(i int, to *transfer.Release) bool {
		*to = transfer.Release{
			Partition: int(at(m.GetPartitions(), i)), Boot: membership.BootID(m.GetBoots()[i]), Number: at(m.GetNumbers(), i),
		}
		return true
	})
}

func encodeOffer(m *transfer.Offer) *peerpb.Offer {
	return &peerpb.Offer{
		Records: encodeRecords(m.Records), Releases: encodeReleases(m.Releases),
		Replicas: encodePartitions(m.Replicas), Disks: encodePartitions(m.Disks), At: m.At,
	}
}

func (d *decoder) offer(m *peerpb.Offer) transfer.Message {
	return &transfer.Offer{
		Records: d.records(m.GetRecords()), Releases: d.releases(m.GetReleases()),
		Replicas: d.partitions("replicas", m.GetReplicas()), Disks: d.partitions("disks", m.GetDisks()), At: m.GetAt(),
	}
}

func (e *encoder) replicate(m *transfer.Replicate) *peerpb.Replicate {
	return &peerpb.Replicate{
		Partitions: column(m.Batches, func(c *transfer.Batch) uint32 { return uint32(c.Partition) }),
		Streams:    column(m.Batches, func(c *transfer.Batch) uint64 { return c.Stream }),
		Numbers:    keyColumn(m.Batches, func(c *transfer.Batch) uint64 { return c.Number }),
		Completes:  column(m.Batches, func(c *transfer.Batch) bool { return c.Completes }),
		Chunks:     e.chunks(keyColumn(m.Batches, func(c *transfer.Batch) *transfer.Chunk { return &c.Chunk })),
		At:         m.At,
	}
}

func (d *decoder) replicate(m *peerpb.Replicate) transfer.Message {
	n := len(m.GetNumbers())
	if !d.about("batches", n, m.GetPartitions(), len(m.GetStreams()), len(m.GetCompletes())) {
		return nil
	}
	chunks := d.chunks(m.GetChunks(), n)
	defer chunks.end()
	return &transfer.Replicate{At: m.GetAt(), Batches: rows(n, func(i int, to *transfer.Batch) bool {
		*to = transfer.Batch{
			Partition: int(at(m.GetPartitions(), i)), Stream: at(m.GetStreams(), i), Number: m.GetNumbers()[i],
			Chunk: chunks.next(i, at(m.GetPartitions(), i)), Completes: at(m.GetCompletes(), i),
		}
		return true
	})}
}

func encodeReplicateReply(m *transfer.ReplicateReply) *peerpb.ReplicateReply {
	return &peerpb.ReplicateReply{
		Partitions: column(m.Confirmations, func(r *transfer.Confirmation) uint32 { return uint32(r.Partition) }),
		Streams:    column(m.Confirmations, func(r *transfer.Confirmation) uint64 { return r.Stream }),
		Numbers:    keyColumn(m.Confirmations, func(r *transfer.Confirmation) uint64 { return r.Number }),
		Refused:    column(m.Confirmations, func(r *transfer.Confirmation) bool { return r.Refused }),
	}
}

func (d *decoder) replicateReply(m *peerpb.ReplicateReply) transfer.Message {
	n := len(m.GetNumbers())
	if !d.about("receipts", n, m.GetPartitions(), len(m.GetStreams()), len(m.GetRefused())) {
		return nil
	}
	return &transfer.ReplicateReply{Confirmations: rows(n, func(i int, to *transfer.Confirmation) bool {
		*to = transfer.Confirmation{
			Partition: int(at(m.GetPartitions(), i)), Stream: at(m.GetStreams(), i), Number: m.GetNumbers()[i], Refused: at(m.GetRefused(), i),
		}
		return true
	})}
}
