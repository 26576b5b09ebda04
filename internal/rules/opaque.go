package rules

import "cmp"

// Opaque is the underlying type of the public rules.Set. It keeps the fields and methods of a [Set] from programs.
type Opaque = struct{ set *Set }

// Wrap returns a Set in its public form, or nil for nil.
func Wrap[Public ~Opaque](set *Set) *Public {
	if set == nil {
		return nil
	}
	return &Public{set}
}

// Unwrap reverses [Wrap].
func Unwrap[Public ~Opaque](public *Public) *Set {
	if public == nil {
		return nil
	}
	return cmp.Or(Opaque(*public).set, new(Set))
}
