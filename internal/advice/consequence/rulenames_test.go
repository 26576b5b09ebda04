package consequence

import (
	"fmt"
	"slices"
	"testing"

	"github.com/ringlimit/ringlimit/internal/rules"
)

func TestTheNamesToSuggestDoNotGrowWithTheClients(t *testing.T) {
	bodies := map[rules.EntityName][]byte{}
	for i := range 100 {
		name := rules.EntityName{Kind: rules.ClientEntity, Name: fmt.Sprint("c", i)}
		bodies[name] = []byte(`{"rules":[{"name":"own","algorithm":"token_bucket","limit":1,"window":"1m"}]}`)
	}
	set, _ := new(rules.Set).WithLenient(bodies)
	if names := ruleNames(set); len(names) > 2 || !slices.Contains(names, "own") {
		t.Errorf("the names are %q", names)
	}
}
