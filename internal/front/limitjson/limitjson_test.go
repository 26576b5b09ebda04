package limitjson

import (
	"errors"
	"strings"
	"testing"
	"time"

	"github.com/ringlimit/ringlimit/limit"
)

func TestParse(t *testing.T) {
	for text, want := range map[string]limit.CallerLimit{
		example: {Name: "login", Algorithm: limit.FixedWindow, Limit: 5, Window: time.Minute},
		`{"name":"a","limit":5,"window":"month","billing_day":17}`: {Name: "a", Limit: 5, Calendar: limit.CalendarMonth, BillingDay: 17},

		`{"name":"a","limit":5,"window_s":1,"shadow":true}`:    {Name: "a", Limit: 5, Window: time.Second, Shadow: true},
		`{"name":"a","limit":5,"window_s":1,"starts":"clock"}`: {Name: "a", Algorithm: limit.FixedWindow, Limit: 5, Window: time.Second},
		`{"name":"a","limit":100.0,"window_s":6e1,"burst":1e30,"estimate":1e30}`: {
			Name: "a", Limit: 100, Window: time.Minute, Burst: limit.MaxLimit, Estimate: limit.MaxCost,
		},
		` { "name" : "a\u0062", "algorithm":"concurrency", "limit":0, "burst":null } `: {Name: "ab", Algorithm: limit.Concurrency},
		`{"name":"a","algorithm":"fixed_window","limit":9007199254740991,"window":"month","timezone":"Asia/Tokyo","starts":"first_request",
		  "burst":2,"estimate":3,"on_failure":"deny","durability":"sync"}`: {
			Name: "a", Algorithm: limit.FixedWindow, Limit: limit.MaxLimit, Calendar: limit.CalendarMonth, Timezone: "Asia/Tokyo",
			Starts: limit.StartsFirstRequest, Burst: 2, Estimate: 3, OnFailure: limit.FailDeny, Durability: limit.DurabilitySync,
		},
	} {
		if got, err := Parse(text); err != nil || *got != want {
			t.Errorf("%s: got %+v, %v", text, got, err)
		}
	}
	if got, err := Parse("null"); got != nil || err != nil {
		t.Errorf("null: got %+v, %v", got, err)
	}
}

func TestNoNumberIsTooLarge(t *testing.T) {
	for _, number := range []string{"9007199254740992", "9223372036854776000", "1180591620717411303424", "1e30", "1.5E+30", "1e999"} {
		l, err := Parse(strings.Replace(example, "5", number, 1))
		if err != nil || l.Limit != limit.MaxLimit {
			t.Errorf("%s: got %+v, %v", number, l, err)
		}
	}
}

func TestParseErrors(t *testing.T) {
	with := func(old, replacement string) string { return strings.Replace(example, old, replacement, 1) }
	for text, want := range map[string]string{
		``:                                     "limit: must be a JSON object",
		`5`:                                    "limit: must be a JSON object",
		`{"name":`:                             "limit: is not valid JSON",
		example + "}":                          "limit: has extra data",
		with(`"limit":5`, `"name":"b"`):        "limit: has a field twice",
		with(`"limit":5`, `"limit":null`):      "limit.limit: is missing",
		with(`5`, `-1e30`):                     "limit.limit: is -1e30",
		with(`5`, `"5"`):                       `limit.limit: is "5"`,
		with(`5`, `5.5`):                       "limit.limit: is 5.5",
		with(`"login"`, `7`):                   "limit.name: is 7; it must be a string",
		with(`fixed_window`, `fixed`):          `limit.algorithm: "fixed" is unknown`,
		with(`fixed_window`, `concurrency`):    "limit.window_s: does not apply",
		with(`60`, `60,"shadow":1`):            "limit.shadow: is 1; it must be true or false",
		with(`60`, `0`):                        "limit.window_s: is 0",
		with(`,"window_s":60`, ``):             "limit.window_s: is missing",
		with(`60`, `60,"window":"1s"`):         "limit.window_s: is an alternative",
		with(`"window_s":60`, `"window":"1y"`): `limit.window: is "1y"; it must be a duration`,
		with(`60`, `60,"scope":"global"`):      "limit.scope: unknown field",
		with(`fixed_window"`, `token_bucket","burst":0`): "limit.burst: is 0",
	} {
		_, err := Parse(text)
		if _, ok := errors.AsType[*limit.InputError](err); !ok || !strings.HasPrefix(err.Error(), want) {
			t.Errorf("%s: got %v, want %s", text, err, want)
		}
	}
}
