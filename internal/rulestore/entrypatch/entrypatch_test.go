package entrypatch

import (
	"fmt"
	"strings"
	"testing"
	"time"

	"github.com/ringlimit/ringlimit/internal/rules"
)

var now = time.Date(2027, 1, 1, 0, 0, 0, 0, time.UTC)

// ofRule returns an entry or a patch with one override. In it, $T is a time after now.
func ofRule(override string) string {
	return `{"overrides":{"m":` + strings.ReplaceAll(override, "$T", `"2027-02-01T00:00:00Z"`) + `}}`
}

// apply returns the canonical body of an account after a patch, or the error.
func apply(entry, patch string) string {
	p, err := Parse([]byte(patch))
	if err != nil {
		return err.Error()
	}
	body, err := p.Apply([]byte(entry), now)
	if err == nil && body != nil {
		body, err = rules.ParseAccountBody("a", body)
	}
	if err != nil {
		return err.Error()
	}
	return string(body)
}

func TestApply(t *testing.T) {
	permanent, temporary := ofRule(`{"limit":2}`), ofRule(`{"limit":9,"until":$T}`)
	both := ofRule(`{"limit":2,"temporary":{"limit":9,"until":$T}}`)
	for _, c := range []struct{ entry, patch, want string }{
		{`{"tier":"free","billing_day":3}`, `{"tier":"pro"}`, `{"tier":"pro","billing_day":3}`},
		{`{"tier":"free","billing_day":3}`, `{"billing_day":null}`, `{"tier":"free"}`},
		{`{"tier":"free","rules":[]}`, `{"tier":null}`, ""},
		{"", temporary, temporary},
		{permanent, temporary, both},
		{temporary, permanent, both},
		{both, ofRule(`{"temporary":null}`), permanent},
		{both, ofRule(`{"limit":null}`), temporary},
		{both, ofRule(`null`), ""},
		{temporary, ofRule(`{"temporary":null}`), ""},
		{temporary, ofRule(`{"until":"2028-01-01"}`), ofRule(`{"limit":9,"until":"2028-01-01T00:00:00Z"}`)},
		{ofRule(`{"burst":7,"until":"2026-01-01T00:00:00Z"}`), temporary, temporary},
		{"", ofRule(`{"limit":9007199254740993}`), ofRule(`{"limit":9007199254740993}`)},
	} {
		if got := apply(c.entry, c.patch); got != c.want {
			t.Errorf("%s with %s is %s, want %s", c.entry, c.patch, got, c.want)
		}
	}
}

func TestMistakes(t *testing.T) {
	for patch, want := range map[string]string{
		`{}`:                     "body: is empty",
		`null`:                   "body: must be one JSON object",
		`{"tier":"a"} {}`:        "more text follows",
		`{"a":1,"a":2}`:          "duplicate",
		`{"teir":null}`:          "teir: unknown field",
		`{"teir":"pro"}`:         "teir: unknown field",
		ofRule(`{"limt":null}`):  "overrides.m.limt: unknown field",
		ofRule(`{"until":null}`): "until: cannot be removed",

		ofRule(`{"limit":9,"until":"2026-12-31"}`): "until: is in the past",
		ofRule(`{"limit":9,"until":""}`):           "until: is missing",
		ofRule(`{"temporary":{"limit":9}}`):        "until: is missing",
	} {
		if got := apply(ofRule(`{"limit":2}`), patch); !strings.Contains(got, want) {
			t.Errorf("%s gives %s, want %s", patch, got, want)
		}
	}
}

func TestTheFieldsAreThoseOfPackageRules(t *testing.T) {
	for body, fields := range map[string][]string{`{"x":1}`: EntryFields(), ofRule(`{"x":1}`): OverrideFields()} {
		_, err := rules.ParseClientBody("a", []byte(body))
		if !strings.Contains(fmt.Sprint(err)+"\n", "expected one of: "+strings.Join(fields, ", ")+"\n") {
			t.Errorf("%v, want the fields %q", err, fields)
		}
	}
}

var isTemporary = map[string]bool{
	ofRule(`{"limit":9,"until":$T}`):                          true,
	ofRule(`{"temporary":{"limit":9,"burst":9,"until":$T}}`):  true,
	ofRule(`{"temporary":null}`):                              true,
	`{"secret":true,"overrides":{"m":{"temporary":null}}}`:    false,
	ofRule(`{"limit":9}`):                                     false,
	ofRule(`null`):                                            false,
	ofRule(`{"window":"1s","until":$T}`):                      false,
	ofRule(`{"limit":9,"temporary":{"limit":9,"until":$T}}`):  false,
	`{"overrides":null}`:                                      false,
	`{"tier":"pro","overrides":{"m":{"temporary":null}}}`:     false,
	`{"secret":{"a":1},"overrides":{"m":{"temporary":null}}}`: false,
}

func TestIsTemporary(t *testing.T) {
	for patch, want := range isTemporary {
		p, err := Parse([]byte(patch))
		if err != nil || p.IsTemporary() != want {
			t.Errorf("%s: IsTemporary is not %v (%v)", patch, want, err)
		}
	}
}

// Whatever a temporary patch does, ending the temporary overrides undoes it.
func FuzzTemporaryPatchesLeaveNoTrace(f *testing.F) {
	for patch := range isTemporary {
		f.Add(patch)
	}
	const entry = `{"tier":"pro","overrides":{"m":{"limit":2}}}`
	f.Fuzz(func(t *testing.T, patch string) {
		p, err := Parse([]byte(patch))
		if err != nil || !p.IsTemporary() {
			return
		}
		patched := apply(entry, patch)
		if !strings.HasPrefix(patched, "{") {
			return
		}
		end, _ := Parse([]byte(`{"tier":"pro"}`))
		later, _ := end.Apply([]byte(patched), time.Date(10000, 1, 1, 0, 0, 0, 0, time.UTC))
		if got, err := rules.ParseAccountBody("a", later); string(got) != entry {
			t.Errorf("%s leaves %s (%v)", patch, got, err)
		}
	})
}
