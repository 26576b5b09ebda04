// Package blocklist reads published lists of addresses and networks: text with one on each line, and the JSON form of
// the Spamhaus DROP lists.
package blocklist

import (
	"fmt"
	"net/netip"
	"strings"

	"github.com/ringlimit/ringlimit/internal/rules"
	"github.com/ringlimit/ringlimit/internal/rules/lockout"
)

// A List is the content of a published list.
type List struct {
	Networks []string // canonical and distinct, in the order of the file
	Warnings []string // signs that the file is not complete
}

// Parse reads a list. The name is for messages. A list without any address is an error, because it is probably a
// download that has failed.
func Parse(name, text string) (List, error) {
	// Files that were joined have a byte-order mark each.
	text = strings.NewReplacer("\r\n", "\n", "\r", "\n", "\ufeff", "").Replace(text)
	r := &reader{name: name, seen: map[string]bool{}}
	read := r.readLines
	if isJSON(text) {
		read = r.readJSON
	}
	if err := read(text); err != nil {
		return List{}, err
	}
	if len(r.list.Networks) == 0 {
		return List{}, fmt.Errorf("%s: has no IP address or network", name)
	}
	return r.list, nil
}

// reader collects the networks of one file.
type reader struct {
	name string
	list List
	seen map[string]bool
}

func (r *reader) readLines(text string) error {
	number := 0
	for line := range strings.Lines(text) {
		number++
		line, _, _ = strings.Cut(line, "#")
		line = strings.TrimSpace(line)
		if line == "" || line[0] == ';' {
			continue
		}
		if err := r.add(line); err != nil {
			return fmt.Errorf("%s:%d: %w", r.name, number, err)
		}
	}
	return nil
}

// add takes an address or network, which may have a comment after it.
func (r *reader) add(text string) error {
	entry, _ := rules.ListEntryFor(text)
	switch {
	case entry.IP == "":
		return fmt.Errorf("%.64q is not an IP address or network; write one per line, like 192.0.2.1 or 2001:db8::/32", text)
	case looksCutOff(text):
		return fmt.Errorf("%.64q looks cut off, because it means the huge range %s; download the list again", text, entry.IP)
	case r.seen[entry.IP]:
		return nil
	case len(r.list.Networks) == rules.MaxListEntries:
		return fmt.Errorf("is one entry too many; at most %d are allowed", rules.MaxListEntries)
	}
	r.seen[entry.IP] = true
	r.list.Networks = append(r.list.Networks, entry.IP)
	return nil
}

// looksCutOff reports whether a line has lost a digit of its prefix length, as 198.51.100.0/2 has. A list that means a
// huge network gives its first address.
func looksCutOff(line string) bool {
	network, err := netip.ParsePrefix(line)
	return err == nil && lockout.IsHuge(network) && network != network.Masked()
}
