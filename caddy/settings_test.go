package caddylimit

import (
	"crypto/tls"
	"encoding/json"
	"fmt"
	"log/slog"
	"net/http"
	"os"
	"reflect"
	"regexp"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/caddyserver/caddy/v2/caddyconfig"
	"github.com/caddyserver/caddy/v2/caddyconfig/caddyfile"

	"github.com/ringlimit/ringlimit/internal/server/servertest"
	"github.com/ringlimit/ringlimit/internal/server/settings"
	"github.com/ringlimit/ringlimit/internal/transport/tlsfile/testca"
	"github.com/ringlimit/ringlimit/limit"
)

// parseApp reads the global option, and passes it through JSON as Caddy does.
func parseApp(t *testing.T, option string) *App {
	t.Helper()
	var parsed, app App
	if err := parsed.UnmarshalCaddyfile(caddyfile.NewTestDispenser(option)); err != nil {
		t.Fatal(err)
	}
	if err := json.Unmarshal(caddyconfig.JSON(&parsed, nil), &app); err != nil {
		t.Fatal(err)
	}
	return &app
}

// Each setting of the server's node has an option of the same name, in the Caddyfile and in JSON, that sets it and
// nothing else. The test finds the settings by reflection, so it fails when Caddy lacks a new one.
func TestEveryNodeSettingIsAnOption(t *testing.T) {
	nodeOf := func(option string) settings.Node {
		s, err := parseApp(t, "ringlimit {\n"+option+"\n}").serverSettings()
		if err != nil {
			t.Fatal(err)
		}
		return s.Node
	}
	defaults := settings.Default().Node
	defaults.Name, _ = os.Hostname()
	wordStart := regexp.MustCompile(`([a-z])([A-Z])`)
	for field := range reflect.TypeFor[settings.Node]().Fields() {
		option := strings.ToLower(wordStart.ReplaceAllString(field.Name, "${1}_$2"))
		switch field.Name {
		case "Owner":
			option = "forwarder"
		case "SecretFiles":
			option = "secret_file"
		}
		want := defaults
		value := reflect.ValueOf(&want).Elem().FieldByIndex(field.Index)
		switch old := value.Interface().(type) {
		case bool:
			value.SetBool(!old)
			if old && option != "forwarder" { // an option alone can only turn something on
				option += " false"
			}
		case string:
			option += " x"
			value.SetString("x")
		case []string:
			option += " x y"
			value.Set(reflect.ValueOf([]string{"x", "y"}))
		case time.Duration:
			option += " 7ns"
			value.SetInt(7)
		default:
			option += " 7"
			value.SetInt(7)
		}
		if got := nodeOf(option); !reflect.DeepEqual(got, want) {
			t.Errorf("%s:\n got %+v\nwant %+v", option, got, want)
		}
	}
}

// A setting outside of settings.Node is not offered in Caddy. This list keeps a new setting of the node from being added
// there by mistake. Secret and OldSecret have no option, because Caddy reads them from the environment.
// DefaultDataDir and staysInMemory follow from data_dir.
// AdminRequireToken has none, because Caddy always requires a token if it has any; see TestAdminAPIRequiresAToken.
func TestOtherSettingsAreForTheClientPorts(t *testing.T) {
	known := strings.Fields(`Node Origins Spell SecretOptional Secret OldSecret embedded secretLike given Servers Namespace
		DefaultDataDir staysInMemory
		HTTP GRPC SPOE TLSCert TLSKey ClientCA ClientCerts TokenFile AdminNames TrustedNetwork EnvoyDeadline ShutdownDelay Identity
		IdentityAttributes TrustedProxies ClientIPHeader ProxyCount MaxRetryWait AdminRequireToken`)
	for field := range reflect.TypeFor[settings.Settings]().Fields() {
		if !slices.Contains(known, field.Name) {
			t.Errorf("%s: move it to settings.Node, or list it here if it is about ports that Caddy does not have", field.Name)
		}
	}
}

