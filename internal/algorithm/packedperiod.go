package algorithm

// A PackedPeriod has the State of a calendar window and its Total in the three words that the State alone would take.
// That works because both have their borders in common, and because counts rarely need a whole word.
//
// Without a Total, the words are the State's A, B and C. With one, they have these fields, from the highest bit down:
//
//	word 0   hours of the total's period (14), hours of the next period (14), delay of the State's end (36)
//	word 1   end of the total's period in quarters of an hour (24), the total's usage (40)
//	word 2   form (2), the total's returned units (22), the State's count (40)
type PackedPeriod [3]int64

// The form says which window the State has.
const (
	plainForm   = iota // any; there is no Total
	idleForm           // none
	endedForm          // the total's period
	runningForm        // the period after it
)

const (
	hoursBits    = 14
	delayBits    = 36 // nanoseconds; see maxTransit
	countBits    = 40
	returnedBits = 22
	formShift    = countBits + returnedBits

	minutesPerHour    = 60
	minutesPerQuarter = 15 // every time zone has its midnight at a full quarter of an hour
)

// PackPeriod packs a state and a total. If the total does not fit, it packs only the state, and returns false.
func PackPeriod(s *State, t Total) (_ PackedPeriod, fits bool) {
	plain := PackedPeriod{s.A, s.B, s.C}
	if !t.Exists() {
		return plain, true
	}
	form, delay := int64(idleForm), s.B
	switch s.A {
	case t.start.nanos():
		form, delay = endedForm, s.B-t.end.nanos()
	case t.end.nanos():
		form, delay = runningForm, s.B-t.keptUntil.nanos()
	}
	hours := int64(t.end-t.start) / minutesPerHour
	nextHours := int64(t.keptUntil-t.end) / minutesPerHour
	packed := PackedPeriod{
		(hours<<hoursBits|nextHours)<<delayBits | delay,
		int64(t.end/minutesPerQuarter)<<countBits | t.Used,
		form<<formShift | t.returned<<countBits | s.C,
	}
	start, end := packed.Window()
	if start != s.A || end != s.B || packed.Count() != s.C || packed.Total() != t {
		return plain, false
	}
	return packed, true
}

// field returns so many bits of a word, above the given number of lower bits.
func field(word int64, above, bits uint) int64 { return word >> above & (1<<bits - 1) }

func (p *PackedPeriod) form() int64 { return field(p[2], formShift, 2) }

func (p *PackedPeriod) borders() (start, end, keptUntil minute) {
	end = minute(field(p[1], countBits, 64-countBits)) * minutesPerQuarter
	start = end - minute(field(p[0], delayBits+hoursBits, hoursBits))*minutesPerHour
	keptUntil = end + minute(field(p[0], delayBits, hoursBits))*minutesPerHour
	return start, end, keptUntil
}

// Window returns the State's A and B.
func (p *PackedPeriod) Window() (start, end int64) {
	if p.form() == plainForm {
		return p[0], p[1]
	}
	first, second, third := p.borders()
	delay := field(p[0], 0, delayBits)
	switch p.form() {
	case runningForm:
		return second.nanos(), third.nanos() + delay
	case endedForm:
		return first.nanos(), second.nanos() + delay
	}
	return 0, 0
}

// Count returns the State's C.
func (p *PackedPeriod) Count() int64 {
	if p.form() == plainForm {
		return p[2]
	}
	return field(p[2], 0, countBits)
}

// Total returns the total, or the zero Total.
func (p *PackedPeriod) Total() (t Total) {
	if p.form() == plainForm {
		return Total{}
	}
	t.Used = field(p[1], 0, countBits)
	t.returned = field(p[2], countBits, returnedBits)
	t.start, t.end, t.keptUntil = p.borders()
	return t
}

// Recount replaces the State if only its count differs, which is quicker than PackPeriod. It reports whether it has.
func (p *PackedPeriod) Recount(s *State) bool {
	start, end := p.Window()
	if s.A != start || s.B != end || s.C>>countBits != 0 {
		return false
	}
	p[2] += s.C - p.Count()
	return true
}
