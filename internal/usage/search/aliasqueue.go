package search

import (
	"maps"
	"slices"
	"strings"
	"sync"
	"sync/atomic"
	"time"

	"github.com/ringlimit/ringlimit/owner"
)

const (
	// maxUnsavedBytes bounds the aliases that wait to be saved. It is enough for about 200,000.
	maxUnsavedBytes = 64 << 20
	// notedBytes is what an alias takes besides its names.
	notedBytes = 192
	// maxAliasBytes leaves room for the other parts of a record's name.
	maxAliasBytes = owner.MaxName - 256
	// recentAliases is how many brief or saved aliases a node returns itself. A search could otherwise miss one that is
	// saved after its owner has been asked, and before this node is.
	recentAliases = 1 << 15
	// briefWindow is the longest window whose aliases are brief. Such a counter ends soon, and most clients of a busy
	// service would need a record for every few requests.
	briefWindow = time.Minute
	// lostLife is how long searches report that an alias was lost. It is short, because resets of all clients fail
	// meanwhile, and the client's next request notes the alias again.
	lostLife = time.Minute
)

// An AliasUse is a request for a counter that has an alias.
type AliasUse struct {
	Counter       []byte
	Secret        bool   // the counter's key is a credential
	Client, Label string // as in the request
	Limit         int64
	UsedUp        bool
	ResetAfter    time.Duration
	// Window is the length of the limit's window, or 0. With it, all nodes make the same record, whenever they first see the counter.
	Window time.Duration
}

// isBrief reports whether the alias needs no record unless the node leaves.
func (use *AliasUse) isBrief() bool {
	return !use.UsedUp && max(use.ResetAfter, use.Window) <= briefWindow
}

// Aliases saves the aliases of the requests that a node has received, as records among the cluster's counters. No request
// waits for that; see [Aliases.Run]. It is safe for concurrent use. The zero value is ready to use, and a nil *Aliases
// saves nothing.
type Aliases struct {
	cache atomic.Pointer[aliasCache] // nil until the first use, because most nodes serve no store

	remembered atomic.Uint32 // counts what has been added to recent; it wraps around

	mu           sync.Mutex
	unsaved      map[string]*notedAlias // by counter
	unsavedBytes int
	recent       []*notedAlias // the latest comes last
	lostUntil    int64         // when the latest record of lost aliases ends
	wake         chan struct{} // nil until Run is called
}

// A notedAlias does not change once it is noted.
type notedAlias struct {
	Alias
	secret  bool
	isBrief bool
	life    time.Duration
}

func (n *notedAlias) until() int64 { return n.At + int64(n.life) }

func (n *notedAlias) bytes() int { return notedBytes + n.size() + len(n.Counter) }

// Note makes sure that the alias of a counter will be saved. Unless it knows that already, it calls client for the
// alias's Client. Note keeps nothing of use.
func (a *Aliases) Note(now int64, use *AliasUse, client func() string) {
	if a == nil {
		return
	}
	if a.cache.Load() == nil {
		a.cache.CompareAndSwap(nil, new(aliasCache))
	}
	cache := a.cache.Load()
	if cache.has(now, use, a.remembered.Load()) {
		return
	}
	noted := &notedAlias{
		Alias:   Alias{Counter: slices.Clone(use.Counter), Client: client(), Label: strings.Clone(use.Label), Limit: use.Limit, At: now},
		secret:  use.Secret,
		isBrief: use.isBrief(),
		life:    recordLife(max(use.ResetAfter, use.Window)),
	}
	if noted.isBrief {
		a.mu.Lock()
		a.remember(noted)
		a.mu.Unlock()
	} else if !a.enqueue(noted) {
		return
	}
	cache.add(now, use, noted.until()-int64(recordGrace), a.remembered.Load())
}

