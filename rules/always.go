package rules

import (
	"unique"

	"github.com/ringlimit/ringlimit/internal/rules/document"
)

// dimension returns the dimension in which the rule competes. A rule with always: true has a
// dimension of its own, so a search needs no special case for it. The dimension includes the rule's
// name: a tier's "monthly" replaces the default tier's "monthly" if both have always: true.
func (d *ruleDraft) dimension() dimension {
	dim := dimensionOf(d.by)
	if !d.always {
		return dim
	}
	key := appendPart([]byte(dim.Value()), "") // no label is empty
	return unique.Make(string(appendPart(key, d.name)))
}

func (d *ruleDraft) setAlways(field string, n *document.Value) {
	d.always, _ = d.boolean(n, document.Join(d.path, field))
}

// checkAlways refuses a priority that would have no effect.
func (d *ruleDraft) checkAlways() {
	if d.always && d.priority != 0 {
		d.refuse("priority", "has no effect with always: true, because the rule competes with no other rule; remove one of them")
	}
}
