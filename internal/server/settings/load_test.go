package settings

import (
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"reflect"
	"slices"
	"strconv"
	"strings"
	"testing"
	"time"

	"github.com/spf13/pflag"

	"github.com/ringlimit/ringlimit/front/httpfront"
	"github.com/ringlimit/ringlimit/internal/envoy/envoyfront"
	"github.com/ringlimit/ringlimit/internal/server/servertest"
	"github.com/ringlimit/ringlimit/internal/transport/address"
)

// loadAll loads settings from a command line, an environment and the text of a file.
func loadAll(t *testing.T, args []string, env map[string]string, file string) (*Settings, error) {
	t.Helper()
	flags := pflag.NewFlagSet("test", pflag.ContinueOnError)
	Default().Bind(flags)
	if err := flags.Parse(args); err != nil {
		t.Fatal(err)
	}
	name := ""
	if file != "" {
		name = filepath.Join(t.TempDir(), "ringlimit.yaml")
		if err := os.WriteFile(name, []byte(file), 0o600); err != nil {
			t.Fatal(err)
		}
	}
	s := Default()
	err := s.Load(flags, func(v string) (string, bool) { s, ok := env[v]; return s, ok }, name)
	clear(s.Origins) // so that only the values are compared
	s.Identity.SettingNames = nil
	return s, err
}

func TestPrecedence(t *testing.T) {
	const file = "deadline: 20ms\njoin: [localhost:1, localhost:2]\nowner: false\n"
	env := map[string]string{"RINGLIMIT_DEADLINE": "30ms", "RINGLIMIT_JOIN": "localhost:3, localhost:4", "RINGLIMIT_OWNER": "true"}
	args := []string{"--deadline=40ms", "--join=localhost:5", "--join=localhost:6", "--owner=false"}
	for _, tt := range []struct {
		name     string
		args     []string
		env      map[string]string
		file     string
		deadline time.Duration
		join     []string
		owner    bool
	}{
		{"default", nil, nil, "", 50 * time.Millisecond, nil, true},
		{"file over default", nil, nil, file, 20 * time.Millisecond, []string{"localhost:1", "localhost:2"}, false},
		{"environment over file", nil, env, file, 30 * time.Millisecond, []string{"localhost:3", "localhost:4"}, true},
		{"flag over environment", args, env, file, 40 * time.Millisecond, []string{"localhost:5", "localhost:6"}, false},
		{"an empty variable is absent", nil, map[string]string{"RINGLIMIT_DEADLINE": ""}, file, 20 * time.Millisecond, []string{"localhost:1", "localhost:2"}, false},
		{"a flag equal to the default", []string{"--deadline=50ms"}, env, file, 50 * time.Millisecond, []string{"localhost:3", "localhost:4"}, true},
	} {
		t.Run(tt.name, func(t *testing.T) {
			s, err := loadAll(t, tt.args, tt.env, tt.file)
			if err != nil {
				t.Fatal(err)
			}
			if s.Deadline != tt.deadline || !reflect.DeepEqual(s.Join, tt.join) || s.Owner != tt.owner {
				t.Errorf("got %v %q %v, want %v %q %v", s.Deadline, s.Join, s.Owner, tt.deadline, tt.join, tt.owner)
			}
		})
	}
}

