package admin

import (
	"net/netip"
	"os/exec"
	"strconv"
	"strings"
	"testing"

	"github.com/ringlimit/ringlimit/internal/status"
	"github.com/ringlimit/ringlimit/limit"
)

func TestAShellReadsAQuotedKeyUnchanged(t *testing.T) {
	if _, err := exec.LookPath("bash"); err != nil {
		t.Skip(err)
	}
	keys := []string{"alice", "a b", "it's", `\'; echo no`, "$(echo no)`echo no`", "~", "=ls", "*", "!!", "#a", "é", "a\n1'", "\x1b[2J\x03", "a\u202eb"}
	script := `printf '%s\0'`
	for _, key := range keys {
		script += " " + shellQuote(key)
	}
	if strings.ContainsFunc(script, func(r rune) bool { return !strconv.IsPrint(r) }) {
		t.Errorf("%q has control characters", script)
	}
	out, err := exec.CommandContext(t.Context(), "bash", "-c", script).Output()
	if want := strings.Join(keys, "\x00") + "\x00"; err != nil || string(out) != want {
		t.Errorf("bash read %q, %v; want %q", out, err, want)
	}
}

func linesOf(commands []status.Command) string {
	var lines []string
	for _, c := range commands {
		lines = append(lines, c.Line)
	}
	return strings.Join(lines, "\n")
}

func TestResetCommand(t *testing.T) {
	found := &status.Lookup{Limits: make([]status.ClientLimit, 1)}
	for want, req := range map[string]limit.Request{
		"ringlimit reset alice":              {Key: "alice"},
		"ringlimit reset --secret -- --help": {Key: "--help", Secret: true},
		"":                                   {Key: "alice\x00bob"},
		"ringlimit reset 'a b' --ip 192.0.2.1 --tier pro --attribute org=acme": {
			Key: "a b", IP: netip.MustParseAddr("192.0.2.1"), Tier: "pro", Attributes: map[string]string{"org": "acme"},
		},
		"ringlimit reset bob\nringlimit reset bob --route 'GET /'": {Key: "bob", Route: "GET /"},
	} {
		if got := linesOf(resetCommands(&req, found)); got != want {
			t.Errorf("got %q, want %q", got, want)
		}
	}
}

func TestUnblockCommand(t *testing.T) {
	for want, block := range map[string]status.Block{
		"ringlimit unban 192.0.2.0/24":                            {IP: "192.0.2.0/24"},
		"ringlimit unban '~hash'":                                 {Client: "~hash"},
		"ringlimit unban -- -x":                                   {Client: "-x"},
		"ringlimit rules delete --blocked client=192.0.2.1":       {Client: "192.0.2.1"},
		"ringlimit rules delete --blocked 'client=a&route=GET /'": {Client: "a", Route: "GET /"},
	} {
		if got := linesOf(unblockCommands([]status.Block{block})); got != want {
			t.Errorf("got %q, want %q", got, want)
		}
	}
}
