package settings

import (
	"strings"
	"testing"
)

func TestTrustedProxies(t *testing.T) {
	const file = "identity: {trusted_proxies: [10.0.0.1]}"
	env := map[string]string{"RINGLIMIT_TRUSTED_PROXIES": "10.1.0.0/16, ::1"}
	for _, test := range []struct {
		args []string
		env  map[string]string
		want string
	}{
		{nil, nil, "10.0.0.1"},
		{nil, env, "10.1.0.0/16 ::1"},
		{[]string{"--trusted-proxies", "10.2.0.1", "--trusted-proxies", "unix"}, env, "10.2.0.1 unix"},
	} {
		s, err := loadAll(t, test.args, test.env, file)
		if err != nil || strings.Join(s.Identity.TrustedProxies, " ") != test.want {
			t.Errorf("%+v: got %v, %v", test, s.Identity.TrustedProxies, err)
		}
	}
	_, err := loadAll(t, nil, map[string]string{"RINGLIMIT_TRUSTED_PROXIES": "nginx"}, file)
	if err == nil || !strings.HasPrefix(err.Error(), `RINGLIMIT_TRUSTED_PROXIES: "nginx"`) {
		t.Errorf("got %v, want an error that names the variable", err)
	}
}

func TestNoTrustedProxiesDiffersFromTheDefault(t *testing.T) {
	for file, want := range map[string]string{
		"identity: {tier: X-Tier}":          "",
		"identity: {trusted_proxies: none}": "none",
		"identity: {trusted_proxies: []}":   "none",
	} {
		s, err := loadAll(t, nil, nil, file)
		if err != nil || strings.Join(s.Identity.TrustedProxies, " ") != want {
			t.Errorf("%s: got %q, %v; want %q", file, s.Identity.TrustedProxies, err, want)
		}
	}
}

func TestProxySettingsAreNamedWhereTheyWereSet(t *testing.T) {
	const file = "identity: {trusted_proxies: private, client_ip_header: CF-Connecting-IP}"
	s, err := loadAll(t, []string{"--client-ip-header", "Fly-Client-IP"}, nil, file)
	if err != nil || s.Identity.ClientIPHeader != "Fly-Client-IP" {
		t.Errorf("got %+v, %v", s.Identity, err)
	}
	env := map[string]string{"RINGLIMIT_PROXY_COUNT": "2"}
	for name, args := range map[string][]string{"identity.client_ip_header": nil, "--client-ip-header": {"--client-ip-header=X-Real-IP"}} {
		_, err = loadAll(t, args, env, file)
		want := "RINGLIMIT_PROXY_COUNT: cannot be combined with " + name
		if err == nil || !strings.HasPrefix(err.Error(), want) {
			t.Errorf("got %v, want %s", err, want)
		}
	}
}
