package lists

import "time"

// BanSource says who has made a [Ban], and so who can end it.
type BanSource string

// The sources of bans.
const (
	ManualBan   BanSource = "manual"    // from ringlimit ban, or a PUT of the entry
	ListBan     BanSource = "list"      // from a published list; see [schema.BlockChange]
	RuleFileBan BanSource = "rule_file" // from the configured rules
)

// A Ban is one source's reason to have an entry in the list blocked. The entry lasts until the last of its bans ends.
type Ban struct {
	Source BanSource `json:"source"`
	Reason string    `json:"reason,omitempty"` // of a ListBan, it is the name of the list
	Until  time.Time `json:"until,omitzero"`   // the zero Time means never
}

// BlockCounts says how many entries a [schema.BlockChange] has affected.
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