func TestOptionsThatServeRefusesStayValid(t *testing.T) {
	rules := t.TempDir() + "/rules.yaml"
	if err := os.WriteFile(rules, []byte("tiers: {default: []}"), 0o600); err != nil {
		t.Fatal(err)
	}
	for _, option := range []string{"advertise 10.0.0.5", "peer 127.0.0.1:", "admin 127.0.0.1:"} {
		app := parseApp(t, fmt.Sprintf("ringlimit {\nrules %s\n%s\n}", rules, option))
		if err := app.read(slog.New(slog.DiscardHandler)); err != nil {
			t.Errorf("%s: %v", option, err)
		}
	}
}

func TestKeywordsMayHaveCapitals(t *testing.T) {
	rules := t.TempDir() + "/rules.yaml"
	if err := os.WriteFile(rules, []byte("tiers: {default: []}"), 0o600); err != nil {
		t.Fatal(err)
	}
	app := parseApp(t, fmt.Sprintf("ringlimit {\nrules %s\nlog_refusals OFF\nadvertise 10.0.0.5\n}", rules))
	if err := app.read(slog.New(slog.DiscardHandler)); err != nil {
		t.Fatal(err)
	}
	if s := app.inputs.Settings; s.LogRefusals != "off" || s.Advertise != "10.0.0.5" {
		t.Errorf("log_refusals is %q, and advertise is %q", s.LogRefusals, s.Advertise)
	}
}

// A process has only one Caddy, so the second region is the node of another app, without a site.
func TestTwoRegionsShareAGlobalLimit(t *testing.T) {
	const total = 100
	s, ca := newSite(t), testca.New()
	listen := map[string]string{"eu": servertest.FreeAddress(t), "us": servertest.FreeAddress(t)}
	file := s.write("rules.yaml", fmt.Sprintf(`regions: {eu: {connect: [%q]}, us: {connect: [%q]}}
tiers: {default: [{name: quota, scope: global, algorithm: token_bucket, limit: %d, window: 24h}]}`, listen["eu"], listen["us"], total))
	option := func(region string) string {
		authority, cert, key := ca.Files(t, t.TempDir(), region)
		return fmt.Sprintf("ringlimit {\nname %s\npeer 127.0.0.1:0\ngossip 127.0.0.1:0\ndeadline 10s\nrules %s\nregion %[1]s\nregion_listen %[3]s\nregion_ca %s\nregion_cert %s\nregion_key %s\n}",
			region, file, listen[region], authority, cert, key)
	}
	app := parseApp(t, option("us"))
	if err := app.read(slog.New(slog.DiscardHandler)); err != nil {
		t.Fatal(err)
	}
	us := newNode(app.Settings, false)
	defer us.Destruct()
	if err := us.run(app.inputs); err != nil {
		t.Fatal(err)
	}
	eu := option("eu")
	s.mustLoad(eu, "ringlimit {\nuser ann\naddress_limit off\n}")
	s.mustLoad(eu, "ringlimit {\nuser ann\naddress_limit off\n}\nheader X-Version 2") // the region outlives a reload

	const inEU = total * 3 / 4 // more than its own half
	admitted := 0
	for deadline := time.Now().Add(time.Minute); admitted < inEU; {
		switch {
		case get("http://"+s.address) == http.StatusOK:
			admitted++
		case time.Now().After(deadline):
			t.Fatalf("eu has admitted only %d", admitted)
		default:
			time.Sleep(20 * time.Millisecond)
		}
	}
	for range total {
		v, err := us.Check(t.Context(), limit.Request{Key: "ann"})
		if err != nil {
			t.Fatal(err)
		}
		if v.Allowed {
			admitted++
		}
	}
	if admitted > total {
		t.Errorf("the regions have admitted %d, but the limit is %d", admitted, total)
	}
}

