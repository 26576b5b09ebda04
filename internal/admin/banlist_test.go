package admin

import (
	"slices"
	"testing"
	"time"

	"github.com/ringlimit/ringlimit/internal/rules"
)

func TestTheOrderOfBansLastsUntilOneEnds(t *testing.T) {
	const file = "blocked: [{client: a, until: 2099-01-02}, {client: b, until: 2099-01-01}, {client: c}]"
	set, err := rules.Parse("rules.yaml", []byte(file))
	if err != nil {
		t.Fatal(err)
	}
	end := time.Date(2099, 1, 1, 0, 0, 0, 0, time.UTC)
	order := orderBans(nil, set, end.Add(-time.Hour)) // a key is never in a published list, so no node is asked
	if !order.isCurrent(set, end.Add(-1)) || order.isCurrent(set, end) || order.isCurrent(new(rules.Set), end.Add(-1)) {
		t.Errorf("the order %+v must last until %v, and only for its rules", order, end)
	}
	order = orderBans(nil, set, end)
	if !slices.Equal(order.names, []string{"client=a", "client=c"}) || order.isCurrent(set, end.Add(-1)) {
		t.Errorf("after the first end: %+v", order)
	}
}
