package settings

import (
	"strings"
	"testing"
)

func TestServersAreReadAsPeopleWriteThem(t *testing.T) {
	for value, want := range map[string]string{
		"":                               "",
		"ringlimit":                      "ringlimit:7701",
		" 10.0.0.1, 10.0.0.2:9000,\n":    "10.0.0.1:7701 10.0.0.2:9000",
		"a b a:7701":                     "a:7701 b:7701",
		"fd00::1,[fd00::2],[fd00::3]:90": "[fd00::1]:7701 [fd00::2]:7701 [fd00::3]:90",
		"unix:/run/ringlimit.sock":       "unix:/run/ringlimit.sock",
	} {
		servers, err := readServers(LookupIn([]string{ServersVariable + "=" + value}))
		if got := strings.Join(servers.Addresses, " "); err != nil || got != want {
			t.Errorf("%q: got %q and %v, want %q", value, got, err, want)
		}
	}
}