// Every flag of serve is also a variable and a line of the file, with the same spellings.
func TestEverySettingFromEverySource(t *testing.T) {
	values := map[string]string{
		"identity-attributes": "org=header:X-Org", "caller-limits": "false", "trusted-proxies": "::1", "client-ip-header": "X-Real-IP", "log-quotas": "80%",
		"proxy-count":         "0", // any other number conflicts with client-ip-header
		"admin-require-token": "true",

		"name": "n", "data-dir": "/d", "http": "localhost:1", "grpc": "localhost:2", "spoe": "localhost:7", "peer": "localhost:3",
		"gossip": "localhost:4", "admin": "localhost:5", "advertise": "localhost", "join": "localhost:6", "expect": "5", "zone": "rack-1", "cluster": "c",
		"max-retry-wait": "1w2d", "rules": "/r", "secret-file": "/s", "admin-token-file": "/t", "token-file": "/u", "tls-cert": "/v", "tls-key": "/w", "client-ca": "/x", "client-certs": "require", "peer-tls": "require", "peer-ca": "/a", "peer-name": "n", "peer-cert": "/b", "peer-key": "/c", "admin-names": "o", "region": "eu", "region-listen": ":9", "region-cert": "/d", "region-key": "/e", "region-ca": "/f", "memory": "3MiB", "deadline": "7ms", "envoy-deadline": "6ms", "drain-timeout": "9s", "split-wait": "2m", "shutdown-delay": "11s", "owner": "false", "leases": "true", "fallback-capacity": "8", "ignore-path-case": "true", "names": "hashed", "log-refusals": "clients", "trusted-network": "true",
	}
	want := &Settings{
		Node: Node{
			Name: "n", DataDir: "/d", Rules: "/r", Peer: "localhost:3", Gossip: "localhost:4", Advertise: "localhost", Join: []string{"localhost:6"}, Expect: 5, Cluster: "c", Zone: "rack-1",
			SecretFiles: []string{"/s"}, PeerTLS: "require", PeerCA: "/a", PeerName: "n", PeerCert: "/b", PeerKey: "/c",
			Region: "eu", RegionListen: ":9", RegionCert: "/d", RegionKey: "/e", RegionCA: "/f", Admin: "localhost:5", AdminTokenFile: "/t",
			Memory: 3 << 20, Deadline: 7 * time.Millisecond, DrainTimeout: 9 * time.Second, FallbackCapacity: 8, SplitWait: 2 * time.Minute, Leases: true, IgnorePathCase: true, Names: "hashed", LogRefusals: "clients", LogQuotas: "80%",
		},
		HTTP: "localhost:1", GRPC: "localhost:2", SPOE: "localhost:7", TokenFile: "/u", TLSCert: "/v", TLSKey: "/w", ClientCA: "/x", ClientCerts: "require", AdminNames: []string{"o"},
		MaxRetryWait: 9 * 24 * time.Hour, EnvoyDeadline: 6 * time.Millisecond, ShutdownDelay: 11 * time.Second, TrustedNetwork: true, Origins: map[string]string{},
		IdentityAttributes: []string{"org=header:X-Org"}, TrustedProxies: []string{"::1"}, ClientIPHeader: "X-Real-IP", AdminRequireToken: true,
		Identity: httpfront.IdentityConfig{Attributes: map[string]string{"org": "header:X-Org"}, TrustedProxies: []string{"::1"}, ClientIPHeader: "X-Real-IP"},
	}
	var args, lines []string
	env := map[string]string{}
	flags := pflag.NewFlagSet("test", pflag.ContinueOnError)
	Default().Bind(flags)
	flags.VisitAll(func(f *pflag.Flag) {
		value, ok := values[f.Name]
		if !ok {
			t.Fatalf("no value for --%s", f.Name)
		}
		args = append(args, "--"+f.Name+"="+value)
		env[Variable(f.Name)] = value
		lines = append(lines, strings.ReplaceAll(f.Name, "-", "_")+": "+value)
	})
	for name, source := range map[string]func() (*Settings, error){
		"flags":       func() (*Settings, error) { return loadAll(t, args, nil, "") },
		"environment": func() (*Settings, error) { return loadAll(t, nil, env, "") },
		"file":        func() (*Settings, error) { return loadAll(t, nil, nil, strings.Join(lines, "\n")) },
	} {
		got, err := source()
		if err != nil {
			t.Errorf("%s: %v", name, err)
		} else if !reflect.DeepEqual(got, want) {
			t.Errorf("%s: got %+v, want %+v", name, got, want)
		}
	}
}

