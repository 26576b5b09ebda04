package credentials

import (
	"fmt"
	"strings"
	"testing"

	"github.com/ringlimit/ringlimit/internal/front/access"
)

// loadAsBothFiles returns the result of loading a text as admin_token_file and as token_file.
func loadAsBothFiles(text string) map[string]error {
	checks := &Store{Gate: access.NewGate(access.Ignored, nil)}
	checks.adminTokens.Store(new([]access.AdminToken))
	return map[string]error{
		"admin_token_file": new(Store).useAdminTokens("tokens", []byte(text)),
		"token_file":       checks.useTokens("tokens", []byte(text)),
	}
}

func TestAMalformedLineIsNeverAToken(t *testing.T) {
	for _, line := range []string{
		"TOKEN,support,ann", "TOKEN,check", "TOKEN,check,refund", "TOKEN;read", "TOKEN:read", "TOKEN|read", "TOKEN=read",
		"TOKEN(read)", "TOKEN[check]", "TOKEN#support", `TOKEN\tsupport`, "TOKEN=read-only", "TOKEN, read", "TOKEN,check read",
		"Support;TOKEN", "ann,support,TOKEN", "check=TOKEN", `"TOKEN","read"`, `{"token":"TOKEN","role":"read"}`,
		"TOKEN,helper,ann", "TOKEN:viewer", "TOKEN,ann@example.com", "TOKEN,TOKEN",
		"--------------------", "${HELP_DESK_TOKEN}", "{{.Values.token}}",
	} {
		text := secondToken + "\n" + strings.ReplaceAll(line, "TOKEN", firstToken) + "\n"
		for setting, err := range loadAsBothFiles(text) {
			if message := fmt.Sprint(err); !strings.HasPrefix(message, "tokens: line 2: ") || strings.Contains(message, firstToken) {
				t.Errorf("%s in %s: got %v, want an error about line 2 without the token", line, setting, err)
			}
		}
	}
}

func TestATokenMayContainPunctuation(t *testing.T) {
	for _, line := range []string{
		"TOKEN", "TOKEN read", "TOKEN # TOKEN,support,ann", "read-only-TOKEN", "TOKEN-support", "gateway:TOKEN", "TOKEN/read+", "TOKEN/all==",
		`k9,T;x:2|"Qm$7(vB]e=#4`, "correct,horse,battery,staple", "3f2b8c1e-7a4d-4e9b-b6c5-0d1e2f3a4b5c",
	} {
		text := "################ tokens\n" + strings.ReplaceAll(line, "TOKEN", firstToken) + "\n"
		for setting, err := range loadAsBothFiles(text) {
			if err != nil {
				t.Errorf("%s in %s: %v", line, setting, err)
			}
		}
	}
}
