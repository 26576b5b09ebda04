package blocklist

import (
	"encoding/csv"
	"slices"
	"strings"
	"testing"

	"pgregory.net/rapid"
)

func TestCSVAsPeopleBringIt(t *testing.T) {
	want := []string{"192.0.2.1", "2001:db8::/32"}
	for _, text := range []string{
		"ip\n192.0.2.1\n2001:db8::/32",
		"192.0.2.1,7\n2001:db8::/32,8\n",
		"192.0.2.1;7,5\n2001:db8::/32;8\n",
		"\ufeff\"Client IP\",\"note\"\r\n\"192.0.2.1\",\"two\r\nlines\"\r\n,\r\n\"2001:db8::/32\",\"\"\"\"\r\n",
		"sep=;\nIP-Adresse;Grund, kurz\n 192.0.2.1 ;a,b\n2001:db8::/32\n",
		"# exported today\n\nremote_addr\tproxy\n192.0.2.1\t192.0.2.9\nremote_addr\tproxy\n2001:db8::/32\t\n",
	} {
		got, err := Parse("list", text)
		if err != nil || !slices.Equal(got.Networks, want) || len(got.Keys)+len(got.Warnings) > 0 {
			t.Errorf("%q has %q, %v; want %q", text, got, err, want)
		}
	}
}

func TestAFirstRowWithAnEmailAddressIsAClient(t *testing.T) {
	for _, header := range []string{"", "email,orders\n", "E-Mail Address,orders\n"} {
		got, err := Parse("list", header+"email@example.com,1\nbob@example.com ,2\n")
		if err != nil || !slices.Equal(got.Keys, []string{"email@example.com", "bob@example.com"}) {
			t.Errorf("with %q: %q, %v", header, got, err)
		}
	}
}

func TestARowWithoutAClientIsReported(t *testing.T) {
	got, err := Parse("list", "user\tnote\n\tbob\nann\t\n")
	if err != nil || !slices.Equal(got.Keys, []string{"ann"}) || len(got.Warnings) != 1 {
		t.Errorf("%q, %v", got, err)
	}
}

func TestAnAmbiguousCSVIsRefused(t *testing.T) {
	for text, want := range map[string]string{
		"email\n":                         "list: has no",
		"ann,1\nbob,2":                    `list:1: "ann" is not`,
		"user_7\nuser_8":                  `list:1: "user_7" is not`,
		"Kunde\n192.0.2.1":                `list:1: "Kunde" is not`,
		"id,ip\n1,192.0.2.1":              `list:1: "id" is not`,
		"192.0.2.1,192.0.2.9":             "list:1: has several clients",
		"a@example.com; b@example.com":    "list:1: has several clients",
		"ip,n\n192.0.2.1,1\nTotal,1":      `list:3: "Total" is not an IP`,
		"email\nAnn <ann@example.com>":    `list:2: "Ann <ann@example.com>" is not an email`,
		"Clients\nemail\nann@example.com": `list:2: "email" looks like a header`,
		"client\n192.0.2.300":             `list:2: "192.0.2.300" is not an IP`,
		"client\nDoe, Ann":                "list:2: has more columns",
		"client,n\nann ,1":                `list:2: "ann" has spaces`,
		"client,n\n ann,1":                `list:2: "ann" has spaces`,
		"client\n1.23457E+15":             `list:2: "1.23457E+15" is what a spreadsheet`,
		"client\nj\xf6rg":                 `list:2: "j\xf6rg" is not UTF-8`,
		"client\nann\u200b":               `list:2: "ann\u200b" has a line break or an invisible`,
		"# x\nclient,n\nann,\"a\nbob,2\n": "list:3: is neither",
	} {
		if _, err := Parse("list", text); err == nil || !strings.HasPrefix(err.Error(), want) {
			t.Errorf("%q: %v; want %s", text, err, want)
		}
	}
}

func TestLawAnExportGivesExactlyItsKeys(t *testing.T) {
	rapid.Check(t, func(t *rapid.T) {
		key := rapid.StringMatching(`[ #]?x[a-zé0-9,;"/+=@]{0,8}`)
		keys := rapid.SliceOfNDistinct(key, 1, 5, rapid.ID).Draw(t, "keys")
		var text strings.Builder
		w := csv.NewWriter(&text)
		w.Comma = rapid.SampledFrom([]rune(",;\t")).Draw(t, "separator")
		w.UseCRLF = rapid.Bool().Draw(t, "CRLF")
		records := [][]string{{"API key", "note"}}
		for _, key := range keys {
			records = append(records, []string{key, rapid.StringMatching(`[a ,;"#\n\t]{0,6}`).Draw(t, "note")})
		}
		if err := w.WriteAll(records); err != nil {
			t.Fatal(err)
		}
		got, err := Parse("list", text.String())
		if err != nil || !slices.Equal(got.Keys, keys) {
			t.Fatalf("%q has %q, %v", text.String(), got, err)
		}
	})
}
