package peerpb

import "google.golang.org/protobuf/reflect/protoreflect"

// Limits on the entries of one field, added up over a whole message. They are above what any node
// sends, and apply before a message is decoded. Receivers check their exact limits afterwards.
const (
	maxSubmessages = 1 << 17 // twice the most partitions
	maxColumn      = 1 << 20 // numbers or byte strings
)

// MaxEntries returns the most entries that a repeated field of this protocol may have.
func MaxEntries(field protoreflect.FieldDescriptor) int {
	if field.Message() != nil {
		return maxSubmessages
	}
	return maxColumn
}
