package contenttype

import (
	"mime"
	"strings"
	"testing"
)

func TestParse(t *testing.T) {
	for _, test := range []struct{ value, media, otherCharset string }{
		{"application/json", JSON, ""},
		{"Application/JSON ;Charset=UTF-8", JSON, ""},
		{"application/json; charset=utf8", JSON, ""},
		{"application/json; utf-8", JSON, ""},
		{"application/json;", JSON, ""},
		{"application/json; charset=", JSON, ""},
		{`application/json; charset="utf-8"`, JSON, ""},
		{"application/json; charset = 'utf-8';", JSON, ""},
		{"application/json; charset=utf-8; charset=UTF8", JSON, ""},
		{"application/json; charset=US-ASCII", JSON, ""},
		{`application/json; profile="a,b"; v=2`, JSON, ""},
		{`application/json; profile="a;b"`, JSON, ""},
		{`application/json; charset="Latin1"`, JSON, "latin1"},
		{"application/json; charset=ISO-8859-1", JSON, "iso-8859-1"},
		{"application/json; charset=latin1; charset=utf-8", JSON, "latin1"},
		{"application/json; utf-16", JSON, "utf-16"},
		{"text/plain; a=application/json", "text/plain", ""},
		{"application/json, text/plain", "", ""},
		{"application/json; utf-8, text/plain", "", ""},
		{"", "", ""},
	} {
		media, otherCharset := Parse(test.value)
		if media != test.media || otherCharset != test.otherCharset {
			t.Errorf("%q: got %q and %q, want %q and %q", test.value, media, otherCharset, test.media, test.otherCharset)
		}
	}
}

// For a valid value, Parse finds the same media type as package mime.
func FuzzParse(f *testing.F) {
	for _, value := range []string{JSON, "Text/Plain ; charset=utf8", `a/b; c="d,e;f"`, "a/b; utf-8, c/d"} {
		f.Add(value)
	}
	f.Fuzz(func(t *testing.T, value string) {
		got, _ := Parse(value)
		want, _, err := mime.ParseMediaType(value)
		if err == nil && got != want || strings.ContainsAny(got, ",;") {
			t.Errorf("%q: got %q, want %q", value, got, want)
		}
	})
}
