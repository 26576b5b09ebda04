package usage_test

import (
	"context"
	"testing"

	"github.com/ringlimit/ringlimit/internal/counter"
	"github.com/ringlimit/ringlimit/internal/rules"
	"github.com/ringlimit/ringlimit/internal/status"
	"github.com/ringlimit/ringlimit/internal/usage"
	"github.com/ringlimit/ringlimit/limit"
)

func TestALookupHasOnlyTheCustomersChanges(t *testing.T) {
	w := newWorld(t, rules.PlainNames, dailyLimit+"\nclients: {ann: {account: acme}}")
	hidden := counter.HideKey("ann")
	subjects := []status.Subject{
		key("ann"), key(hidden), key("bob"), key("acme"), account("acme"), account("192.0.2.1"),
		address("192.0.2.1"), address("192.0.2.2"), address("192.0.2.0/24"),
		address("2001:db8:0:1::"), address("2001:db8:0:1::/64"), address("2001:db8:0:2::/64"), address("2001:db8::/56"),
	}
	w.changeView(func(cfg *usage.Config) {
		cfg.Recent = func(context.Context) (recent status.Recent) {
			for _, s := range subjects {
				recent.Changes = append(recent.Changes, status.Change{Subjects: []status.Subject{s}})
			}
			return recent
		}
	})
	changesOf := func(subject status.Subject) (texts []string) {
		for _, c := range w.find(subject, limit.Request{}).Changes {
			texts = append(texts, string(c.Subjects[0].Kind)+" "+c.Subjects[0].Name)
		}
		return texts
	}
	expect(t, "a key", changesOf(key("ann")), "key ann", "key "+hidden, "account acme")
	expect(t, "an account", changesOf(account("acme")), "account acme")
	expect(t, "IPv4", changesOf(address("::ffff:192.0.2.1")), "address 192.0.2.1", "address 192.0.2.0/24")
	expect(t, "IPv6", changesOf(address("2001:DB8:0:1::5")), "address 2001:db8:0:1::", "address 2001:db8:0:1::/64", "address 2001:db8::/56")
}