// Values are read as people and templates mean them, in any source.
func TestValuesAsTheyAreWritten(t *testing.T) {
	want := func(change func(*Settings)) *Settings {
		s := Default()
		change(s)
		return s
	}
	for _, tt := range []struct {
		setting, value string
		want           *Settings
	}{
		{"fallback-capacity", "0100", want(func(s *Settings) { s.FallbackCapacity = 100 })},
		{"fallback-capacity", "10_000", want(func(s *Settings) { s.FallbackCapacity = 10_000 })},
		{"split-wait", "0", want(func(s *Settings) { s.SplitWait = 0 })},
		{"owner", "no", want(func(s *Settings) { s.Owner = false })},
		{"owner", "Off", want(func(s *Settings) { s.Owner = false })},
		{"owner", "YES", Default()},
		{"owner", "0", want(func(s *Settings) { s.Owner = false })},
		{"deadline", " 1 s ", want(func(s *Settings) { s.Deadline = time.Second })},
		{"shutdown-delay", "0", want(func(s *Settings) { s.ShutdownDelay = 0 })},
		{"memory", "1073741824", Default()},
		{"memory", "1,073,741,824", Default()},
		{"memory", "1_073_741_824", Default()},
		{"memory", "512Mi", want(func(s *Settings) { s.Memory = 512 << 20 })},
		{"memory", "1.5 gib", want(func(s *Settings) { s.Memory = 3 << 29 })},
		{"join", "a:1, b:2,", want(func(s *Settings) { s.Join = []string{"a:1", "b:2"} })},
		{"join", "a:1 b:2\r\n", want(func(s *Settings) { s.Join = []string{"a:1", "b:2"} })},
		{"name", "0100\r", want(func(s *Settings) { s.Name = "0100" })},
		{"advertise", "::1", want(func(s *Settings) { s.Advertise = "::1" })},
		{"http", "LocalHost:7700", want(func(s *Settings) { s.HTTP = "LocalHost:7700" })},
	} {
		line := strings.ReplaceAll(tt.setting, "-", "_") + ": " + strconv.Quote(tt.value)
		for name, source := range map[string]func() (*Settings, error){
			"flag": func() (*Settings, error) { return loadAll(t, []string{"--" + tt.setting + "=" + tt.value}, nil, "") },
			"environment": func() (*Settings, error) {
				return loadAll(t, nil, map[string]string{Variable(tt.setting): tt.value}, "")
			},
			"file": func() (*Settings, error) { return loadAll(t, nil, nil, line) },
		} {
			if got, err := source(); err != nil || !reflect.DeepEqual(got, tt.want) {
				t.Errorf("%s: %s: got %+v, %v", name, line, got, err)
			}
		}
	}
}

// A value that a template left empty means the default, like an empty variable.
func TestEmptyValueIsTheDefault(t *testing.T) {
	flags := pflag.NewFlagSet("test", pflag.ContinueOnError)
	Default().Bind(flags)
	flags.VisitAll(func(f *pflag.Flag) {
		for _, empty := range []string{"", ` ""`, " ' '", " ~"} {
			line := strings.ReplaceAll(f.Name, "-", "_") + ":" + empty
			if got, err := loadAll(t, nil, map[string]string{Variable(f.Name): " "}, line+"\n"); err != nil || !reflect.DeepEqual(got, Default()) {
				t.Errorf("%s: got %+v, %v", line, got, err)
			}
		}
	})
}

// The parts of identity accept the same spellings as other settings.
func TestIdentityAsItIsWritten(t *testing.T) {
	for file, want := range map[string]int{"identity:\n": 0, "identity: {}": 0, "identity: {tier: , ipv6_prefix: 056}": 56} {
		if s, err := loadAll(t, nil, nil, file); err != nil || s.Identity.IPv6Prefix != want {
			t.Errorf("%s: got %+v, %v", file, s, err)
		}
	}
}

