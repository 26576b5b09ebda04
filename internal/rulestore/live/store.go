package live

import (
	"slices"
	"sync"
	"sync/atomic"
	"time"

	"github.com/ringlimit/ringlimit/internal/bans/listtable"
	"github.com/ringlimit/ringlimit/internal/customer/hiding"
	"github.com/ringlimit/ringlimit/internal/rules"
	"github.com/ringlimit/ringlimit/internal/rules/schema"
	"github.com/ringlimit/ringlimit/internal/rulestore/replicated"
	"github.com/ringlimit/ringlimit/internal/status/history"
	"github.com/ringlimit/ringlimit/internal/timing"
	"github.com/ringlimit/ringlimit/membership"
)

// Store is one node's copy of the cluster's rules. It is safe for concurrent use.
type Store struct {
	peers Peers // that have to read what is written; nil if there is no cluster

	hiding    *hiding.Policy
	hidesFile bool // the keys in this node's configured rules may be credentials

	node    string
	rules   atomic.Pointer[rules.Set]
	summary atomic.Pointer[Summary]
	changed chan struct{}
	room    room
	writes  atomic.Uint64 // how many entries this node has written

	enforced atomic.Pointer[rules.Set] // rules, with this node's additions

	transferTurn chan struct{} // holds a value during a large transfer; see Collect

	regionHistory atomic.Pointer[[]byte] // the body of regionRecord; checks read it, and must not wait for mu
	hasOldNames   atomic.Bool            // see HasOldNames

	newFields map[string]uint8 // schema.NewFields, except in tests

	mu      sync.Mutex
	entries *entryMap
	file    *entryFile // nil if there is no data directory
	held    int        // tiers and clients among the entries, deleted ones included
	history historian

	hasReadableFile bool // the file has keys that the store has renamed

	leastCount uint64 // of the next write; see orderByClock

	records   uint64 // digest of the file records
	unapplied unapplied
	included  map[membership.NodeID]memberDigests

	counterExpiry map[rules.EntityName]time.Time // when the first former counter of each counter record expires

	tombstones   tombstones
	fingerprints fingerprints
	tables       map[rules.EntityKind]*listtable.Table // as stored, with their hidden rows
	unchecked    map[rules.EntityName]struct{}         // list entries; see repairs
	ownFile      *rules.Set                            // this node's configured rules; may be nil

	deleted              deletedCustomers
	customerFingerprints fingerprints
	horizons             horizons

	additions  additions
	addedTiers map[rules.EntityName][]byte // the latest result of additions.bodies
}

// NewStore makes an empty store for the node of this name.
func NewStore(node string) *Store {
	s := &Store{node: node, changed: make(chan struct{}, 1), room: room{MaxEntries, MaxBytes}, entries: replicated.New(digestPart)}
	s.included = map[membership.NodeID]memberDigests{}
	s.history.log = history.NewLog(false)
	s.hiding = hiding.NewPolicy(false)
	s.newFields = schema.NewFields
	s.deleted = deletedCustomers{keep: keptTombstones}
	s.transferTurn = make(chan struct{}, 1)
	s.counterExpiry = map[rules.EntityName]time.Time{}
	s.fingerprints = newFingerprints(fingerprintRecord)
	s.customerFingerprints = newFingerprints(customerFingerprintRecord)
	s.tables = map[rules.EntityKind]*listtable.Table{}
	s.unchecked = map[rules.EntityName]struct{}{}
	s.setRules(new(rules.Set))
	s.summary.Store(new(Summary))
	s.regionHistory.Store(new([]byte))
	return s
}

// Rules returns the cluster's rules. It is one atomic load.
func (s *Store) Rules() *rules.Set { return s.rules.Load() }

// Summary is what others are told of the store. It is one atomic load.
func (s *Store) Summary() Summary { return *s.summary.Load() }

// Changed receives after changes, once for those that come together. It is for
// one reader.
func (s *Store) Changed() <-chan struct{} { return s.changed }

// Empty says whether the store has never held a tier or client. Records do not count.
func (s *Store) Empty() bool {
	s.mu.Lock()
	defer s.mu.Unlock()
	return s.held == 0
}

// size returns the number of entries.
func (s *Store) size() int {
	s.mu.Lock()
	defer s.mu.Unlock()
	return s.entries.Len()
}

// Get is the entry of an entity that exists.
func (s *Store) Get(name rules.EntityName) (Entry, bool) {
	s.mu.Lock()
	defer s.mu.Unlock()
	e := s.current(name)
	return e, e.Body != nil
}

// install puts changed in force, compiled as set. Each name occurs once in it.
// s.mu is held.
func (s *Store) install(changed []Entry, set *rules.Set) {
	s.entries.Put(changed, s.noteEntry)
	s.noteCounterNames(changed)
	s.noteTombstones(changed)
	s.noteCustomerFingerprints(changed)
	s.noteHorizons(changed)
	s.noteListChanges(changed)
	set = s.withStoredTables(set, changed)
	set = s.withRaises(set, changed)
	s.history.note(changed, s.Rules(), set)
	s.rules.Store(s.withCounterRecords(set, changed, time.Now()))
	if slices.ContainsFunc(changed, affectsAdditions) {
		s.addedTiers = s.additions.bodies(s.entries)
	}
	s.enforce()
	s.publish()
}

// noteEntry updates what the store derives from single entries. If the name is new, old is the zero value. s.mu is held.
func (s *Store) noteEntry(old, next stored) {
	about, isFileRecord := recorded(next.Name)
	if old.Name == next.Name {
		s.noteRemoval(old)
	} else if isRules(next.Name) || isTable(about) {
		s.held++
	}
	if isDeletedCustomer(next.Entry) {
		s.deleted.count++
	}
	if next.Name.Kind == publicRecord {
		s.hiding.MarkPublic(next.Name.Name)
	}
	if isFileRecord {
		s.records += digestPart(next.Stamp())
	}
	if next.Name == regionRecord() {
		s.regionHistory.Store(new(next.Body))
	}
}

// noteRemoval takes an entry that is replaced or dropped out of the store's totals. s.mu is held.
func (s *Store) noteRemoval(e stored) {
	if isDeletedCustomer(e.Entry) {
		s.deleted.count--
	}
	if _, isFileRecord := recorded(e.Name); isFileRecord {
		s.records -= digestPart(e.Stamp())
	}
}

// publish tells the reader of [Store.Changed] that the store has a new summary. s.mu is held.
func (s *Store) publish() {
	s.summary.Store(new(s.entries.Summary()))
	timing.Signal(s.changed)
}
