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
		got, err := Parse("list", text, "")
		if err != nil || !slices.Equal(got.Networks, want) || len(got.Keys)+len(got.Warnings) > 0 {
			t.Errorf("%q has %q, %v; want %q", text, got, err, want)
		}
	}
}

func TestAFirstRowWithAnEmailAddressIsAClient(t *testing.T) {
	for _, header := range []string{"", "email,orders\n", "E-Mail Address,orders\n"} {
		got, err := Parse("list", header+"email@example.com,1\nbob@example.com ,2\n", "")
		if err != nil || !slices.Equal(got.Keys, []string{"email@example.com", "bob@example.com"}) {
			t.Errorf("with %q: %q, %v", header, got, err)
		}
	}
}

func TestARowWithoutAClientIsReported(t *testing.T) {
	got, err := Parse("list", "user\tnote\n\tbob\nann\t\n", "")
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
		if _, err := Parse("list", text, ""); err == nil || !strings.HasPrefix(err.Error(), want) {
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
		column := rapid.SampledFrom([]string{"", "api key"}).Draw(t, "column")
		if column != "" && rapid.Bool().Draw(t, "last") {
			for _, record := range records {
				slices.Reverse(record)
			}
		}
		if err := w.WriteAll(records); err != nil {
			t.Fatal(err)
		}
		got, err := Parse("list", text.String(), column)
		if err != nil || !slices.Equal(got.Keys, keys) {
			t.Fatalf("%q has %q, %v", text.String(), got, err)
		}
	})
}

func TestANamedColumn(t *testing.T) {
	for _, text := range []string{
		"id,Source Host\n1,192.0.2.1\n2,ann\n",
		"source host,n\n192.0.2.1,1\nann,2\n",
		"ip, Source Host ,n\n198.51.100.1, 192.0.2.1,1\nip, Source Host ,n\n198.51.100.2,ann\n",
		"# by date, source host\nday;\"Source Host\"\n\"a\nb\";192.0.2.1\nshort\nempty;\n;ann\n",
		"#,Source Host\n#1001,192.0.2.1\n#1002,ann\n",
		"sep=;\n;Source Host\n0;192.0.2.1\n1;ann\n",
	} {
		got, err := Parse("list", text, "Source Host")
		if err != nil || !slices.Equal(got.Networks, []string{"192.0.2.1"}) || !slices.Equal(got.Keys, []string{"ann"}) {
			t.Errorf("%q has %q, %v", text, got, err)
		}
	}
}

func TestAnAmbiguousNamedColumnIsRefused(t *testing.T) {
	for _, c := range []struct{ text, column, want string }{
		{"id,addr\n1,192.0.2.1", "ip", `list:1: has no column "ip"; the header has ["id" "addr"]`},
		{"192.0.2.1\n192.0.2.2", "ip", `list:1: has no column "ip"`},
		{"ip,IP\n192.0.2.1,192.0.2.2", "ip", `list:1: has several columns named "ip"`},
		{"id,ip\n1,unknown", "ip", `list:2: "unknown" is not an IP`},
		{"name,key\nDoe, Ann,k1", "key", "list:2: has more columns"},
		{"id,key\n1, k1", "key", `list:2: "k1" has spaces`},
		{"id,key\n1,NULL", "key", `list:2: "NULL" looks like`},
		{"id,key\n", "key", "list: has no"},
	} {
		if _, err := Parse("list", c.text, c.column); err == nil || !strings.HasPrefix(err.Error(), c.want) {
			t.Errorf("%q: %v; want %s", c.text, err, c.want)
		}
	}
}