func TestIdentityAttributes(t *testing.T) {
	const file = "identity:\n  attributes: {key: 'header:X-Key', host: host}"
	env := map[string]string{"RINGLIMIT_IDENTITY_ATTRIBUTES": "org=query:org, host=host"}
	for _, test := range []struct {
		args []string
		env  map[string]string
		want map[string]string
	}{
		{nil, nil, map[string]string{"key": "header:X-Key", "host": "host"}},
		{nil, env, map[string]string{"org": "query:org", "host": "host"}},
		{[]string{"--identity-attributes", "a=cookie:a", "--identity-attributes", "b=host"}, env, map[string]string{"a": "cookie:a", "b": "host"}},
	} {
		if s, err := loadAll(t, test.args, test.env, file); err != nil || !reflect.DeepEqual(s.Identity.Attributes, test.want) {
			t.Errorf("%+v: got %v, %v", test, s.Identity.Attributes, err)
		}
	}
	for value, want := range map[string]string{"org": "is not a pair", "a=host,a=host": "twice", "org=body": "it must be header:NAME"} {
		_, err := loadAll(t, []string{"--identity-attributes", value}, nil, "")
		if err == nil || !strings.HasPrefix(err.Error(), "--identity-attributes: ") || !strings.Contains(err.Error(), want) {
			t.Errorf("%s: got %v, want %s", value, err, want)
		}
	}
	_, err := loadAll(t, nil, nil, "identity: {attributes: {org: body}}")
	if want := `:1:30: identity.attributes.org: "body" is unknown`; err == nil || !strings.Contains(err.Error(), want) {
		t.Errorf("got %v, want %s", err, want)
	}
}

func TestIdentityLists(t *testing.T) {
	want := httpfront.IdentityConfig{Key: []string{"header:X-API-Key", "ip"}, TrustedProxies: []string{"10.0.0.0/8", "2001:db8::1"}}
	for _, file := range []string{
		"identity:\n  key: [header:X-API-Key, ip]\n  trusted_proxies: [10.0.0.0/8, 2001:db8::1]",
		"identity: {key: [header:X-API-Key, ip], trusted_proxies: [10.0.0.0/8, '2001:db8::1']}",
		"identity:\n  key:\n    - header: X-API-Key\n    - ip\n  trusted_proxies: 10.0.0.0/8, 2001:db8::1",
		"identity:\n  key: header:X-API-Key,ip\n  trusted_proxies: ' 10.0.0.0/8,2001:db8::1,'",
	} {
		if s, err := loadAll(t, nil, nil, file); err != nil || !reflect.DeepEqual(s.Identity, want) {
			t.Errorf("%s: got %+v, %v", file, s, err)
		}
	}
	for file, want := range map[string]string{
		"identity: {trusted_proxies: 'a, b'}": `:1:29: identity.trusted_proxies[0]: "a" is not a network`,
		"identity: {key: [{a: b, c: d}]}":     ":1:17: identity: key: ",
	} {
		if _, err := loadAll(t, nil, nil, file); err == nil || !strings.Contains(err.Error(), want) {
			t.Errorf("%s: %v, want %s", file, err, want)
		}
	}
}

// Errors suggest what was probably meant.
func TestRefusedValuesAreExplained(t *testing.T) {
	for line, want := range map[string]string{
		"memory: 1,5GiB":                `memory: "1,5GiB" is not a size; write it like 512MiB`,
		"deadline: 50":                  `deadline: "50" is not a duration; write it like 50ms`,
		"fallback_capacity: 0x10":       `fallback_capacity: "0x10" is not a whole number`,
		"shutdown_delay: -1s":           "shutdown_delay: must not be negative",
		"gossip: 7713":                  `gossip: "7713" is not an address; write it like 127.0.0.1:7713`,
		"gossip: localhost":             `write it like localhost:7703`,
		"http: http://localhost:7700/":  `write it like localhost:7700`,
		"http: '::1:7710'":              `write it like [::1]:7710`,
		"http: '[::1]'":                 `write it like [::1]:7700`,
		"http: '127.0.0.1:'":            `has no port`,
		"join: [http://10.0.0.1]":       `without a scheme, like 10.0.0.1:7703`,
		"advertise: localhost:7702":     `advertise: "localhost:7702" must be a host without a port; write it like localhost`,
		"advertise: '[::1]'":            `write it like ::1`,
		"advertise: http://localhost:1": `write it like localhost`,
	} {
		if _, err := loadAll(t, nil, nil, line); err == nil || !strings.Contains(err.Error(), want) {
			t.Errorf("%s: got %v, want %s", line, err, want)
		}
	}
}

