package httpapi

import (
	"context"
	"net/http"
	"net/netip"
	"reflect"
	"testing"

	"github.com/ringlimit/ringlimit/internal/front/fronttest"
	"github.com/ringlimit/ringlimit/limit"
)

// usageRecorder records the requests for usage, and reports no limits.
type usageRecorder struct{ *fronttest.Counters }

func (u usageRecorder) Usage(_ context.Context, req limit.Request) (limit.Usage, error) {
	u.Asked = append(u.Asked, req)
	return limit.Usage{}, nil
}

func TestUsageReadsNullAndClaimedAsACheckDoes(t *testing.T) {
	const nulls = `"route":null,"cost":null,"tier":null,"ip":null,"attributes":null,"secret":null,"claimed":null,"limit":null,"peek":null`
	for body, want := range map[string]limit.Request{
		`{"key":"a",` + nulls + `}`:                   {Key: "a"},
		`{"key":"a","ip":"192.0.2.1","claimed":true}`: {Key: "a", IP: netip.MustParseAddr("192.0.2.1"), Claimed: true},
	} {
		c := fronttest.Limited(t, 10)
		cfg := config(c)
		cfg.Checker = fronttest.Node(usageRecorder{c})
		w := fronttest.Post(New(cfg), "/v1/usage", body)
		if w.Code != http.StatusOK || !reflect.DeepEqual(c.Asked, []limit.Request{want}) {
			t.Errorf("%s: %d %s, asked %+v", body, w.Code, w.Body, c.Asked)
		}
	}
}
