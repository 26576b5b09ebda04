package match_test

import (
	"fmt"
	"slices"
	"strings"
	"testing"

	"github.com/ringlimit/ringlimit/internal/customer"
)

func expectKeys(t *testing.T, set *Set, account string, want ...string) {
	t.Helper()
	if got := slices.Sorted(set.KeysOfAccount(account)); !slices.Equal(got, want) {
		t.Errorf("the account %q has the keys %q, want %q", account, got, want)
	}
}

func TestKeysOfAnAccountFollowChanges(t *testing.T) {
	before := parseAccounts(t, accountsFile)
	after, _ := before.WithLenient(map[EntityName][]byte{
		{Kind: ClientEntity, Name: "key1"}: []byte(`{"account":"solo"}`),
		{Kind: ClientEntity, Name: "key2"}: nil,
		{Kind: ClientEntity, Name: "key3"}: []byte(`{"tier":"internal"}`),
		{Kind: ClientEntity, Name: "key5"}: []byte(`{"account":"acme"}`),
	})
	expectKeys(t, before, "acme", "key1", "key2", "key4")
	expectKeys(t, before, "solo", "key3")
	expectKeys(t, after, "acme", "key4", "key5")
	expectKeys(t, after, "solo", "key1")
	expectKeys(t, after, "")

	namer := customer.NewNamer(HashedNames, [16]byte{1})
	expectKeys(t, after.HashingNames(namer), "acme", "key5", namer.Hash("key4"))
}

func TestAccountsOfOneGroupKeepTheirKeysApart(t *testing.T) {
	const accounts = 2 * AccountGroups
	var file strings.Builder
	file.WriteString("tiers: {default: []}\nclients:\n")
	for i := range accounts {
		fmt.Fprintf(&file, "  key%d: {account: account%[1]d}\n", i)
	}
	set := parseAccounts(t, file.String())
	for i := range accounts {
		expectKeys(t, set, fmt.Sprint("account", i), fmt.Sprint("key", i))
	}
}