// remember adds an alias to the recent ones. The caller holds mu.
func (a *Aliases) remember(noted *notedAlias) {
	if len(a.recent) == recentAliases {
		a.recent[0] = nil
		a.recent = a.recent[1:]
	}
	a.recent = append(a.recent, noted)
	a.remembered.Add(1)
}

// enqueueBrief moves the brief aliases whose counters may still exist to the unsaved ones.
func (a *Aliases) enqueueBrief(now int64) {
	a.mu.Lock()
	recent := slices.Clone(a.recent)
	a.recent = slices.DeleteFunc(a.recent, func(noted *notedAlias) bool { return noted.isBrief })
	a.mu.Unlock()
	for _, noted := range recent {
		if noted.isBrief && noted.until() >= now {
			lasting := *noted
			lasting.isBrief = false
			a.enqueue(&lasting)
		}
	}
}

// enqueue adds an alias to the unsaved ones. If there is no room, it adds one that says so, and returns false.
func (a *Aliases) enqueue(noted *notedAlias) bool {
	a.mu.Lock()
	defer a.mu.Unlock()
	fits := noted.size() <= maxAliasBytes && a.unsavedBytes+noted.bytes() <= maxUnsavedBytes
	if !fits {
		if time.Duration(a.lostUntil-noted.At) > lostLife/2 {
			return false
		}
		noted = &notedAlias{Alias: Alias{At: noted.At}, life: lostLife}
		a.lostUntil = noted.until()
	}
	if replaced := a.unsaved[string(noted.Counter)]; replaced != nil {
		a.remove(replaced)
	}
	if a.unsaved == nil {
		a.unsaved = map[string]*notedAlias{}
	}
	a.unsaved[string(noted.Counter)] = noted
	a.unsavedBytes += noted.bytes()
	select {
	case a.wake <- struct{}{}:
	default:
	}
	return fits
}

// remove takes an alias out of the unsaved ones, unless a later one has replaced it. The caller holds mu.
func (a *Aliases) remove(noted *notedAlias) {
	if a.unsaved[string(noted.Counter)] != noted {
		return
	}
	delete(a.unsaved, string(noted.Counter))
	a.unsavedBytes -= noted.bytes()
	if len(a.unsaved) == 0 {
		a.unsaved = nil // a map does not shrink
	}
}

// someUnsaved returns at most so many aliases that have to be saved.
func (a *Aliases) someUnsaved(most int) (some []*notedAlias) {
	a.mu.Lock()
	defer a.mu.Unlock()
	for _, noted := range a.unsaved {
		if len(some) == most {
			break
		}
		some = append(some, noted)
	}
	return some
}

func (a *Aliases) noteSaved(saved []*notedAlias) {
	a.mu.Lock()
	defer a.mu.Unlock()
	for _, noted := range saved {
		a.remove(noted)
		a.remember(noted)
	}
}

// dropEnded forgets the unsaved aliases whose counters have ended.
func (a *Aliases) dropEnded(now int64) {
	a.mu.Lock()
	defer a.mu.Unlock()
	for _, noted := range a.unsaved {
		if noted.until() < now {
			a.remove(noted)
		}
	}
}

// Of returns the aliases that a query selects, among those whose records a search may not find yet. If they do not fit
// into one message, the last one stands for the rest.
func (a *Aliases) Of(now int64, q *Query) (found []Alias) {
	if a == nil {
		return nil
	}
	selects := q.aliasSelector()
	size := 0
	for _, noted := range a.unsavedAndRecent() {
		if noted.until() < now || !selects(&noted.Alias) {
			continue
		}
		size += noted.size()
		if size > maxNameBytes {
			return append(found, Alias{At: now})
		}
		found = append(found, noted.Alias)
	}
	return found
}

// unsavedAndRecent returns the later of two aliases of a counter first.
func (a *Aliases) unsavedAndRecent() []*notedAlias {
	a.mu.Lock()
	defer a.mu.Unlock()
	all := slices.AppendSeq(slices.Clone(a.recent), maps.Values(a.unsaved))
	slices.Reverse(all)
	return all
}
