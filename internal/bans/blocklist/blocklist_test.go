package blocklist

import (
	"encoding/json"
	"slices"
	"strings"
	"testing"
)

const spamhaus = `{"cidr":"192.0.2.1/32","sblid":"SBL1","rir":"arin"}
{"cidr":"198.51.100.0/24","sblid":"SBL2","rir":"apnic"}
{"type":"metadata","timestamp":1767225600,"size":108,"records":2,"copyright":"(c) a publisher","terms":"https://example.org/"}
{"cidr":"2001:db8::/32","sblid":"SBL3","rir":"ripencc"}
{"type":"metadata","records":1}
`

func TestListsAsPeopleBringThem(t *testing.T) {
	want := []string{"192.0.2.1", "198.51.100.0/24", "2001:db8::/32"}
	for _, text := range []string{
		"192.0.2.1\n198.51.100.0/24\n2001:db8::/32",
		"\ufeff; a list\r\n\r\n192.0.2.1#x\r\n  198.51.100.0/24 ; SBL1\r\n\ufeff# another\r\n2001:DB8::/32\r\n",
		"192.0.2.1\t7\r192.0.2.1/32\r198.51.100.0/24\r \t\r2001:db8::/32\r192.0.2.1\r",
		spamhaus,
		"\ufeff\n" + strings.ReplaceAll(spamhaus, "\n", "\r\n\ufeff"),
		strings.ReplaceAll(spamhaus, ",", ",\n  "),
		"[\n" + strings.ReplaceAll(strings.TrimSpace(spamhaus), "\n", ",\n") + "\n]\n",
	} {
		if got, err := Parse("list", text, ""); err != nil || !slices.Equal(got.Networks, want) || len(got.Warnings) > 0 {
			t.Errorf("%q has %q, %v; want %q", text, got, err, want)
		}
	}
}

func TestErrorsNameTheLine(t *testing.T) {
	const first = `{"cidr":"192.0.2.0/24"}` + "\n"
	for text, want := range map[string]string{
		"# none\n":                     "list: has no IP address",
		"<html>":                       `list:1: "<html>" is not`,
		"192.0.2.1\r\n\r\n192.0.2\r\n": `list:3: "192.0.2" is not`,
		"192.0.2.1 192.0.2.2":          "list:1:",
		"192.0.2.1-192.0.2.9":          "list:1:",
		"192.0.2.1\n198.51.100.0/2":    `list:2: "198.51.100.0/2" looks cut off`,
		"2001:db8::/3\n192.0.2.1":      `list:1: "2001:db8::/3" looks cut off`,

		`{"type":"metadata","records":0}`: "list: has no IP address",
		`{"asn":64496,"rir":"arin"}`:      "list:1: lists an autonomous system",
		`{"error":"too many requests"}`:   "list:1: is not a network",
		first + `{"cidr":7}`:              "list:2: is not a network",
		first + `{"cidr":"192.0.2"}`:      `list:2: "192.0.2" is not`,
		first + `{"cidr":"198.51.10`:      "list:2: is not JSON, or is cut off",
		first + "}":                       "list:2: has more text",
		"[" + first:                       "list:",
	} {
		if _, err := Parse("list", text, ""); err == nil || !strings.HasPrefix(err.Error(), want) {
			t.Errorf("%q: %v; want %s", text, err, want)
		}
	}
}

func TestNoCutOfAJSONListGoesUnnoticed(t *testing.T) {
	whole, _, _ := strings.Cut(spamhaus, "\n"+`{"cidr":"2001`)
	for n := range len(whole) {
		if list, err := Parse("list", whole[:n], ""); err == nil && len(list.Warnings) == 0 {
			t.Errorf("%q is taken for a whole list", whole[:n])
		}
	}
	_, withoutFirst, _ := strings.Cut(whole, "\n")
	if list, _ := Parse("list", withoutFirst, ""); len(list.Warnings) != 1 {
		t.Errorf("a missing line gives the warnings %q", list.Warnings)
	}
}

// What has been read gives the same list again, in both forms.
func FuzzParse(f *testing.F) {
	f.Add("; list\r\n192.0.2.1 # x\n2001:db8::1/128\n::ffff:192.0.2.0/120 ; y")
	f.Add(spamhaus)
	f.Add("sep=;\nclient;note\n\" ann\";\"a\nb\"\n;\n192.0.2.1;x")
	f.Add(`[{"cidr":" 224.0.0.0/3"}, {"type":"metadata","records":null}]`)
	f.Fuzz(func(t *testing.T, text string) {
		list, err := Parse("list", text, "")
		if err != nil || len(list.Networks) == 0 {
			return
		}
		var records []record
		for _, network := range list.Networks {
			records = append(records, record{CIDR: network})
		}
		asJSON, _ := json.Marshal(records)
		for _, form := range []string{strings.Join(list.Networks, "\n"), string(asJSON)} {
			if again, err := Parse("list", form, ""); err != nil || !slices.Equal(again.Networks, list.Networks) {
				t.Errorf("%q is read again as %q, %v", list.Networks, again.Networks, err)
			}
		}
	})
}
