package gate

import "testing"

func identity(t testing.TB, c IdentityConfig) *Identity {
	t.Helper()
	id, err := NewIdentity(c)
	if err != nil {
		t.Fatal(err)
	}
	return id
}
