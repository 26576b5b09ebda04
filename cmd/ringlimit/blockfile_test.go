package main

import (
	"slices"
	"strings"
	"testing"
)

func TestBlockFileAsPeopleBringIt(t *testing.T) {
	want := []string{"192.0.2.1", "198.51.100.0/24", "2001:db8::/32"}
	for _, text := range []string{
		"192.0.2.1\n198.51.100.0/24\n2001:db8::/32",
		"\ufeff; a list\r\n\r\n192.0.2.1#x\r\n  198.51.100.0/24 ; SBL1\r\n\ufeff# another\r\n2001:DB8::/32\r\n",
		"192.0.2.1\t7\r192.0.2.1/32\r198.51.100.0/24\r \t\r2001:db8::/32\r192.0.2.1\r",
	} {
		if got, err := parseBlockFile("list", text); err != nil || !slices.Equal(got, want) {
			t.Errorf("%q has %q, %v; want %q", text, got, err, want)
		}
	}
	for text, want := range map[string]string{
		"# none\n":                     "list: has no IP address",
		"<html>":                       `list:1: "<html>" is not`,
		"192.0.2.1\r\n\r\n192.0.2\r\n": `list:3: "192.0.2" is not`,
		"192.0.2.1 192.0.2.2":          "list:1:",
		"192.0.2.1-192.0.2.9":          "list:1:",
	} {
		if _, err := parseBlockFile("list", text); err == nil || !strings.HasPrefix(err.Error(), want) {
			t.Errorf("%q: %v; want %s", text, err, want)
		}
	}
}

func FuzzBlockFile(f *testing.F) {
	f.Add("; list\r\n192.0.2.1 # x\n2001:db8::1/128\n::ffff:192.0.2.0/120 ; y")
	f.Fuzz(func(t *testing.T, text string) {
		networks, err := parseBlockFile("list", text)
		if err != nil {
			return
		}
		again, err := parseBlockFile("list", strings.Join(networks, "\n"))
		if err != nil || !slices.Equal(again, networks) {
			t.Errorf("%q is read again as %q, %v", networks, again, err)
		}
	})
}
