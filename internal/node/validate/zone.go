package validate

import (
	"fmt"
	"strings"
	"unicode"
)

// maxZone is the length of the longest DNS name, so that every host name can be a zone.
const maxZone = 253

// Zone checks the name of a node's zone, which may be empty. It returns the name in lowercase and without extra
// spaces, because two spellings of one zone would let both copies of a counter end up in that zone.
//
// Most punctuation is refused, which catches lists and unexpanded variables such as $(ZONE).
func (c Checker) Zone(name string) (string, error) {
	name = strings.TrimSpace(name)
	if strings.HasPrefix(name, "-") {
		return "", fmt.Errorf("%.64q looks like a flag; is the zone's name missing?", name)
	}
	for _, r := range name {
		if !unicode.IsLetter(r) && !unicode.IsDigit(r) && !strings.ContainsRune(" -_.:/", r) {
			return "", fmt.Errorf("%.64q contains %q; want one name of letters, digits, spaces and the characters -_.:/, such as eu-west-1a", name, r)
		}
	}
	zone := strings.ToLower(strings.Join(strings.Fields(name), " "))
	if len(zone) > maxZone {
		return "", fmt.Errorf("has %d bytes; at most %d are allowed", len(zone), maxZone)
	}
	return zone, nil
}
