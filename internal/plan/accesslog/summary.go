package accesslog

import (
	"cmp"
	"slices"
	"strings"
	"time"
)

// Summary says what was read.
type Summary struct {
	Lines    int64            `json:"lines"` // but for empty ones
	Requests int64            `json:"requests"`
	Formats  map[string]int64 `json:"formats"` // how many requests each has
	From     time.Time        `json:"from"`
	To       time.Time        `json:"to"`
	// Fractions says that some times are finer than seconds, and Durations that some requests have one.
	Fractions bool `json:"fractions"`
	Durations bool `json:"durations"`
	// Unread has the lines that are left out, and Doubts what else is wrong with the files.
	Unread []Trouble `json:"unread"`
	Doubts []Trouble `json:"doubts"`
	// Samples has the first line of each format.
	Samples []Sample `json:"samples"`

	Seconds bool `json:"-"` // some timestamps are finer than minutes
	Keys    bool `json:"-"` // some requests have a key
	// Forwarded counts a sample of the requests by where they show a client behind a proxy.
	Forwarded map[Forwarding]int64 `json:"-"`
}

func newSummary() *Summary {
	return &Summary{Formats: map[string]int64{}, Unread: []Trouble{}, Doubts: []Trouble{}, Forwarded: map[Forwarding]int64{}}
}

// A Sample shows how one line was read.
type Sample struct {
	Format      string        `json:"format"` // including its wrappers
	File        string        `json:"file"`
	Line        int64         `json:"line"`
	Time        time.Time     `json:"time"`
	Duration    time.Duration `json:"duration_ns"`
	Client      string        `json:"client"`
	ClientField string        `json:"client_field"`
	Route       string        `json:"route"`
	Status      int           `json:"status"`

	format format
}

// mostSamples bounds Summary.Samples.
const mostSamples = 8

func (s *Summary) wantsSample(f format) bool {
	return len(s.Samples) < mostSamples && !slices.ContainsFunc(s.Samples, func(known Sample) bool { return known.format == f })
}

// sample describes the request that the parser has just read.
func (p *parser) sample(r *Request, line int64) Sample {
	s := Sample{
		Format: p.format.String(), format: p.format, Line: line, Time: time.Unix(0, r.Time).UTC(), Duration: r.Duration,
		Client: cmp.Or(strings.Clone(r.Key), r.Address.String()), Route: strings.TrimSpace(r.Method + " " + r.Path), Status: r.Status,
		ClientField: cmp.Or(p.options.Address, p.values[roleAddress].name()),
	}
	if p.values[roleClient].text != "" {
		s.ClientField = p.options.Client
	}
	return s
}

// notALine is the outcome for a header, or for a piece of a line that continues. Neither is counted.
const notALine = "is not a line of the log"

// Reasons for skipping a line.
const (
	noFormat      = "has no known format"
	tooLong       = "is longer than 1 MiB"
	unfinished    = "is the start of an entry whose end is missing"
	wrongColumns  = "does not have the same number of columns as the header"
	noTimeField   = "has no time field (name it with --time)"
	noTime        = "has no valid timestamp"
	ambiguousDate = "has a date format that starts with the day or the month (use --time-format '%d/%m/%Y %T' or '%m/%d/%Y %T')"
	unknownZone   = "has an ambiguous time zone abbreviation (name the zone with --timezone)"
	noPath        = "has no path field (name it with --path)"
	noRequest     = "is not an HTTP request"
	noClient      = "does not identify the client"
	badAddress    = "has a client address that is not an IP address (name another field with --address, or a key with --client)"
	badCost       = "has a cost that is not a whole number"
)

// Doubts about a line that is read anyway.
const (
	steppedBack     = "is more than 10 minutes older than the line before; it is replayed at its own time"
	copied          = "is in a file with the same request count and times as another file; if it is a copy, its requests count twice"
	unknownUnit     = "has a duration without a known unit; the duration is ignored unless you pass --duration-unit"
	badDuration     = "has a duration that is not a plain number or is longer than a week; the duration is ignored (see --duration and --duration-unit)"
	namedHost       = "has a host name instead of an IP address; the name is used as the client's key (see --address)"
	ignoredAddress  = "has a client address that is not an IP address; only the key is used (see --address)"
	ambiguousPrefix = "starts with text that could be a prefix or part of the key; check the clients, and add any prefix to --format"
	wideKey         = "has a key that may include another field; check that --format lists every field, and have the server put quotes around the key"
	shipperTime     = "has a time field that cannot be read; @timestamp is used instead (see --time and --time-format)"
	shortList       = "has too few addresses for --skip-proxies; the first address is used"
)

// Trouble is something that is wrong with some lines, and the first of them.
type Trouble struct {
	What    string `json:"what"`
	Count   int64  `json:"count"`
	File    string `json:"file"`
	Line    int64  `json:"line"`
	Example string `json:"example"`

	line  string // of which Example is the beginning
	state state  // of the parser at that line
}

// stepBack is from when on a time that is earlier than that of the line before is taken for a clock that was set.
// Less is usual: servers write a line when its request ends, and not all at once.
const stepBack = 10 * time.Minute

// exampleBytes is how much of a line is shown.
const exampleBytes = 200

// note counts a line in a list.
func note(list *[]Trouble, t Trouble) {
	if i := slices.IndexFunc(*list, func(known Trouble) bool { return known.What == t.What }); i >= 0 {
		(*list)[i].Count += t.Count
		return
	}
	t.line = strings.Clone(t.line)
	t.Example = t.line[:min(len(t.line), exampleBytes)]
	*list = append(*list, t)
}

// skip counts a line that cannot be read.
func (s *Summary) skip(t Trouble) {
	t.Count = 1 + int64(strings.Count(t.line, "\n")) // a CSV row may span lines
	s.Lines += t.Count
	note(&s.Unread, t)
}

// cover extends the summary's time span to include t.
func (s *Summary) cover(t time.Time) {
	if s.From.IsZero() || t.Before(s.From) {
		s.From = t
	}
	if t.After(s.To) {
		s.To = t
	}
}

// add adds the summary of a part of a file. before is the number of lines that precede the part.
func (s *Summary) add(more *Summary, file string, before int64) {
	if more.Requests > 0 {
		s.cover(more.From)
		s.cover(more.To)
	}
	for _, sample := range more.Samples {
		if s.wantsSample(sample.format) {
			sample.File = file
			sample.Line += before
			s.Samples = append(s.Samples, sample)
		}
	}
	for where, n := range more.Forwarded {
		s.Forwarded[where] += n
	}
	s.Seconds = s.Seconds || more.Seconds
	s.Keys = s.Keys || more.Keys
	s.Lines, s.Requests = s.Lines+more.Lines, s.Requests+more.Requests
	s.Fractions, s.Durations = s.Fractions || more.Fractions, s.Durations || more.Durations
	for format, n := range more.Formats {
		s.Formats[format] += n
	}
	for list, troubles := range map[*[]Trouble][]Trouble{&s.Unread: more.Unread, &s.Doubts: more.Doubts} {
		for _, t := range troubles {
			t.File, t.Line = file, t.Line+before
			note(list, t)
		}
	}
}
