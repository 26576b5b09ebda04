package schema

import (
	"fmt"
	"slices"
	"strings"
	"time"

	"github.com/ringlimit/ringlimit/internal/rules/document"
	"github.com/ringlimit/ringlimit/internal/transport/address"
)

// A BlockChange blocks or unblocks many addresses and networks at once. It is the body of PATCH /v1/blocked.
//
// The Reason names a published list, and the change adds and removes only that list's bans. Without a Reason, it
// removes a ban that has no reason, or else the only ban that commands have put on the address.
type BlockChange struct {
	Add    []string  `json:"add,omitempty"`
	Remove []string  `json:"remove,omitempty"`
	Until  time.Time `json:"until,omitzero"` // of the added entries
	Reason string    `json:"reason,omitempty"`
	// Replace also removes the list's addresses and networks that are not in Add. If Add is empty, it also removes
	// those that were blocked by hand with this Reason.
	Replace bool `json:"replace,omitempty"`
	// DryRun reports what the change would do, but changes nothing.
	DryRun bool `json:"dry_run,omitempty"`
}

// ReadBlockChange reads the JSON form of a BlockChange that is made at the given time. In the result, the addresses
// are canonical, sorted and distinct. The error is an *[Error].
func ReadBlockChange(body []byte, now time.Time) (BlockChange, error) {
	r := &reader{file: string(BlockedEntity), json: true}
	v := r.parseJSON(body, 2*MaxListEntries+document.MaxEntityValues)
	if r.found > 0 {
		return BlockChange{}, r.err()
	}
	var c BlockChange
	fields, _ := r.entries(v, "", `{"add":["192.0.2.0/24"]}`)
	for _, f := range fields {
		r.readBlockChangeField(&c, f)
	}
	if c.Replace && c.Reason == "" {
		r.report(v.At, "replace", "needs a reason, which says which entries to replace")
	}
	if (ListEntry{Until: c.Until}).Expired(now) {
		r.report(v.At, "until", "is in the past; give a later time")
	}
	if r.found > 0 {
		return BlockChange{}, r.err()
	}
	return c, nil
}

func (r *reader) readBlockChangeField(c *BlockChange, f document.Member) {
	switch {
	case !slices.Contains([]string{"add", "remove", "until", "reason", "replace", "dry_run"}, f.Key):
		r.report(f.At, f.Key, "unknown field; expected one of: add, remove, until, reason, replace, dry_run")
	case f.Value.Kind == document.Null || f.Value.IsBlank():
	case f.Key == "add":
		c.Add = r.readNetworks(f.Value, f.Key)
	case f.Key == "remove":
		c.Remove = r.readNetworks(f.Value, f.Key)
	case f.Key == "until":
		c.Until = r.readTime(f.Value, f.Key)
	case f.Key == "reason":
		c.Reason = r.readReason(f.Value, f.Key)
	case f.Key == "dry_run":
		c.DryRun, _ = r.boolean(f.Value, f.Key)
	default:
		c.Replace, _ = r.boolean(f.Value, f.Key)
	}
}

func (r *reader) readNetworks(v *document.Value, field string) []string {
	items, _ := r.items(v, field, `["192.0.2.0/24"]`)
	if len(items) > MaxListEntries {
		r.report(v.At, field, "has %d entries; at most %d are allowed", len(items), MaxListEntries)
		return nil
	}
	networks := make([]string, len(items))
	for i, item := range items {
		networks[i] = r.readNetwork(item, indexed(field)(i))
	}
	slices.Sort(networks)
	return slices.Compact(networks)
}

// NotANetwork is the problem with a text that should have been an IP address or network.
const NotANetwork = "is not an IP address or network; write it like 192.0.2.1, 192.0.2.0/24 or 2001:db8::/32"

// HostSuffix ends the IP of an entry for a single IPv6 address. Without a prefix length, an IPv6 address stands
// for its client's whole network.
const HostSuffix = "/128"

const (
	byteOrderMark = "\ufeff"
	commentMarks  = "#;"
)

// ListEntryFor returns the entry for an IP address or network, or else for a client's key. The argument may be
// a line of a published list, with a comment after the address. It is an error if the argument was probably not
// meant as a key, such as a mistyped address or a line that has only a comment.
func ListEntryFor(addressOrKey string) (ListEntry, error) {
	line := strings.TrimRight(strings.TrimPrefix(addressOrKey, byteOrderMark), "\r\n")
	if ip, ok := parseListedIP(line); ok {
		return ListEntry{IP: ip}, nil
	}
	if hasComment(line) {
		return ListEntry{}, fmt.Errorf("%.64q has a comment, but no valid IP address or network before it", line)
	}
	isBlank := addressOrKey != "" && strings.TrimSpace(line) == ""
	if isBlank || address.CutKeyPrefix(line) != line || ResemblesAddress(line) {
		return ListEntry{}, fmt.Errorf("%.64q %s", address.CutKeyPrefix(line), NotANetwork)
	}
	return ListEntry{Client: line}, nil
}

// parseListedIP returns the canonical form of the address or network in a line of a list.
func parseListedIP(line string) (ip string, ok bool) {
	text, rest := cutFirstField(line)
	network, ok := address.ParsePrefix(text)
	switch {
	case !ok || !isNote(rest):
		return "", false
	case strings.IndexAny(rest, commentMarks) == 0 && !strings.Contains(text, "/"): // a key, such as 192.0.2.1#alice
		return "", false
	case network.Addr().Is6() && strings.HasSuffix(text, HostSuffix):
		return network.String(), true
	}
	return address.NetworkText(network), true
}

func cutFirstField(line string) (field, rest string) {
	line = strings.TrimSpace(strings.TrimPrefix(line, byteOrderMark))
	line = strings.TrimSpace(address.CutKeyPrefix(line))
	end := strings.IndexAny(line, commentMarks+", \t\r\n\u00a0")
	if end < 0 {
		return line, ""
	}
	return line[:end], line[end:]
}

// isNote reports whether the text after an address can be ignored, because it is a comment or a column with a
// count. Other text may be a netmask or more addresses.
func isNote(rest string) bool {
	if strings.ContainsAny(rest, "\r\n") {
		return false
	}
	if strings.HasPrefix(rest, "\t") {
		rest = strings.TrimLeft(rest, "\t0123456789")
	}
	rest = strings.TrimSpace(rest)
	if comment, found := strings.CutPrefix(rest, ";"); found {
		next, _ := cutFirstField(comment)
		_, isAddress := address.ParsePrefix(next)
		return !isAddress
	}
	return rest == "" || rest[0] == '#'
}

func hasComment(line string) bool {
	for word := range strings.FieldsSeq(line) {
		if strings.Trim(word, commentMarks) == "" {
			return true
		}
	}
	return false
}

// ResemblesAddress reports whether a line starts with an address or network, which may be mistyped or in quotes.
func ResemblesAddress(line string) bool {
	if !strings.ContainsAny(line, ".:") {
		return false
	}
	field, _ := cutFirstField(strings.TrimPrefix(strings.TrimSpace(line), "- "))
	field = strings.Trim(field, "\"'\u201c\u201d\u200b")
	_, isValid := address.ParsePrefix(field)
	return isValid || address.LooksBroken(field) || address.IsForeignNetwork(field)
}