// A setting that is probably a mistake causes a warning, but the node still starts.
func TestWarnings(t *testing.T) {
	for line, want := range map[string]string{
		"{expect: 1, join: a}":  "f.yaml:1:10: expect: is 1: if this node does not find the other nodes at its first start, it serves alone and allows the full limit",
		"{expect: 2, join: a}":  "",
		"data_dir: ~/ringlimit": "f.yaml:1:11: data_dir: ~/ringlimit is in a directory named ~, not in a home directory, because no shell expanded the ~",
		"deadline: 50m":         "f.yaml:1:11: deadline: a check may take 50m0s, which is longer than callers wait; for milliseconds, write ms",
	} {
		l := newLoader(Default())
		if err := errors.Join(l.fromYAML("f.yaml", []byte(line)), l.settings.Validate()); err != nil {
			t.Errorf("%s: %v", line, err)
		}
		if got := errors.Join(l.settings.Warnings()...); got == nil && want != "" || got != nil && got.Error() != want {
			t.Errorf("%s: got %v, want %s", line, got, want)
		}
	}
}

// The file means the same, however an editor saves it.
func TestSettingsAsEditorsSaveThem(t *testing.T) {
	const file = "# büro\r\nname: b\r\njoin:\r\n  - a:1\r\n"
	cases := servertest.SavedAs(file)
	cases["CR LF"] = file
	cases["from a page"] = strings.ReplaceAll(file, " ", "\u00a0")
	for how, text := range cases {
		if s, err := loadAll(t, nil, nil, text); err != nil || s.Name != "b" || !reflect.DeepEqual(s.Join, []string{"a:1"}) {
			t.Errorf("%s: got %+v, %v", how, s, err)
		}
	}
	if _, err := loadAll(t, nil, nil, "# one\r\n# two\r\nhttp: 1\r\n"); err == nil || !strings.Contains(err.Error(), "ringlimit.yaml:3:7: http") {
		t.Errorf("a mistake below comments: %v", err)
	}
	if _, err := loadAll(t, nil, nil, "name: b\ncluster: b\xfcro\n"); err == nil || !strings.Contains(err.Error(), "ringlimit.yaml:2:11: invalid UTF-8") {
		t.Errorf("a code page: %v", err)
	}
	if _, err := loadAll(t, nil, nil, "n\x00a\x00m\x00e\x00"); err == nil || !strings.Contains(err.Error(), "ringlimit.yaml: is UTF-16 without a byte-order mark") {
		t.Errorf("got %v", err)
	}
}

// The settings file means the same wherever the node is started.
func TestPathsAreRelativeToTheFile(t *testing.T) {
	s, err := loadAll(t, []string{"--secret-file=s"}, nil, "rules: r.yaml\ndata_dir: ../d\nsecret_file: ignored\n")
	if err != nil {
		t.Fatal(err)
	}
	if !filepath.IsAbs(s.Rules) || filepath.Base(s.Rules) != "r.yaml" || !filepath.IsAbs(s.DataDir) || !slices.Equal(s.SecretFiles, []string{"s"}) {
		t.Errorf("got rules %q, data-dir %q, secret-file %q", s.Rules, s.DataDir, s.SecretFiles)
	}
}

