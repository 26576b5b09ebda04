package credentials

import (
	"fmt"
	"reflect"
	"strings"
	"testing"

	"github.com/ringlimit/ringlimit/internal/front/access"
)

const (
	firstToken  = "0123456789abcdef"
	secondToken = "fedcba9876543210"
)

func TestAdminTokenFile(t *testing.T) {
	token := func(secret string, role access.Role, name string) access.AdminToken {
		return access.AdminToken{Secret: []byte(secret), Role: role, Name: name}
	}
	first, second := token(firstToken, access.RoleFull, ""), token(secondToken, access.RoleFull, "")
	for file, want := range map[string][]access.AdminToken{
		// These files were valid before tokens had roles.
		firstToken:                     {first},
		"#" + firstToken + "\n":        {token("#"+firstToken, access.RoleFull, "")},
		firstToken + "\n" + firstToken: {first, first},
		"# new\n" + firstToken + "\r\n\n#" + firstToken + "\n" + secondToken: {first, second},

		firstToken + " read":                                      {token(firstToken, access.RoleRead, "")},
		firstToken + " # the old one":                             {first},
		firstToken + "\tSupport  Zoë  Lee # until May":            {token(firstToken, access.RoleSupport, "Zoë Lee")},
		firstToken + " full ci\n" + secondToken + " support ci\n": {token(firstToken, access.RoleFull, "ci"), token(secondToken, access.RoleSupport, "ci")},
	} {
		if got, err := parseAdminTokens([]byte(file)); err != nil || !reflect.DeepEqual(got, want) {
			t.Errorf("%q: got %q, %v; want %q", file, got, err, want)
		}
	}
}

func TestMistakesInAnAdminTokenFile(t *testing.T) {
	for file, want := range map[string]string{
		"# nothing yet\n":                               "the token is missing",
		firstToken + " alice":                           "line 1: the word after the token must be a role",
		firstToken + " alice support":                   "TOKEN ROLE NAME",
		firstToken + " " + secondToken:                  "must be a role",
		"\nalice support " + firstToken:                 "line 2: the token is 5 bytes long",
		firstToken + " read a\x1b[2J":                   "printable text",
		firstToken + " read " + strings.Repeat("n", 65): "at most 64 characters",
		firstToken + " read\n" + firstToken:             "line 2: the token is also on an earlier line",
	} {
		_, err := parseAdminTokens([]byte(file))
		text := fmt.Sprint(err)
		if !strings.Contains(text, want) || strings.Contains(text, firstToken) || strings.Contains(text, secondToken) {
			t.Errorf("%q: got %v, want %q without the token", file, err, want)
		}
	}
}

// Whatever the parser accepts means the same when it is written out again.
func FuzzAdminTokenFile(f *testing.F) {
	f.Add("# tokens\n" + firstToken + " support Ann Lee # new\n" + secondToken)
	f.Fuzz(func(t *testing.T, file string) {
		tokens, err := parseAdminTokens([]byte(file))
		if err != nil || tokens[0].Secret[0] == '#' {
			return
		}
		var written strings.Builder
		for _, token := range tokens {
			fmt.Fprintf(&written, "%s %s %s\n", token.Secret, token.Role, token.Name)
		}
		if again, err := parseAdminTokens([]byte(written.String())); err != nil || !reflect.DeepEqual(again, tokens) {
			t.Errorf("%q was read as %q, and then as %q, %v", file, tokens, again, err)
		}
	})
}
