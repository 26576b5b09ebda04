package validate

import (
	"strings"
	"testing"
)

func TestZoneSpellings(t *testing.T) {
	longest := strings.Repeat("h", maxZone)
	for name, want := range map[string]string{
		"":                         "",
		" \n":                      "",
		" EU-West-1a\r\n":          "eu-west-1a",
		"01":                       "01",
		"Zürich  Rack_7":           "zürich rack_7",
		"ip-10-0-0-1.ec2.internal": "ip-10-0-0-1.ec2.internal",
		"projects/1/zones/b":       "projects/1/zones/b",
		longest + "\n":             longest,
	} {
		got, err := Checker{}.Zone(name)
		if got != want || err != nil {
			t.Errorf("Zone(%q) = %q, %v; want %q", name, got, err, want)
		}
	}
}

func TestInvalidZones(t *testing.T) {
	for name, want := range map[string]string{
		"$(NODE_NAME)":                 `contains '$'`,
		"--leases":                     "looks like a flag",
		"a,b":                          `contains ','`,
		"a\nb":                         `contains '\n'`,
		`"a"`:                          `contains '"'`,
		"<no value>":                   `contains '<'`,
		"a\xff":                        `"a\xff" contains`,
		strings.Repeat("h", maxZone+1): "has 254 bytes; at most 253",
	} {
		_, err := Checker{}.Zone(name)
		if err == nil || !strings.Contains(err.Error(), want) {
			t.Errorf("Zone(%q): got %v, want an error with %q", name, err, want)
		}
	}
}
