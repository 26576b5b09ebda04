package rules

import (
	"strings"
	"testing"

	"github.com/ringlimit/ringlimit/internal/rules/schema"
)

func TestListLines(t *testing.T) {
	for want, lines := range map[string][]string{
		"ip=192.0.2.0/24":    {"192.0.2.0/24 ; REF1", "192.0.2.7/24#note"},
		"ip=192.0.2.7":       {"192.0.2.7 # scanner", "192.0.2.7\t5", "\ufeff192.0.2.7\r", " ip:192.0.2.7/32"},
		"ip=2001:db8::1/128": {"2001:DB8:0::1/128 # one host"},
		"client=alice":       {"alice", "\ufeffalice\r"},
		"client=Bearer a#b":  {"Bearer a#b"},
		"client=#general":    {"#general"},
		"": {
			"# comment", "; comment", "\r", "alice # note", "192.0.2", "192.0.2.1#alice",
			"192.0.2.256 # note", "2001:db8:::1", "192.0.2.0 255.255.255.0",
			"192.0.2.1;192.0.2.2", "192.0.2.1\t192.0.2.9", "192.0.2.1 #\n192.0.2.2", "192.0.2.1,US", `"192.0.2.1"`, "0.0.0.0 example.com",
		},
	} {
		for _, line := range lines {
			if got, err := schema.ListEntryFor(line); got.Name() != want || (err != nil) != (want == "") {
				t.Errorf("%q: got %q, %v; want %q", line, got.Name(), err, want)
			}
		}
	}
}

func TestBrokenAddressAsClientLoadsWithAWarning(t *testing.T) {
	for _, client := range []string{"192.0.2.256", "192.0.2.1 # note"} {
		warnings := parseList(t, BlockedEntity, ListEntry{Client: client}).Warnings()
		if !strings.Contains(strings.Join(warnings, "\n"), "matches only a key") {
			t.Errorf("%q: the warnings are %q", client, warnings)
		}
	}
}

func FuzzListEntryFor(f *testing.F) {
	f.Add("\ufeff::1/128\t5 ; note")
	f.Fuzz(func(t *testing.T, line string) {
		e, _ := schema.ListEntryFor(line)
		if again, _ := schema.ListEntryFor(e.IP); again.IP != e.IP {
			t.Errorf("%q is %q, and then %q", line, e.IP, again.IP)
		}
	})
}
