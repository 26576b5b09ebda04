package schema

import (
	"bytes"
	"testing"
)

func TestARuleWithoutANameInheritsWhatItCanHave(t *testing.T) {
	const (
		low         = `"algorithm":"token_bucket","limit":100,"window":"1h"`
		high        = `"algorithm":"token_bucket","limit":200,"window":"1h"`
		concurrency = `"algorithm":"concurrency","limit":5`
		requests    = `,"count":"requests"`
		estimate    = `,"estimate":50`
		costs       = `,"costs":{"/chat":3}`
	)
	tier := func(t *testing.T, fields string) []byte {
		body, err := CanonicalTier("free", []byte(`{"name":"calls","route_pattern":"/chat",`+fields+`}`), nil)
		if err != nil {
			t.Fatal(err)
		}
		return body
	}
	for name, c := range map[string]struct{ old, request, want string }{
		"count":                    {low + requests, high, high + requests},
		"estimate":                 {low + estimate, high, high + estimate},
		"costs":                    {low + costs, high, high + costs},
		"a blank count":            {low + requests, high + `,"count":""`, high + requests},
		"another count":            {low + requests, high + `,"count":"cost"`, high},
		"no costs":                 {low + costs, high + `,"costs":{}`, high},
		"estimate replaces count":  {low + requests, high + estimate, high + estimate},
		"count replaces estimate":  {low + estimate, high + `,"count":"Requests"`, high + requests},
		"count: cost":              {low + estimate, high + `,"count":"cost"`, high + estimate},
		"concurrency drops count":  {low + requests + costs, concurrency, concurrency},
		"concurrency drops costs":  {low + estimate + costs, concurrency, concurrency},
		"concurrency drops disk":   {low + `,"durability":"disk"`, concurrency, concurrency},
		"concurrency drops blocks": {low + `,"block_for":"1m"`, concurrency, concurrency},
		"unlimited":                {low + requests + costs + `,"by":["ip"]`, `"unlimited":true`, `"unlimited":true,"by":["ip"]`},
		"not the limit itself":     {low + `,"burst":7,"shadow":true`, high, high},
	} {
		t.Run(name, func(t *testing.T) {
			got, err := CanonicalTier("free", []byte(`{"route_pattern":"/chat",`+c.request+`}`), tier(t, c.old))
			if want := tier(t, c.want); err != nil || !bytes.Equal(got, want) {
				t.Errorf("got %s, %v\nwant %s", got, err, want)
			}
		})
	}
}
