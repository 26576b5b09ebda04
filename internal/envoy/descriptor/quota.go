package descriptor

import "slices"

// The descriptor keys with which Envoy AI Gateway identifies the model of a quota.
const (
	BackendKey = "backend_name"
	ModelKey   = "model_name_override"
)

// Model is a model at one backend. The zero value means that a descriptor names neither.
type Model struct{ Backend, Name string }

// Model returns the model that the descriptor names.
func (d *Descriptor) Model() (m Model) {
	for _, p := range d.Pairs {
		switch p.Key {
		case BackendKey:
			m.Backend = p.Value
		case ModelKey:
			m.Name = p.Value
		}
	}
	return m
}

// quotaGroup is the quotas of a request that apply together, such as a tenant's share of a model and that
// model's total. A request passes if one group has room in all of its quotas.
type quotaGroup struct {
	model   Model
	pairs   []Pair // identify a group that has no model
	members []int  // indexes of descriptors
}

// joinGroup adds the i-th descriptor to its quota group.
func (q *decision) joinGroup(i int) {
	d := &q.req.Descriptors[i]
	model := d.Model()
	k := slices.IndexFunc(q.groups, func(g quotaGroup) bool {
		return q.req.QuotaGroups && g.model == model && (model != Model{} || slices.Equal(g.pairs, d.Pairs))
	})
	if k < 0 {
		k = len(q.groups)
		q.groups = append(q.groups, quotaGroup{model: model, pairs: d.Pairs})
	}
	q.groups[k].members = append(q.groups[k].members, i)
	q.statuses[i].group = k
}

func (q *decision) exhausted(g quotaGroup) bool {
	return slices.ContainsFunc(g.members, func(i int) bool { return q.statuses[i].Over() })
}

// quotasExhausted reports whether the request has quota groups, and none of them has room.
func (q *decision) quotasExhausted() bool {
	for _, g := range q.groups {
		if !q.exhausted(g) {
			return false
		}
	}
	return len(q.groups) > 0
}

// markExhausted sets Status.Exhausted.
func (q *decision) markExhausted() {
	for _, g := range q.groups {
		exhausted := q.exhausted(g)
		for _, i := range g.members {
			q.statuses[i].Exhausted = exhausted
		}
	}
}