// A renewed certificate is used at once after a reload, and soon without one.
func TestRenewedCertificatesAreUsed(t *testing.T) {
	s, ca := newSite(t), testca.New()
	authority, cert, key := ca.Files(t, s.dir, "eu")
	listen := servertest.FreeAddress(t)
	global := s.embedded(1, fmt.Sprintf("region eu\nregion_listen %s\nregion_ca %s\nregion_cert %s\nregion_key %s", listen, authority, cert, key))
	showsItsFile := func() bool {
		conn, err := tls.Dial("tcp", listen, &tls.Config{RootCAs: ca.Pool(), ServerName: "eu", Certificates: []tls.Certificate{ca.Pair("us")}, NextProtos: []string{"h2"}})
		if err != nil {
			t.Fatal(err)
		}
		defer conn.Close()
		want, err := tls.LoadX509KeyPair(cert, key)
		return err == nil && conn.ConnectionState().PeerCertificates[0].Equal(want.Leaf)
	}
	s.mustLoad(global, "ringlimit")
	ca.Files(t, s.dir, "eu")
	s.mustLoad(global, "ringlimit")
	if !showsItsFile() {
		t.Error("a reload does not read the certificate")
	}
	ca.Files(t, s.dir, "eu")
	for deadline := time.Now().Add(time.Minute); !showsItsFile(); time.Sleep(100 * time.Millisecond) {
		if time.Now().After(deadline) {
			t.Fatal("the certificate is not watched after a reload")
		}
	}
}

func TestAdminAPIRequiresAToken(t *testing.T) {
	const first, second = "0123456789abcdef-first", "0123456789abcdef-second"
	s, admin := newSite(t), servertest.FreeAddress(t)
	global := s.embedded(1, "admin "+admin+"\nadmin_token_file "+s.write("tokens", first+"\n"+second))
	expect := func(token string, want int) {
		t.Helper()
		if got := get("http://"+admin+"/v1/members", "Authorization", "Bearer "+token); got != want {
			t.Errorf("with the token %q: %d, want %d", token, got, want)
		}
	}
	s.mustLoad(global, "ringlimit")
	expect("", 401)
	expect(first, 200)
	expect(second, 200)
	s.write("tokens", second)
	s.mustLoad(global, "ringlimit")
	expect(first, 401)
	expect(second, 200)
}

func TestAdminAPIServesTheCommandsAboutAClient(t *testing.T) {
	const read, support, full = "0123456789abcdef-read", "0123456789abcdef-support", "0123456789abcdef-full"
	s, admin := newSite(t), servertest.FreeAddress(t)
	tokens := s.write("tokens", read+" read\n"+support+" support\n"+full)
	s.mustLoad(s.embedded(1, "admin "+admin+"\nadmin_token_file "+tokens), "ringlimit")
	expect := func(path, token string, want int) {
		t.Helper()
		r, _ := http.NewRequest("POST", "http://"+admin+path, strings.NewReader(`{"key": "ip:127.0.0.1"}`))
		r.Close = true
		r.Header.Set("Authorization", "Bearer "+token)
		r.Header.Set("Content-Type", "application/json")
		response, err := http.DefaultClient.Do(r)
		if err != nil {
			t.Fatal(err)
		}
		response.Body.Close()
		if response.StatusCode != want {
			t.Errorf("%s with the token %q: %d, want %d", path, token, response.StatusCode, want)
		}
	}
	s.expect(200, "/")
	expect("/v1/usage?search=true", "", 401)
	expect("/v1/usage?search=true", read, 200)
	expect("/v1/reset?search=true", read, 403)
	expect("/v1/check", support, 403)
	s.expect(429, "/")
	expect("/v1/reset?search=true", support, 200)
	expect("/v1/check", full, 200)
	s.expect(429, "/")
}

func TestTwoVariablesMakeACluster(t *testing.T) {
	t.Setenv("RINGLIMIT_JOIN", "caddy-peers")
	t.Setenv("RINGLIMIT_SECRET", "0123456789abcdef")
	for block, join := range map[string]string{"": "caddy-peers", "join other": "other"} {
		app := parseApp(t, "ringlimit {\n"+block+"\n}")
		if err := app.read(slog.New(slog.DiscardHandler)); err != nil {
			t.Fatal(err)
		}
		cfg := app.inputs.Config()
		if !slices.Equal(cfg.Join, []string{join}) || len(cfg.Secrets) != 1 || cfg.Peer != "" || cfg.Gossip != "" {
			t.Errorf("%q: join %v, %d secrets, peer %q, gossip %q", block, cfg.Join, len(cfg.Secrets), cfg.Peer, cfg.Gossip)
		}
	}
}
