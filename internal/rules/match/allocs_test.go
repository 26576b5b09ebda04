//go:build !race

package match_test

import (
	"testing"

	"github.com/ringlimit/ringlimit/internal/customer"
	"github.com/ringlimit/ringlimit/limit"
)

// The race detector has pools forget some of what they are given.
func TestHashedNamesAllocateNothing(t *testing.T) {
	s := parse(t, secretClients).HashingNames(customer.NewNamer(HashedNames, namingKey))
	for _, key := range []string{"sk_live_1", "cust_42", "nobody"} {
		for _, secret := range []bool{true, false} {
			req, m := limit.Request{Key: key, Secret: secret}, new(Matches)
			if n := testing.AllocsPerRun(100, func() { _ = s.Match(&req, m) }); n > 0 {
				t.Errorf("%s, secret %t: %v allocations", key, secret, n)
			}
		}
	}
}

func TestCapitalsAllocateNothing(t *testing.T) {
	s := parse(t, mixedCase)
	for _, route := range []string{"GET /api/users/Ann", "POST /resetPassword", "POST /LOGIN"} {
		req, m := limit.Request{Key: "k", Route: route}, new(Matches)
		if n := testing.AllocsPerRun(100, func() { _ = s.Match(&req, m) }); n > 0 {
			t.Errorf("%s: %v allocations", route, n)
		}
	}
}
