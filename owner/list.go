package owner

// Bounds on a page, so that copying it holds up no check and sending it takes little memory.
const (
	pageCounters = 512
	pageText     = 1 << 18 // bytes of names
)

// A Page is some counters of one partition, as the node that decides for them sees them.
type Page struct {
	Entries []Entry
	// InUse is how many units running requests hold, by the index in Entries. The states do not include them.
	InUse map[int]int64
	// Borrowed is what other regions add to the remaining units of a global limit, by the index in Entries.
	// It is negative if their arrears are more than they have lent.
	Borrowed map[int]int64
	// Next is where the next page begins, if there is More. The order of counters depends only on their
	// IDs, so another node can continue from there.
	Next Cursor
	More bool
}

// List returns the next page of a partition's counters. Unlike Export, it includes counters that only have
// holds, and it returns ErrNotHolder unless the table decides for the partition. In any other phase, the table
// may lack counters or charges.
func (t *Table) List(partition int, now int64, from Cursor) (Page, error) {
	if !t.has(partition) {
		return Page{}, ErrNotHolder
	}
	p := &t.partitions[partition]
	p.mu.Lock()
	defer p.mu.Unlock()
	if p.phase != Holding || now > t.until.Load() {
		return Page{}, ErrNotHolder
	}
	page := Page{Entries: make([]Entry, 0, min(pageCounters, p.used))}
	seen, stamps, text := 0, 0, 0
	next, done := p.walk(uint64(from), func(seg *segment, s *slot) bool {
		if e := t.addToPage(&page, p, now, seg, s); e != nil {
			stamps += len(e.State.Log)
			text += len(e.Name)
		}
		seen++
		return seen < pageCounters && stamps < exportStamps && text < pageText
	})
	page.Next, page.More = Cursor(next), !done
	return page, nil
}

// addToPage adds a counter to the page and returns its entry, or nil if the counter is unused.
func (t *Table) addToPage(page *Page, p *partition, now int64, seg *segment, s *slot) *Entry {
	e, used := t.export(p, now, seg, s)
	inUse := p.inUse(s.id)
	if !used && inUse == 0 {
		return nil
	}
	if !used {
		rule := t.rules.at(s.rule.number())
		e = Entry{ID: s.id, Name: t.prefixes.nameOf(seg, s), Rule: rule, State: rule.Ship(p.state(s, rule), now), Origin: p.origin(s)}
	}
	index := len(page.Entries)
	page.Entries = append(page.Entries, e)
	page.InUse = withUnits(page.InUse, index, inUse)
	if e.Rule.IsPart() {
		page.Borrowed = withUnits(page.Borrowed, index, t.netBorrowed(p, now, s.id))
	}
	return &page.Entries[index]
}

// netBorrowed returns the spare units that a counter has borrowed, less the arrears of other regions.
func (t *Table) netBorrowed(p *partition, now int64, id ID) int64 {
	units := -p.loans[id].arrears(now)
	if a := p.accounts[id]; a != nil {
		c := Call{ID: id}
		c.Rule = a.Rule()
		units += t.spare(p, now, &c)
	}
	return units
}

// withUnits records units under an index, unless there are none. Most pages need no map.
func withUnits(byIndex map[int]int64, index int, units int64) map[int]int64 {
	if units == 0 {
		return byIndex
	}
	if byIndex == nil {
		byIndex = map[int]int64{}
	}
	byIndex[index] = units
	return byIndex
}
