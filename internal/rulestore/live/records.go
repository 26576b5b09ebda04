package live

import (
	"bytes"
	"crypto/rand"
	"crypto/sha256"
	"encoding/hex"
	"encoding/json"
	"slices"
	"strings"

	"github.com/ringlimit/ringlimit/internal/rules"
)

// Records are entries that are no rules: what a cluster remembers beside them. They travel
// and are kept like rules, also by nodes of versions that do not know their kinds, and no
// request for rules shows them.
const (
	// A clusterRecord has an id of the cluster as its name. Clusters that grow together
	// keep the ids of both.
	clusterRecord rules.EntityKind = "cluster"
	// A file record has the name of an entity, and says what the configured rules had
	// for it when they were last applied to it: see textSum. There is none, or a deleted one, if
	// they never had it, or do not have it any more.
	// Its kind is that of the entity with this in front.
	filePrefix = "file"
)

// trackedRecord is there if the cluster has file records for all entities. In a cluster from
// before there were such records, a missing one says nothing.
var trackedRecord = rules.EntityName{Kind: "file", Name: "tracked"}

func isRules(n rules.EntityName) bool {
	return n.Kind == rules.TierEntity || n.Kind.IsCustomer() || n.Kind == rules.DomainEntity || n.Kind == rules.RegionsEntity || n.Kind.IsList()
}

// fileRecord names the file record of an entity.
func fileRecord(of rules.EntityName) rules.EntityName {
	return rules.EntityName{Kind: filePrefix + of.Kind, Name: of.Name}
}

// recorded is the entity that a file record is about; false: n is no file record.
func recorded(n rules.EntityName) (rules.EntityName, bool) {
	kind, ok := strings.CutPrefix(string(n.Kind), filePrefix)
	n.Kind = rules.EntityKind(kind)
	return n, ok && isRules(n)
}

// textSum is the body of a file record, for an entity's canonical body.
func textSum(body []byte) []byte {
	sum := sha256.Sum256(body)
	text := append(make([]byte, 0, len(`""`)+hex.EncodedLen(8)), '"')
	text = hex.AppendEncode(text, sum[:8])
	return append(text, '"')
}

func asJSON(v any) []byte {
	body, _ := json.Marshal(v) // strings only
	return body
}

func clusterOf(id string) rules.EntityName { return rules.EntityName{Kind: clusterRecord, Name: id} }

// newCluster is the record of a cluster that begins.
func newCluster(b Birth) Entry {
	id := strings.ToLower(rand.Text())
	return initialEntry(clusterOf(id), b.json(id, true))
}

// unborn says whether the cluster has yet to get a record with what it is born with. One that an
// earlier version began has none, or one without a seed. b is the zero Birth if others have the record.
func (s *Store) unborn(b Birth) bool {
	births := s.births()
	return len(births) == 0 || b.Seed != 0 && !slices.ContainsFunc(births, func(has Birth) bool { return has.Seed == b.Seed })
}

// Clusters returns the ids of the cluster, sorted: one, or several if clusters have grown
// together. There is none before [Store.Initialize].
func (s *Store) Clusters() []string {
	s.mu.Lock()
	defer s.mu.Unlock()
	return s.clusters()
}

// clusters is Clusters. s.mu is held.
func (s *Store) clusters() (ids []string) {
	for id := range s.entries.Keys(clusterRecord) {
		if s.entries.Get(clusterOf(id)).Body != nil {
			ids = append(ids, id)
		}
	}
	slices.Sort(ids)
	return ids
}

// regionRecord has which region the cluster is, and which lists of regions it has had; see package region.
func regionRecord() rules.EntityName { return rules.EntityName{Kind: "region", Name: "history"} }

// RegionHistory returns that record, or nil. A change of it comes with another Set.
func (r *Rules) RegionHistory() []byte { return *r.store.regionHistory.Load() }

// PutRegionHistory writes that record, unless it is not was any more. The error is ErrNoRules, or that of the file.
func (r *Rules) PutRegionHistory(was, is []byte) error {
	if !r.begun.Load() {
		return ErrNoRules
	}
	r.store.mu.Lock()
	defer r.store.mu.Unlock()
	if !bytes.Equal(r.store.entries.Get(regionRecord()).Body, was) {
		return nil
	}
	return r.store.write(map[rules.EntityName][]byte{regionRecord(): is})
}
