package status

import "time"

// A Raise gives one customer, or everyone, a higher limit for a while. It has exactly one of Client, Account, IP and
// Everyone.
type Raise struct {
	Client  string `json:"client,omitempty"` // a key, or its hashed name
	Account string `json:"account,omitempty"`
	IP      string `json:"ip,omitempty"`
	Rule    string `json:"rule"`

	Limit  int64     `json:"limit"`
	Burst  int64     `json:"burst,omitzero"`
	Until  time.Time `json:"until"`
	Reason string    `json:"reason,omitempty"`
	Author string    `json:"author,omitempty"`

	Entry string `json:"entry,omitempty"` // the raise's name in the admin API
	ETag  string `json:"etag,omitempty"`  // with its quotes

	Everyone bool `json:"everyone,omitzero"` // Rule is then a limit in code

	Subject Subject `json:"subject,omitzero"` // zero for everyone
}
