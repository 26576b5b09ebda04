package descriptor

import (
	"encoding/csv"
	"fmt"
	"strings"

	"github.com/ringlimit/ringlimit/internal/algorithm"
)

// Parse reads a descriptor that is written like plan=free,user=ann. A pair that contains a comma
// needs double quotes around it.
func Parse(text string) (Descriptor, error) {
	list := csv.NewReader(strings.NewReader(text))
	list.TrimLeadingSpace = true
	lines, err := list.ReadAll()
	if err != nil || len(lines) != 1 {
		return Descriptor{}, fmt.Errorf("%.100q is not a list of pairs; write it like plan=free,user=ann", text)
	}
	var d Descriptor
	for _, pair := range lines[0] {
		key, value, _ := strings.Cut(pair, "=")
		d.Pairs = append(d.Pairs, Pair{Key: key, Value: value})
	}
	return d, nil
}

// ParseRequest returns the call with descriptors that are written like plan=free,user=ann.
func ParseRequest(domain string, texts []string) (*Request, error) {
	req := &Request{Domain: domain}
	for _, text := range texts {
		d, err := Parse(text)
		if err != nil {
			return nil, err
		}
		req.Descriptors = append(req.Descriptors, d)
	}
	return req, nil
}

// Counters returns the counters that a descriptor can use, as charges without a mode or cost. There
// is none if no limit applies. A monthly limit has two, because the server decides whether it follows
// the calendar; see [Request.CalendarMonth].
func (d *Domain) Counters(domain string, pairs []Pair) []algorithm.Charge {
	var s Status
	if d.find(&Descriptor{Pairs: pairs}, &s) != nil || !s.Counts() {
		return nil
	}
	var charges []algorithm.Charge
	for l := s.Limit; l != nil; l = l.byCalendar {
		name := nameCounter(domain, pairs, s.Entry, &l.Rule.Spec)
		charges = append(charges, algorithm.Charge{Counter: name[:], Rule: l.Rule})
	}
	return charges
}
