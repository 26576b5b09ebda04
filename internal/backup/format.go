// Package backup saves a cluster's rules and counters in a file, and restores them; see [Backups].
// internal/backup/DESIGN.md describes the format.
package backup

import (
	"fmt"
	"time"

	"github.com/ringlimit/ringlimit/internal/rules"
	"github.com/ringlimit/ringlimit/internal/rulestore/live"
)

// Format is the first line of a backup.
const Format = formatPrefix + "1"

const formatPrefix = "ringlimit-backup/"

// After the first line, a backup is a sequence of frames. A frame is its kind, the length of its content in four
// little-endian bytes, and the content. The kinds come in this order.
const (
	headerFrame   = 'H' // the Header in JSON; exactly one
	ruleFrame     = 'R' // the kind and the name of an item of the rules, each after its length, and then its body
	countersFrame = 'C' // a Block
	partialFrame  = 'P' // why counters may be missing; only in a partial backup, which version 0.4.0 therefore refuses
	endFrame      = 'Z' // the SHA-256 of all bytes before this frame; exactly one
	failureFrame  = 'F' // in place of any other frame: why the node could not finish the backup
)

const (
	frameHead = 1 + 4
	maxFrame  = 32 << 20 // one counter with a full log has 10 MB
	maxReason = 1 << 10  // of a partial backup
)

// Header describes the cluster that a backup was taken from.
type Header struct {
	ID      string    `json:"id"` // differs for each backup
	Created time.Time `json:"created"`

	// These settings affect the names of counters.
	Names          string `json:"names"`
	IgnorePathCase bool   `json:"ignore_path_case"`
	IPv6Prefix     int    `json:"ipv6_prefix"`

	// Naming is nil unless the cluster hashes names.
	Naming *live.Naming `json:"naming,omitempty"`

	// PublicKeys says that the readable keys in the rules are no credentials, because the cluster has hidden the others.
	PublicKeys bool `json:"public_keys,omitempty"`

	// BanSources is in the header because version 0.4.0 ignores unknown fields, but refuses unknown kinds of rules.
	BanSources live.BanSources `json:"ban_sources,omitzero"`
	// Raises is in the header for the same reason. Version 0.5.0 restores such a backup without its raises.
	Raises []rules.Raise `json:"raises,omitempty"`
	// RaisesForEveryone is apart from Raises, so that version 0.7.0 does not restore them as raises without a customer.
	RaisesForEveryone []rules.Raise `json:"raises_for_everyone,omitempty"`
}

// AddRaise adds a raise to the list that it belongs in.
func (h *Header) AddRaise(r rules.Raise) {
	if r.Everyone {
		h.RaisesForEveryone = append(h.RaisesForEveryone, r)
	} else {
		h.Raises = append(h.Raises, r)
	}
}

// FileError means that a file is not a complete backup which this version can read.
type FileError struct{ Reason string }

func (e *FileError) Error() string { return e.Reason }

func damaged(format string, args ...any) error {
	return &FileError{"the backup is damaged: " + fmt.Sprintf(format, args...)}
}

// ConflictError means that a cluster cannot take a backup in its present state.
type ConflictError struct{ Reason string }

func (e *ConflictError) Error() string { return e.Reason }
