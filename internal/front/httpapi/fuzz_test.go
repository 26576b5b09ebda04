package httpapi

import (
	"bytes"
	"encoding/json"
	"errors"
	"io"
	"maps"
	"strings"
	"testing"
	"time"

	"github.com/ringlimit/ringlimit/internal/front/fronttest"
	"github.com/ringlimit/ringlimit/internal/requests/free"
	"github.com/ringlimit/ringlimit/limit"
)

// If the decoder accepts a check, encoding/json reads the same one. If not, the error is
// invalid input and names a field.
func FuzzCheck(f *testing.F) {
	for _, bad := range badChecks {
		if len(bad.body) < 1000 {
			f.Add([]byte(bad.body))
		}
	}
	f.Add([]byte(`{"key":"\u0000\r\n","route":"POST /v1/charges","cost":2,"tier":"free","ip":"2001:DB8::1","attributes":{"plan":"x"},"peek":true}`))
	f.Add([]byte(`{"key":"a","explain":true,"peek":false}`))
	f.Add([]byte(`{"key":"a","cost":null,"attributes":{"org":null}}`))
	f.Add([]byte(`{"key":null,"ip":"192.0.2.1","response":true,"ttl_s":60,"estimate":5}`))
	f.Add([]byte(`{"key":"a","attributes":[]}`))
	d := newDecoder()
	f.Fuzz(func(t *testing.T, body []byte) {
		d.reset(body, string(body))
		req, err := d.check("body", checkFields)
		if err == nil {
			err = d.end()
		}
		if err == nil {
			sameAsLibrary(t, body, req)
			return
		}
		var input *limit.InputError
		if !errors.As(err, &input) || input.Field == "" && !bytes.Contains(body, []byte(`""`)) || input.Problem == "" {
			t.Fatalf("%q: %v", body, err)
		}
	})
}

func sameAsLibrary(t *testing.T, body []byte, got checkRequest) {
	var want struct {
		Key, Route, Tier, IP string
		Cost                 *int64
		Attributes           any
		Peek, Explain        bool
		Response             bool
		Estimate             int64
		TTL                  int64 `json:"ttl_s"`
	}
	if err := json.Unmarshal(body, &want); err != nil {
		t.Fatalf("%q: %v", body, err)
	}
	var wantCost int64
	if want.Cost != nil {
		wantCost = free.Encode(*want.Cost)
	}
	if got.Key != want.Key || got.Route != want.Route || got.Tier != want.Tier || got.Cost != wantCost || got.Peek != want.Peek || got.explain != want.Explain {
		t.Fatalf("%q: %+v, want %+v", body, got, want)
	}
	if got.response != want.Response || got.Estimate != want.Estimate || got.ttl != time.Duration(want.TTL)*time.Second {
		t.Fatalf("%q: %+v, want %+v", body, got, want)
	}
	if list, _ := want.Attributes.([]any); len(list) > 0 {
		t.Fatalf("%q: the attributes are a list that is not empty", body)
	}
	attributes, _ := want.Attributes.(map[string]any)
	maps.DeleteFunc(attributes, func(_ string, value any) bool { return value == nil })
	if len(got.Attributes) != len(attributes) || got.IP.IsValid() != (want.IP != "") {
		t.Fatalf("%q: %+v, want %+v", body, got, want)
	}
}

// A batch always gets 200 with a verdict or an error for each check, or 400 with nothing counted.
func FuzzChecks(f *testing.F) {
	f.Add(`{"checks":[{"key":"a"},{"key":"a","cost":2},{"kee":1},7]}`)
	f.Add(`{"checks":[{"key":"a"},{"key":NaN}]}`)
	f.Add(`{"checks":[],"checks":[]} `)
	f.Add(`{"checks":[{"key":"a","explain":true},{"key":"b","explain":false},{"key":"c","explain":1}]}`)
	f.Add(`{"checks":[{"key":"a"},{"key":"a","response":true,"tier":"gold"},{"response":true},{"key":"b","response":true,"ttl_s":1}]}`)
	f.Add(`{"checks":{}}`)
	c := fronttest.Limited(f, 1<<40)
	h := New(config(c))
	f.Fuzz(func(t *testing.T, body string) {
		c.Asked = nil
		w := fronttest.Post(h, "/v1/checks", body)
		switch {
		case w.Code == 400 && len(c.Asked) == 0:
		case w.Code == 200 && json.Valid(w.Body.Bytes()):
			var in struct{ Checks any }
			decoder := json.NewDecoder(strings.NewReader(body))
			decoder.UseNumber()
			if err := decoder.Decode(&in); err != nil && err != io.EOF {
				t.Fatal(err)
			}
			checks, _ := in.Checks.([]any) // {} stands for an empty list
			if a := readAnswers(t, w.Body.String()); len(a.Verdicts) != len(checks) {
				t.Fatalf("%q: %s", body, w.Body)
			}
		default:
			t.Fatalf("%q: %d %s, counted %q", body, w.Code, w.Body, c.Keys())
		}
	})
}
