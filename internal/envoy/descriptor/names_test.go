package descriptor

import "testing"

// brackets is a Hasher whose hashes can be read.
type brackets struct{}

func (brackets) Hash(value string) string { return "<" + value + ">" }

// planAndUser returns a domain with one limit, for plan=free and any user.
func planAndUser() (d *Domain, user *Entry) {
	user = fixed("user", 1)
	return NewDomain("web", []*Entry{{Pair: Pair{"plan", "free"}, Entries: []*Entry{user}}}), user
}

func TestNamesOfAnEntry(t *testing.T) {
	d, user := planAndUser()
	ann := pairs("plan=free,user=ann")
	var removed *Domain
	for _, c := range []struct{ got, want string }{
		{user.Name(), "plan_free.user"},
		{user.Path(), "plan=free,user"},
		{user.Limit.Rule.Tier, "domain:web"},
		{user.HashedName(nil), "plan_free.user"},
		{d.HashedRuleName(user.Name(), brackets{}), "plan_<free>.user"},
		{d.HashedRuleName("override", brackets{}), "override"},
		{d.HashedRuleName("plan_gold.user", brackets{}), "<plan_gold.user>"},
		{removed.HashedRuleName(user.Name(), brackets{}), "<plan_free.user>"},
		{match(t, d, ann)[0].Client(ann, func(p Pair) string { return brackets{}.Hash(p.Value) }), "plan=free,user=<ann>"},
	} {
		if c.got != c.want {
			t.Errorf("got %q, want %q", c.got, c.want)
		}
	}
}

func TestMetricNamesHaveValuesOnlyOnRequest(t *testing.T) {
	for _, c := range []struct {
		change func(plan, user *Entry)
		want   string
		fixed  bool
	}{
		{func(_, _ *Entry) {}, "plan.user_a*", true},
		{func(plan, _ *Entry) { plan.ValueToMetric = true }, "plan_free.user_a*", false},
		{func(_, user *Entry) { user.ValueToMetric = true }, "plan.user_ann", false},
		{func(_, user *Entry) { user.DetailedMetric = true }, "plan_free.user_ann", false},
		{func(_, user *Entry) { user.DetailedMetric, user.ShareThreshold = true, true }, "plan_free.user_a*", false},
	} {
		user := fixed("user", 1)
		user.Value = "a*"
		plan := &Entry{Pair: Pair{Key: "plan"}, Entries: []*Entry{user}}
		c.change(plan, user)
		ann := pairs("plan=free,user=ann")
		status := match(t, NewDomain("web", []*Entry{plan}), ann)[0]
		got := status.MetricNameFunc(ann, func(p Pair) Pair { return p })
		if isFixed := status.HasFixedName(); got != c.want || isFixed != c.fixed {
			t.Errorf("got %q, %v; want %q, %v", got, isFixed, c.want, c.fixed)
		}
	}
}
