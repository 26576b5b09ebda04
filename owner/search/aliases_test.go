package search

import (
	"strconv"
	"testing"
	"time"
)

func TestAliasesOfUsedUpCountersOutlastAFlood(t *testing.T) {
	var aliases Aliases
	described := 0
	note := func(now int64, client string, usedUp bool) {
		use := AliasUse{Counter: []byte("rl:" + client), Client: client, UsedUp: usedUp, ResetAfter: time.Hour}
		aliases.Note(now, &use, func() Alias {
			described++
			return Alias{Client: client}
		})
	}
	note(0, "frank", true)
	note(1, "frank", true)
	if described != 1 {
		t.Errorf("a known alias was described %d times", described)
	}
	for i := range 4 * aliasSets * aliasWays {
		note(2, strconv.Itoa(i), false)
	}
	frank := &Query{Clients: []string{"frank"}}
	if found := aliases.Of(3, frank); len(found) != 1 {
		t.Errorf("after the flood, got %+v", found)
	}
	if found := aliases.Of(int64(2*time.Hour), frank); len(found) != 0 {
		t.Errorf("after the counter's end, got %+v", found)
	}
}
