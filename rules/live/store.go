package live

import (
	"errors"
	"fmt"
	"os"
	"slices"
	"sync"
	"sync/atomic"
	"time"

	"github.com/ringlimit/ringlimit/internal/files/hungdisk"
	"github.com/ringlimit/ringlimit/internal/rules/listtable"
	"github.com/ringlimit/ringlimit/membership"
	"github.com/ringlimit/ringlimit/rules"
)

// Store is one node's copy of the cluster's rules. It is safe for concurrent use.
type Store struct {
	peers Peers // that have to read what is written; nil if there is no cluster

	node    string
	keep    func(changed []Entry) error // nil: there is no data directory
	rules   atomic.Pointer[rules.Set]
	summary atomic.Pointer[Summary]
	changed chan struct{}
	room    room
	writes  atomic.Uint64  // how many entries this node has written
	disk    hungdisk.Guard // limits how long keep holds mu

	enforced atomic.Pointer[rules.Set] // rules, with this node's additions

	transferTurn chan struct{} // holds a value during a large transfer; see Collect

	regionHistory atomic.Pointer[[]byte] // the body of regionRecord; checks read it, and must not wait for mu

	mu      sync.Mutex
	entries entryMap
	bytes   int
	held    int // tiers and clients among the entries, deleted ones included
	journal journal
	history history

	leastCount uint64 // of the next write; see orderByClock
	unsaved    bool   // the last save failed, so the file may lack entries
	timedOut   bool   // a save ran into a hung disk, and saveAfterHang has to rewrite the file

	records    uint64          // digest of the file records
	clusterIDs map[string]bool // names of the cluster records, deleted ones included
	unapplied  unapplied
	included   map[membership.NodeID]memberDigests

	counterExpiry map[rules.EntityName]time.Time // when the first former counter of each counter record expires

	tombstones   tombstones
	fingerprints fingerprints
	deleted      deletedCustomers
	horizons     horizons
	tables       map[rules.EntityKind]*listtable.Table // as stored, with their hidden rows
	unchecked    map[rules.EntityName]struct{}         // list entries; see repairs
	ownFile      *rules.Set                            // this node's configured rules; may be nil

	additions  additions
	addedTiers map[rules.EntityName][]byte // the latest result of additions.bodies
}

// NewStore makes an empty store for the node of this name.
func NewStore(node string) *Store {
	s := &Store{node: node, changed: make(chan struct{}, 1), room: room{MaxEntries, MaxBytes}, entries: newEntryMap()}
	s.clusterIDs, s.included = map[string]bool{}, map[membership.NodeID]memberDigests{}
	s.deleted = deletedCustomers{keep: keptTombstones, keepForMissing: keptForMissingNode}
	s.transferTurn = make(chan struct{}, 1)
	s.counterExpiry = map[rules.EntityName]time.Time{}
	s.fingerprints.batches = map[rules.EntityName]Entry{}
	s.tables = map[rules.EntityKind]*listtable.Table{}
	s.unchecked = map[rules.EntityName]struct{}{}
	s.setRules(new(rules.Set))
	s.summary.Store(new(Summary))
	s.regionHistory.Store(new([]byte))
	return s
}

// keepIn has every change written to a file in dir before it is in force; dir is
// made if it is not there. What the file holds already is in force at once. The
// strings are warnings to log; the error means that the file cannot be used, and
// that nothing was read.
func (s *Store) keepIn(dir string) (warnings []string, err error) {
	if err := os.MkdirAll(dir, 0o700); err != nil {
		return nil, err
	}
	f := &storeFile{store: s, file: FileIn(dir).Growing(arrayEnd)}
	entries, warnings, err := f.load()
	if err != nil {
		return warnings, err
	}
	merged, more, err := s.merge(entries)
	freeLists(merged)
	if err != nil {
		return warnings, fmt.Errorf("%s: %w", FileIn(dir).Path(), err)
	}
	s.mu.Lock()
	defer s.mu.Unlock()
	f.incomplete = merged < s.entries.count
	s.keep = f.save
	return append(warnings, more...), nil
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
	return s.entries.count
}

// Get is the entry of an entity that exists.
func (s *Store) Get(name rules.EntityName) (Entry, bool) {
	s.mu.Lock()
	defer s.mu.Unlock()
	e := s.current(name)
	return e, e.Body != nil
}

// save writes what is to come. s.mu is held.
func (s *Store) save(changed []Entry) error {
	if s.keep == nil {
		return nil
	}
	if s.disk.Hung() { // do not encode all entries in vain
		s.timedOut = true
		return hungdisk.ErrHung
	}
	err := s.keep(changed)
	s.unsaved = err != nil
	s.timedOut = errors.Is(err, hungdisk.ErrHung)
	return err
}

// saveAfterHang rewrites the file once a hung disk responds again. That removes a change that was refused but
// reached the disk later, and adds the entries that came from other nodes in the meantime.
func (s *Store) saveAfterHang() {
	s.mu.Lock()
	defer s.mu.Unlock()
	if !s.timedOut || s.disk.Hung() {
		return
	}
	_ = s.save(nil) // the first failure was reported, and the next change tries again
	// If this save timed out too, it continues in the background with the right entries. Repeating it would keep
	// a slow disk busy, and mu locked, forever.
	s.timedOut = false
}

// ensureSaved returns an error unless the file, if there is one, has all entries.
func (s *Store) ensureSaved() error {
	s.mu.Lock()
	defer s.mu.Unlock()
	if !s.unsaved {
		return nil
	}
	return s.save(nil)
}

// size counts the packed body, because that is what the bounds on files and transfers apply to.
func (e Entry) size() int { return len(e.Name.Name) + len(e.packed().Body) }

// install puts changed in force, compiled as set. Each name occurs once in it.
// s.mu is held.
func (s *Store) install(changed []Entry, set *rules.Set) {
	was := s.Summary()
	now := was
	var contents recentContents
	for _, e := range changed {
		next := newStored(e)
		hashChange := next.hash()
		about, isFileRecord := recorded(e.Name)
		if old, exists := s.entries.find(e.Name); exists {
			s.bytes -= old.size()
			hashChange -= old.hash()
			s.deleted.remove(old.Entry)
		} else if isRules(e.Name) || isTable(about) {
			s.held++
		}
		s.entries.put(e.Name, contents.of(next))
		s.bytes += next.size()
		s.deleted.add(e)
		if isFileRecord {
			s.records += hashChange
		}
		if e.Name == regionRecord() {
			s.regionHistory.Store(new(e.Body))
		}
		if e.Name.Kind == clusterRecord {
			s.clusterIDs[e.Name.Name] = true
		}
		now.Digest += hashChange
		now.Version = max(now.Version, e.Version.Count)
	}
	s.noteTombstones(changed)
	s.noteHorizons(changed)
	s.noteListChanges(changed)
	set = s.withStoredTables(set, changed)
	s.journal.noteChange(was.Digest, changed)
	s.history.note(changed, s.Rules(), set)
	s.rules.Store(s.withCounterRecords(set, changed, time.Now()))
	if slices.ContainsFunc(changed, affectsAdditions) {
		s.addedTiers = s.additions.bodies(&s.entries)
	}
	s.enforce()
	s.publish(now)
}

// publish tells the reader of [Store.Changed] that the store has a new summary. s.mu is held.
func (s *Store) publish(summary Summary) {
	s.summary.Store(&summary)
	select {
	case s.changed <- struct{}{}:
	default: // not yet read
	}
}
