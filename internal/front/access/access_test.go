package access

import (
	"errors"
	"strings"
	"testing"

	"github.com/ringlimit/ringlimit/front"
)

const (
	anything = "0123456789abcdef-all"
	checks   = "0123456789abcdef-checks"
	unknown  = "0123456789abcdef-unknown"
)

func tokens(t *testing.T) *Tokens {
	t.Helper()
	all, err := ParseTokens([]byte("\ufeff# gateways\r\n" + anything + " # a gateway\r\n\r\n  " + checks + "\tCheck, read\n"))
	if err != nil {
		t.Fatal(err)
	}
	return all
}

// The table of trust: what is set at the port, what a caller shows, and what it may then do.
func TestGate(t *testing.T) {
	for _, certificates := range []Certificates{Ignored, Accepted, Required} {
		for _, asked := range []bool{false, true} {
			for _, shown := range []bool{false, true} {
				for _, token := range []string{"", unknown, checks, anything} {
					for _, needed := range []Right{Check, Refund, Read} {
						g := NewGate(certificates, nil)
						if asked {
							g.SetTokens(tokens(t))
						}
						want := 0
						switch {
						case certificates == Required && !shown, certificates == Accepted && !shown && !asked:
							want = 401
						case !asked, certificates == Accepted && shown, token == anything:
						case token == "", token == unknown:
							want = 401
						case needed == Refund:
							want = 403
						}
						got := 0
						if p, refused := errors.AsType[*front.Problem](g.Allow(Caller{token, shown}, needed)); refused {
							got = p.Status
						}
						if got != want {
							t.Errorf("certificates %v, tokens %v: %v with a certificate %v and token %q: %d, want %d",
								certificates, asked, needed, shown, token, got, want)
						}
					}
				}
			}
		}
	}
	if err := (*Gate)(nil).Allow(Caller{}, Check); err != nil {
		t.Error(err)
	}
}

func TestTokenFilesThatAreNone(t *testing.T) {
	for text, want := range map[string]string{
		"":                                 "contains no token",
		"# only a comment\n":               "contains no token",
		"short":                            "line 1: the token has 5 characters",
		"\n" + anything + " write":         `line 2: unknown permission "write" after the token`,
		anything + "\n" + anything:         "line 2: the token also appears on an earlier line",
		"0123456789abcdefä":                "printable ASCII",
		"\xff\xfe\x00\xd8":                 "UTF-16",
		checks + " check\n" + anything[:8]: "line 2",
	} {
		_, err := ParseTokens([]byte(text))
		if err == nil || !strings.Contains(err.Error(), want) || strings.Contains(err.Error(), anything) {
			t.Errorf("%q: %v, want %q", text, err, want)
		}
	}
}

// Whatever a file has, no error shows a token.
func FuzzParseTokens(f *testing.F) {
	f.Add([]byte(anything + " check\n# x\n"))
	f.Add([]byte(anything + " all read,refund"))
	f.Fuzz(func(t *testing.T, data []byte) {
		all, err := ParseTokens(data)
		if (all == nil) == (err == nil) {
			t.Fatalf("%v, %v", all, err)
		}
		if all != nil && all.Has(nil) {
			t.Error("the empty token is one")
		}
	})
}
