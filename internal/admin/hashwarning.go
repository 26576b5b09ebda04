package admin

import (
	"encoding/json"
	"slices"
	"strings"

	"github.com/ringlimit/ringlimit"
	"github.com/ringlimit/ringlimit/front/adminfront"
	"github.com/ringlimit/ringlimit/internal/level"
	"github.com/ringlimit/ringlimit/membership"
	"github.com/ringlimit/ringlimit/rules"
)

// warningsAboutHash warns if a new entry was stored under a hash that the caller did not ask for, and some members
// apply such an entry only to secret keys.
func warningsAboutHash(members []membership.Member, c adminfront.Change, written ringlimit.Written) []string {
	isNew := written.Was == nil && written.Is != nil
	isHashed := strings.Count(written.Name, rules.HashedPrefix) > strings.Count(c.Entity.Name, rules.HashedPrefix)
	isOlder := func(m membership.Member) bool { return !level.Has(m.Level, level.HashedEntries) }
	if !isNew || !isHashed || !slices.ContainsFunc(members, isOlder) {
		return nil
	}
	var asked struct {
		Secret bool `json:"secret"`
	}
	if json.Unmarshal(c.Body, &asked) == nil && asked.Secret {
		return nil
	}
	return []string{"the entry is stored under the hash of its key, and nodes before " + level.Release(level.HashedEntries) +
		` apply it only to requests that mark the key as secret; if this key is not secret, delete the entry and write it with "secret": false`}
}
