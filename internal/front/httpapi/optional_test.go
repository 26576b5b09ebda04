package httpapi

import (
	"reflect"
	"testing"

	"github.com/ringlimit/ringlimit/internal/front/fronttest"
	"github.com/ringlimit/ringlimit/limit"
)

func TestNullMeansAbsent(t *testing.T) {
	const nulls = `"route":null,"cost":null,"tier":null,"ip":null,"attributes":null,"secret":null,"claimed":null,"limit":null`
	for _, test := range []struct {
		fields fieldSet
		body   string
	}{
		{refundFields, `{"key":"a",` + nulls + `}`},
		{reserveFields, `{` + nulls + `,"peek":null,"explain":null,"estimate":null,"ttl_s":null,"key":"a"}`},
		{resetFields, `{"key":"a","rule":null,"domain":null,"descriptors":null}`},
	} {
		d := newDecoder()
		d.reset([]byte(test.body), test.body)
		got, err := d.check("body", test.fields)
		if want := (checkRequest{Request: limit.Request{Key: "a"}}); err != nil || !reflect.DeepEqual(got, want) {
			t.Errorf("%s: got %+v, %v", test.body, got, err)
		}
	}
	c := fronttest.Limited(t, 10)
	fronttest.Post(New(config(c)), "/v1/check", `{"key":"a","attributes":{"org":null,"team":""}}`)
	if got := c.Asked[0].Attributes; !reflect.DeepEqual(got, map[string]string{"team": ""}) {
		t.Errorf("got the attributes %q", got)
	}
}

func TestClaimedReachesTheChecker(t *testing.T) {
	const check = `{"key":"a","ip":"192.0.2.1","claimed":true}`
	for path, body := range map[string]string{"/v1/check": check, "/v1/refund": check, "/v1/checks": `{"checks":[` + check + `]}`} {
		c := fronttest.Limited(t, 10)
		if w := fronttest.Post(New(config(c)), path, body); len(c.Asked) != 1 || !c.Asked[0].Claimed {
			t.Errorf("%s: %d %s, asked %+v", path, w.Code, w.Body, c.Asked)
		}
	}
}

func TestUnverifiedIPIsReadInChecksRefundsAndReservations(t *testing.T) {
	const body = `{"key":"a","ip":"192.0.2.1","unverified_ip":true}`
	for _, fields := range []fieldSet{checkFields, plainCheckFields, refundFields, reserveFields} {
		d := newDecoder()
		d.reset([]byte(body), body)
		if got, err := d.check("body", fields); err != nil || !got.UnverifiedIP {
			t.Errorf("fields %b: got %+v, %v", fields, got, err)
		}
	}
}

func TestReadableIsReadWhereverSecretIs(t *testing.T) {
	const body = `{"key":"a","secret":true,"readable":true}`
	for _, fields := range []fieldSet{checkFields, plainCheckFields, refundFields, reserveFields, usageFields, resetFields} {
		d := newDecoder()
		d.reset([]byte(body), body)
		if got, err := d.check("body", fields); err != nil || !got.Secret || !got.Readable {
			t.Errorf("fields %b: got %+v, %v", fields, got, err)
		}
	}
}
