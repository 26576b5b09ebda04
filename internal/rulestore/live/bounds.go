package live

import (
	"errors"

	"github.com/ringlimit/ringlimit/internal/rulestore/replicated"
)

// Bounds on what a store holds. What is written here stays below half of the
// latter two, so that the two sides of a partition still fit together. Half of MaxEntries is enough
// for the most entities of every kind at once, with their records and the tombstones that are kept.
const (
	MaxBody    = replicated.MaxBody    // 16 MiB in one entity; package rules bounds what may be written far lower
	MaxEntries = replicated.MaxEntries // 4,000,000, tombstones and records included
	MaxBytes   = replicated.MaxBytes   // 256 MiB in all names and bodies
	maxNode    = replicated.MaxNode
	maxCount   = replicated.MaxCount
	// maxLead is how far the count of an entry may be above the store's highest, and above maxTicks:
	// more than any partition can have written. Else one made-up entry could use up
	// all counts, and nobody could ever write again.
	maxLead = 1 << 32
)

// Errors of writes. Those of a body are package rules'.
var (
	// ErrPrecondition means that the entity is not what the writer took it for.
	ErrPrecondition = errors.New("the precondition failed: the entry has changed or does not exist; read it again and retry")
	// ErrNotFound means that there is nothing to delete.
	ErrNotFound = errors.New("no entry has this name")
	// ErrInUse means that clients or accounts are in the tier.
	ErrInUse = errors.New("the tier still has clients; move them to another tier first")
	// ErrFull means that the entities are too large in total, or too many together with the deleted ones that are kept.
	ErrFull = errors.New("there are too many tiers, clients and entries of blocked and exempt, or they are too large in total")
)
