package load

import (
	"encoding/json"
	"fmt"
	"net/http"
	"slices"
	"testing"
	"time"

	"github.com/ringlimit/ringlimit/chaos/history"
	"github.com/ringlimit/ringlimit/chaos/keyspace"
	"github.com/ringlimit/ringlimit/chaos/scenario"
)

func TestAuditedCheck(t *testing.T) {
	asked := make(chan ask, 1)
	c := clients(serve(t, http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		var question ask
		_ = json.NewDecoder(r.Body).Decode(&question)
		asked <- question
		fmt.Fprint(w, `{"allowed":false,"rule":"org","source":"fallback","retry_after_ms":2000,"limits":[
			{"rule":"org","allowed":false,"retry_after_ms":2000},{"rule":"user","allowed":true}]}`)
	})))
	c.Audited = true
	c.Patience = time.Minute
	c.Keys = keyspace.New([]scenario.Class{
		{Name: "user", Keys: 1, Costs: []int{3}, With: []string{"org"}},
		{Name: "org", Keys: 1, ByAttribute: true},
	})
	c.Keys.Fresh()
	user, org := c.Keys.Key(0), c.Keys.Key(1)

	c.Check(t.Context(), user)

	question := <-asked
	if question.Key != c.Keys.Name(user) || question.Cost != 3 || question.Attributes["org"] != c.Keys.Name(org) {
		t.Errorf("the check is %+v", question)
	}
	request := c.History.Requests()[0]
	want := []history.Decision{{Key: user}, {Key: org, Denied: true, RetryAfter: 2 * time.Second}}
	if !slices.Equal(request.Decisions, want) {
		t.Errorf("the decisions are %+v, want %+v", request.Decisions, want)
	}
	if request.Key != org || request.Cost != 3 || request.Allowed || request.Source != history.Fallback {
		t.Errorf("the record is %+v", request.Record)
	}
}
