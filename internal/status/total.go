package status

import "time"

// Total is what a customer has used of a limit in the previous calendar period. The fields that say whose counter it
// is mean the same as in [Counter].
type Total struct {
	// Tier is the tier whose rule counts the customer now. It is empty for a client's own rule, and for a rule that has
	// been removed.
	Tier    string            `json:"tier"`
	Rule    string            `json:"rule"`
	Client  string            `json:"client,omitempty"`
	Account string            `json:"account,omitempty"`
	By      map[string]string `json:"by,omitempty"`

	Used  int64     `json:"used"`
	Start time.Time `json:"start"`
	End   time.Time `json:"end"`
}
