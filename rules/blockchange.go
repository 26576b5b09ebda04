package rules

import (
	"slices"
	"time"

	"github.com/ringlimit/ringlimit/internal/rules/document"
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

// BlockCounts says how many entries a [BlockChange] has affected.
type BlockCounts struct {
	Added     int `json:"added"`
	Updated   int `json:"updated"`
	Unchanged int `json:"unchanged"`
	Removed   int `json:"removed"` // no command blocks them any more
	// StillBlocked counts the entries that have lost a ban, but have another from a command or the rule file.
	StillBlocked int `json:"still_blocked,omitempty"`
}

// BlockExamples has the first few addresses behind [BlockCounts].
type BlockExamples struct {
	Added        []string `json:"added,omitempty"`
	Removed      []string `json:"removed,omitempty"`
	StillBlocked []string `json:"still_blocked,omitempty"`
}

// ParseBlockChange reads the JSON form of a BlockChange that is made at the given time. In the result, the addresses
// are canonical, sorted and distinct. The error is an *[Error].
func ParseBlockChange(body []byte, now time.Time) (BlockChange, error) {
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
