package address

import (
	"net/netip"
	"strings"
	"testing"

	"pgregory.net/rapid"
)

func TestParse(t *testing.T) {
	for text, want := range map[string]string{
		"192.0.2.1":               "192.0.2.1",
		" 192.0.2.1\t":            "192.0.2.1",
		"192.0.2.1:80":            "192.0.2.1",
		"::ffff:192.0.2.1":        "192.0.2.1",
		"::FFFF:c000:201":         "192.0.2.1",
		"64:ff9b::192.0.2.1":      "192.0.2.1",
		"[64:ff9b::c000:201]:443": "192.0.2.1",
		"2001:DB8:0:0::1":         "2001:db8::1",
		"[2001:db8::1]":           "2001:db8::1",
		"[2001:db8::1]:80":        "2001:db8::1",
		"fe80::1%eth0":            "fe80::1",
		"64:ff9b:1::c000:201":     "64:ff9b:1::c000:201", // a local translator's network, whose format is unknown
		"[2001:db8::1":            "",
		"192.0.2":                 "",
		"192.0.2.1, 10.0.0.1":     "",
		"localhost":               "",
		"":                        "",
	} {
		got, ok := Parse(text)
		if ok != (want != "") || ok && got.String() != want {
			t.Errorf("%q: %v, %v; want %q", text, got, ok, want)
		}
	}
}

func TestParsePrefix(t *testing.T) {
	for text, want := range map[string]string{
		"192.0.2.0/24":           "192.0.2.0/24",
		"192.0.2.7/24":           "192.0.2.0/24",
		"192.0.2.7":              "192.0.2.7/32",
		"::ffff:192.0.2.0/120":   "192.0.2.0/24",
		"64:ff9b::192.0.2.0/120": "192.0.2.0/24",
		"64:ff9b::/96":           "0.0.0.0/0",
		"64:ff9b::":              "64:ff9b::/128",
		"2001:DB8::1/32":         "2001:db8::/32",
		"2001:db8::1":            "2001:db8::1/128",
		"::/0":                   "::/0",
		"192.0.2.0/33":           "",
		"192.0.2.0/":             "",
		"net":                    "",
	} {
		got, ok := ParsePrefix(text)
		if ok != (want != "") || ok && got.String() != want {
			t.Errorf("%q: %v, %v; want %q", text, got, ok, want)
		}
	}
}

// All spellings of an address are parsed as the same one.
func TestLawSpellings(t *testing.T) {
	rapid.Check(t, func(t *rapid.T) {
		b := [16]byte(rapid.SliceOfN(rapid.Byte(), 16, 16).Draw(t, "bytes"))
		a := netip.AddrFrom16(b)
		if rapid.Bool().Draw(t, "IPv4") {
			a = netip.AddrFrom4([4]byte(b[:4]))
		}
		want := Normal(a)
		if Normal(want) != want {
			t.Fatalf("%v becomes %v and then %v", a, want, Normal(want))
		}
		spellings := []string{a.String(), strings.ToUpper(a.String()), netip.AddrPortFrom(a, 80).String(), netip.AddrFrom16(a.As16()).String()}
		if a.Is6() {
			spellings = append(spellings, a.StringExpanded(), "["+a.String()+"]")
		}
		for _, s := range spellings {
			if got, ok := Parse(s); !ok || got != want {
				t.Errorf("%q: %v, %v; want %v", s, got, ok, want)
			}
		}
	})
}

// A parsed address or network is the same after it is formatted and parsed again, and a network
// contains the address that it was made of.
func FuzzParse(f *testing.F) {
	for _, text := range []string{"192.0.2.1", "[::ffff:1.2.3.4]:9", "64:ff9b::1.2.3.4/100", "fe80::1%x", "1.2.3.4/0", ":", "[]:1", "[[::1]]"} {
		f.Add(text)
	}
	f.Fuzz(func(t *testing.T, text string) {
		if a, ok := Parse(text); ok {
			if again, ok := Parse(a.String()); !ok || again != a || a.Is4In6() || a.Zone() != "" {
				t.Errorf("%q: %v, then %v", text, a, again)
			}
			if p, ok := ParsePrefix(text); !ok || p.Addr() != a || !p.IsSingleIP() {
				t.Errorf("%q: %v, as a network %v", text, a, p)
			}
		}
		if p, ok := ParsePrefix(text); ok {
			if again, ok := ParsePrefix(p.String()); !ok || again != p || p != p.Masked() {
				t.Errorf("%q: %v, then %v", text, p, again)
			}
		}
	})
}
