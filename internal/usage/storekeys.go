package usage

import (
	"slices"

	"github.com/ringlimit/ringlimit/internal/rules"
	"github.com/ringlimit/ringlimit/internal/status"
	"github.com/ringlimit/ringlimit/limit"
)

// storeKeys returns the keys under which the stores for express-rate-limit, rate-limiter-flexible and
// @fastify/rate-limit count a name by default. It is a guess for the stores of version 0.6.0 and earlier, which send no
// client. A search cannot match the end of a key instead, because keys may be hashed.
func storeKeys(name string) []string {
	return []string{"rl:" + name, "rlflx:" + name, "fastify-rate-limit-" + name}
}

// storedNames returns what stands for a store's key in the names of counters. Stores mark their keys as secrets.
func (v *View) storedNames(set *rules.Set, key string) []string {
	return v.countedNames(set, &limit.Request{Key: key, Secret: v.isHashing()})
}

// foundStoreKeys returns those of [storeKeys] for which the search has found a limit in code without a client.
func (v *View) foundStoreKeys(set *rules.Set, name string, f *findings) (keys []status.Subject) {
	for _, key := range storeKeys(name) {
		names := v.storedNames(set, key)
		isOfKey := func(c foundCounter) bool {
			return c.isInCode() && c.alias.Client == "" && slices.Contains(names, c.Client)
		}
		if slices.ContainsFunc(f.counters, isOfKey) {
			keys = append(keys, status.Subject{Kind: status.KeySubject, Name: key})
		}
	}
	return keys
}
