package timestamp

import (
	"testing"
	"time"
)

func TestParse(t *testing.T) {
	want := time.Date(2099, 1, 2, 0, 0, 0, 0, time.UTC)
	for _, text := range []string{
		"2099-01-02", "2099/01/02", "2099-01-02T00:00:00Z", "2099-01-02t00:00z", " 2099-01-02 00:00 ", "20990102T000000Z",
		"2099-01-02 00:00:00.000000+00:00", "2099-01-02 01:00:00+01", "2099-01-02T01:00:00+0100", "2099-01-01 19:00 -05:00",
		"2099-01-02 00:00:00 UTC", "2099-01-02 00:00:00 +0000 UTC", "Fri, 02 Jan 2099 00:00:00 GMT", "Fri, 2 Jan 2099 01:00:00 +0100",
		"Fri Jan  2 00:00:00 UTC 2099", "Fri Jan  2 12:00:00 AM UTC 2099", "2 January 2099", "Jan 2, 2099",
	} {
		if got, ok := Parse(text); !ok || !got.Equal(want) {
			t.Errorf("%q: got %v, %v", text, got, ok)
		}
	}
	for _, text := range []string{"", "5", "1h", "01/02/2099", "2099-02-30", "2099-01-02 00:00 CST", "Fri Jan  2 00:00:00 IST 2099"} {
		if got, ok := Parse(text); ok {
			t.Errorf("%q: got %v", text, got)
		}
	}
}

func FuzzParse(f *testing.F) {
	f.Add("2099-01-02 01:00:00.5+01")
	f.Fuzz(func(t *testing.T, text string) {
		at, ok := Parse(text)
		if !ok || at.Year() < 0 || at.Year() > 9999 {
			return
		}
		if again, _ := Parse(at.Format(time.RFC3339Nano)); !again.Equal(at) {
			t.Errorf("%q is %v, and then %v", text, at, again)
		}
	})
}
