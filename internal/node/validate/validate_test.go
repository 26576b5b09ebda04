package validate

import (
	"fmt"
	"strings"
	"testing"

	"github.com/ringlimit/ringlimit/internal/rules"
)

func TestEachCallerGetsItsOwnWords(t *testing.T) {
	library := Checker{ZeroIsDefault: true}
	command := Checker{Spell: func(setting string) string { return "--" + setting }}
	for _, test := range []struct {
		err  error
		want string // empty if there must be no error
	}{
		{library.Memory(0), ""},
		{library.Memory(-1), "is -1; must be at least 1"},
		{command.Memory(0), "must be positive"},
		{command.Timeout(1), ""},
		{command.Delay(0), ""},
		{command.Delay(-1), "must not be negative"},
		{library.FallbackCapacity(-1), "is -1; must be at least 0"},
		{command.Expect(0), ""},
		{library.Expect(-1), "is -1; must be at least 1"},
		{command.Expect(-1), "must not be negative; give"},
		{command.Names(rules.HashedNames, true), ""},
		{library.Names(rules.HashedNames, false), "hashed needs a secret: without"},
		{command.Names(rules.HashedNames, false), "hashed needs a secret (--secret-file): without"},
		{command.Region("eu", nil), ""},
		{library.Region("eu", []string{"eu", "us"}), ""},
		{library.Region("ap", []string{"eu", "us"}), `"ap" is not one of the regions in the rules: eu, us`},
		{command.PortWithoutSecret("[::1]:7702"), ""},
		{command.PortWithoutSecret(":7702"), "needs a secret (--secret-file); without a secret"},
		{command.HostWithoutSecret(""), ""},
		{command.HostWithoutSecret("node.example"), "needs a secret (--secret-file)"},
		{command.AdminWithoutToken("localhost:7704"), ""},
		{command.AdminWithoutToken(":7704"), "set a token (--admin-token-file)"},
	} {
		if (test.err == nil) != (test.want == "") || !strings.Contains(fmt.Sprint(test.err), test.want) {
			t.Errorf("got %v, want %q", test.err, test.want)
		}
	}
}
