package server

import (
	"net/http"
	"path/filepath"
	"strings"
	"testing"

	"github.com/ringlimit/ringlimit/internal/server/servertest"
	"github.com/ringlimit/ringlimit/internal/testkit/longtest"
)

func TestStatusShowsARefusedRuleFile(t *testing.T) {
	longtest.Skip(t)
	t.Parallel()
	const valid = "tiers: {default: [{name: a, algorithm: fixed_window, limit: 1, window: 1s}]}\n"
	f := alone()
	f.settings.Rules = filepath.Join(t.TempDir(), "rules.yaml")
	servertest.WriteFile(t, f.settings.Rules, valid)
	admin := up(t, f).Admin.Addr().String()

	// The file is valid, but the cluster already has an entry for this network.
	servertest.AwaitPage(t, admin+"/v1/status", `"rules_file":"applied"`)
	put, _ := http.NewRequest(http.MethodPut, "http://"+admin+"/v1/clients/2001:db8::1", strings.NewReader(`{"tier":"default"}`))
	put.Header.Set("Content-Type", "application/json")
	put.Close = true
	answer, err := http.DefaultClient.Do(put)
	if err != nil || answer.StatusCode != http.StatusCreated {
		t.Fatal(answer, err)
	}
	answer.Body.Close()
	servertest.WriteFile(t, f.settings.Rules, valid+"clients: {'2001:db8::2': {tier: default}}")
	servertest.AwaitPage(t, admin+"/v1/status", "The rule file was refused on .* remove one of them")
	servertest.AwaitPage(t, admin+"/metrics", `ringlimit_rules_file\{state="broken"\} 1`)

	servertest.WriteFile(t, f.settings.Rules, valid)
	servertest.AwaitPage(t, admin+"/v1/status", `"rules_file":"applied"`)
}

func TestStatusShowsRejectedCallers(t *testing.T) {
	t.Parallel()
	f := alone()
	f.settings.TokenFile = filepath.Join(t.TempDir(), "tokens")
	servertest.WriteFile(t, f.settings.TokenFile, "0123456789abcdef-gateway")
	at := up(t, f)

	servertest.AwaitPage(t, at.HTTP.Addr().String()+"/v1/authorize", "^401")
	servertest.AwaitPage(t, at.Admin.Addr().String()+"/v1/status", `wrong token were rejected \(1 in`)
	servertest.AwaitPage(t, at.Admin.Addr().String()+"/metrics", "ringlimit_unauthorized_total 1")
}
