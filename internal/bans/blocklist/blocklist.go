// Package blocklist reads lists of clients to ban: text with an address or network on each line, the JSON form of the
// Spamhaus DROP lists, and CSV files with the clients in one column.
package blocklist

import (
	"fmt"
	"iter"
	"net/netip"
	"strings"

	"github.com/ringlimit/ringlimit/internal/bans/lockout"
	"github.com/ringlimit/ringlimit/internal/rules"
	"github.com/ringlimit/ringlimit/internal/rules/schema"
)

// A List is the content of a published list.
type List struct {
	Networks []string // canonical and distinct, in the order of the file
	Keys     []string // distinct; only a CSV file can have any
	Header   string   // the name of the column with the clients, if the file has a header
	Warnings []string // signs that the file is not complete
}

// Parse reads a list. The name is for messages. A list without any client is an error, because it is probably a
// download that has failed. With a columnName, the text must be a CSV file with that name in its header. Without one, the
// first column of a CSV file has the clients.
func Parse(name, text, columnName string) (List, error) {
	// Files that were joined have a byte-order mark each.
	text = strings.NewReplacer("\r\n", "\n", "\r", "\n", "\ufeff", "").Replace(text)
	r := &reader{name: name, columnName: strings.TrimSpace(columnName), seen: map[string]bool{}}
	read := r.readCSV
	switch {
	case columnName != "":
	case isJSON(text):
		read = r.readJSON
	case hasOnlyAddresses(text):
		read = r.readLines
	}
	if err := read(text); err != nil {
		return List{}, err
	}
	if len(r.seen) == 0 {
		return List{}, fmt.Errorf("%s: has no IP address, network or key", name)
	}
	return r.list, nil
}

// reader collects the clients of one file.
type reader struct {
	name       string
	columnName string // empty for the first column
	list       List
	seen       map[string]bool
}

// listLines yields the lines of a published list with their numbers, without comments and empty lines.
func listLines(text string) iter.Seq2[int, string] {
	return func(yield func(int, string) bool) {
		number := 0
		for line := range strings.Lines(text) {
			number++
			line, _, _ = strings.Cut(line, "#")
			line = strings.TrimSpace(line)
			if line != "" && line[0] != ';' && !yield(number, line) {
				return
			}
		}
	}
}

func hasOnlyAddresses(text string) bool {
	for _, line := range listLines(text) {
		if !isAddress(line) {
			return false
		}
	}
	return true
}

func (r *reader) readLines(text string) error {
	for number, line := range listLines(text) {
		if err := r.add(line); err != nil {
			return fmt.Errorf("%s:%d: %w", r.name, number, err)
		}
	}
	return nil
}

// add takes an address or network, which may have a comment after it.
func (r *reader) add(text string) error {
	entry, _ := schema.ListEntryFor(text)
	switch {
	case entry.IP == "":
		return fmt.Errorf("%.64q is not an IP address or network; write one per line, like 192.0.2.1 or 2001:db8::/32", text)
	case looksCutOff(text):
		return fmt.Errorf("%.64q looks cut off, because it means the huge range %s; download the list again", text, entry.IP)
	}
	return r.appendNew(&r.list.Networks, entry.IP)
}

// appendNew appends a network or a key to its list, unless the file has had it before.
func (r *reader) appendNew(list *[]string, client string) error {
	switch {
	case r.seen[client]:
		return nil
	case len(r.seen) == rules.MaxListEntries:
		return fmt.Errorf("is one entry too many; at most %d are allowed", rules.MaxListEntries)
	}
	r.seen[client] = true
	*list = append(*list, client)
	return nil
}

// looksCutOff reports whether a line has lost a digit of its prefix length, as 198.51.100.0/2 has. A list that means a
// huge network gives its first address.
func looksCutOff(line string) bool {
	network, err := netip.ParsePrefix(line)
	return err == nil && lockout.IsHuge(network) && network != network.Masked()
}
