package rules

import (
	"hash/maphash"
	"iter"

	"github.com/ringlimit/ringlimit/internal/base/cowmap"
)

// accountGroups is the number of groups into which accountKeys divides the accounts.
const accountGroups = 256

var accountSeed = maphash.MakeSeed()

// accountKeys has the ids of the clients that name an account, by the group of that account. Most accounts have few
// keys, so a set for each account would take more memory than the clients do.
type accountKeys = cowmap.Map[uint64, cowmap.Map[string, struct{}]]

func groupOfAccount(account string) uint64 {
	return maphash.String(accountSeed, account) % accountGroups
}

// KeysOfAccount yields the ids of the clients that name the account, in no particular order.
func KeysOfAccount(set *Set, account string) iter.Seq[string] {
	return func(yield func(string) bool) {
		group := set.index.accountKeys.Get(groupOfAccount(account))
		for id := range group.Keys() {
			if set.dir.clients.table.Find(id).Account == account && !yield(id) {
				return
			}
		}
	}
}
