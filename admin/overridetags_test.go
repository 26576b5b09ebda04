package admin_test

import (
	"encoding/json"
	"testing"

	"github.com/ringlimit/ringlimit/internal/status"
)

func TestTheTagOfAnOverrideGuardsAgainstAColleaguesChange(t *testing.T) {
	n := startHashing(t)
	const ending = `{"overrides":{"monthly":{"temporary":null}}}`
	lookUp := func() status.Override {
		var found status.Lookup
		body := n.expect(200, "POST", "/v1/lookup", `{"search":"alice"}`)
		if err := json.Unmarshal([]byte(body), &found); err != nil || len(found.Overrides) != 1 {
			t.Fatalf("the lookup is %s (%v)", body, err)
		}
		return found.Overrides[0]
	}
	n.expect(201, "PUT", "/v1/clients/alice", `{"overrides":{"monthly":{"limit":200,"until":"2999-01-01"}}}`)
	stale := lookUp()
	n.expect(200, "PUT", "/v1/clients/alice", `{"overrides":{"monthly":{"limit":300,"until":"2999-01-01"}}}`)
	n.expect(412, "PATCH", "/v1/clients/"+stale.Of.Name, ending, "If-Match", stale.ETag)
	n.expectLimit("after the stale change", "alice", 300)
	current := lookUp()
	n.expect(200, "PATCH", "/v1/clients/"+current.Of.Name, ending, "If-Match", current.ETag)
	n.expectLimit("after the end", "alice", 100)
}