// The settings file itself can be named by a variable, and a flag overrides that.
func TestFileFromTheEnvironment(t *testing.T) {
	name := filepath.Join(t.TempDir(), "ringlimit.yaml")
	if err := os.WriteFile(name, []byte("deadline: 20ms\n"), 0o600); err != nil {
		t.Fatal(err)
	}
	for _, test := range []struct {
		variable, flag string
		want           time.Duration
	}{{name, "", 20 * time.Millisecond}, {name, "deadline: 30ms\n", 30 * time.Millisecond}, {" ", "", 50 * time.Millisecond}} {
		s, err := loadAll(t, nil, map[string]string{"RINGLIMIT_CONFIG": test.variable}, test.flag)
		if err != nil || s.Deadline != test.want {
			t.Errorf("%+v: deadline %v, %v", test, s.Deadline, err)
		}
	}
	if _, err := loadAll(t, nil, map[string]string{"RINGLIMIT_CONFIG": "/absent.yaml"}, ""); err == nil || !strings.HasPrefix(err.Error(), "RINGLIMIT_CONFIG: open /absent.yaml: ") {
		t.Errorf("got %v", err)
	}
}

func TestEmptyFileIsTheDefault(t *testing.T) {
	for _, file := range []string{"\n", "# nothing\n", "---\n"} {
		s, err := loadAll(t, nil, nil, file)
		if err != nil || !reflect.DeepEqual(s, Default()) {
			t.Errorf("%q: got %+v, %v", file, s, err)
		}
	}
}

func TestLoopback(t *testing.T) {
	for text, want := range map[string]bool{
		"127.0.0.1:1": true, "127.8.9.1:1": true, "[::1]:1": true, "localhost:1": true,
		":1": false, "0.0.0.0:1": false, "[::]:1": false, "10.0.0.1:1": false, "node.example:1": false,
	} {
		if got := address.Loopback(text); got != want {
			t.Errorf("address.Loopback(%q) = %v", text, got)
		}
	}
}

func TestLargeFileIsRefused(t *testing.T) {
	_, err := loadAll(t, nil, nil, "# "+strings.Repeat("x", maxSettings))
	if err == nil || !strings.Contains(err.Error(), "is larger than 65536 bytes") {
		t.Errorf("got %v", err)
	}
}

// FuzzSettings checks that no file makes the loader panic, and that accepted settings are valid.
func FuzzSettings(f *testing.F) {
	for _, seed := range []string{
		"", "http: localhost:1", "join: [a:1, b:2]", "identity:\n  key: [ip]\n  trusted_proxies: [10.0.0.0/8]",
		"memory: 1.5GiB", "- a", "a: &x [*x]", "http: a\n---\nhttp: b", "identity: {route: [a b, {c: d}]}", "? [a]\n: b", "<<: {http: x}",
	} {
		f.Add([]byte(seed))
	}
	f.Fuzz(func(t *testing.T, data []byte) {
		if len(data) > 4<<10 {
			return // the parser's time is quadratic in the depth
		}
		l := newLoader(Default())
		if l.fromYAML("f.yaml", data) == nil && l.settings.Validate() == nil && l.settings.Memory <= 0 {
			t.Errorf("accepted memory %d", l.settings.Memory)
		}
	})
}

func TestEnvoyDeadlineHasTheDefaultOfItsService(t *testing.T) {
	if got := Default().EnvoyDeadline; got != envoyfront.DefaultDeadline {
		t.Errorf("got %v, want %v", got, envoyfront.DefaultDeadline)
	}
}

func TestNoErrorShowsAMisplacedSecret(t *testing.T) {
	for _, secret := range []string{strings.Repeat("0f", 32), strings.Repeat("Ab/", 14) + "c="} {
		for _, variable := range knownVariables() {
			warnings, err := Default().LoadEmbedded([]string{variable + "=" + secret})
			if said := fmt.Sprint(warnings, err); strings.Contains(said, secret) {
				t.Errorf("%s: %s", variable, said)
			}
		}
	}
}
