package rules

import (
	"slices"
	"time"

	"github.com/ringlimit/ringlimit/internal/rules/document"
)

// A BlockChange blocks or unblocks many addresses and networks at once. It is the body of PATCH /v1/blocked.
type BlockChange struct {
	Add    []string  `json:"add,omitempty"`
	Remove []string  `json:"remove,omitempty"`
	Until  time.Time `json:"until,omitzero"`   // of the added entries
	Reason string    `json:"reason,omitempty"` // of the added entries
	// Replace also removes the addresses and networks that have this Reason and are not in Add.
	Replace bool `json:"replace,omitempty"`
}

// BlockCounts says how many entries a [BlockChange] has affected.
type BlockCounts struct {
	Added     int `json:"added"`
	Updated   int `json:"updated"`
	Unchanged int `json:"unchanged"`
	Removed   int `json:"removed"`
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
	case !slices.Contains([]string{"add", "remove", "until", "reason", "replace"}, f.Key):
		r.report(f.At, f.Key, "unknown field; expected one of: add, remove, until, reason, replace")
	case f.Value.Kind == document.Null || f.Value.IsBlank():
	case f.Key == "add":
		c.Add = r.readNetworks(f.Value, f.Key)
	case f.Key == "remove":
		c.Remove = r.readNetworks(f.Value, f.Key)
	case f.Key == "until":
		c.Until = r.readTime(f.Value, f.Key)
	case f.Key == "reason":
		c.Reason = r.readReason(f.Value, f.Key)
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
