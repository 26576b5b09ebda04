package entrypatch

import (
	"encoding/json"
	"strings"
	"testing"
	"time"
)

// build returns the patch or the error for some arguments. An argument that starts with "-" is a field to remove.
func build(end time.Time, arguments ...string) string {
	b := Builder{}
	for _, argument := range arguments {
		var err error
		if field, unset := strings.CutPrefix(argument, "-"); unset {
			err = b.Unset(field)
		} else {
			err = b.Set(argument, end)
		}
		if err != nil {
			return err.Error()
		}
	}
	patch, _ := json.Marshal(b)
	return string(patch)
}

func TestBuilder(t *testing.T) {
	var never time.Time
	for _, c := range []struct{ got, want string }{
		{build(never, "account=42", "billing_day = 07", "secret=true"), `{"account":"42","billing_day":7,"secret":true}`},
		{build(never, "account=a=b", "-tier"), `{"account":"a=b","tier":null}`},
		{build(never, "overrides.GET /v1.0?a=b.limit=5"), `{"overrides":{"GET /v1.0?a=b":{"limit":5}}}`},
		{build(never, "-overrides.v1.0", "-overrides.m.temporary"), `{"overrides":{"m":{"temporary":null},"v1.0":null}}`},
		{build(now, "overrides.m.limit=5", "overrides.m.burst=6"), ofRule(`{"temporary":{"burst":6,"limit":5,"until":"2027-01-01T00:00:00Z"}}`)},
		{build(now, "tier=pro"), "cannot be temporary"},
		{build(never, "tier="), "has no value"},
		{build(never, "pro"), "is not FIELD=VALUE"},
		{build(never, "overrides.m=5"), "does not name a field"},
		{build(never, "tier=a", "tier=b"), "is changed twice"},
		{build(never, "overrides.m.limit=5", "-overrides.m"), "is changed twice"},
		{build(never, "-overrides", "overrides.m.limit=5"), "is changed twice"},
	} {
		if !strings.Contains(c.got, c.want) {
			t.Errorf("got %s, want %s", c.got, c.want)
		}
	}
}
