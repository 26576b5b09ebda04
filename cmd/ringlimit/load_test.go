package main

import (
	"errors"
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
)

// loadAll loads settings from a command line, an environment and the text of a file.
func loadAll(t *testing.T, args []string, env map[string]string, file string) (*settings, error) {
	t.Helper()
	flags := pflag.NewFlagSet("test", pflag.ContinueOnError)
	defaultSettings().bind(flags)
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
	s, _, err := load(flags, func(v string) (string, bool) { s, ok := env[v]; return s, ok }, name)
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
			if s.deadline != tt.deadline || !reflect.DeepEqual(s.join, tt.join) || s.owner != tt.owner {
				t.Errorf("got %v %q %v, want %v %q %v", s.deadline, s.join, s.owner, tt.deadline, tt.join, tt.owner)
			}
		})
	}
}

// Every flag of serve is also a variable and a line of the file, with the same spellings.
func TestEverySettingFromEverySource(t *testing.T) {
	values := map[string]string{
		"name": "n", "data-dir": "/d", "http": "localhost:1", "grpc": "localhost:2", "spoe": "localhost:7", "peer": "localhost:3",
		"gossip": "localhost:4", "admin": "localhost:5", "advertise": "localhost", "join": "localhost:6", "expect": "5", "cluster": "c",
		"rules": "/r", "secret-file": "/s", "admin-token-file": "/t", "token-file": "/u", "tls-cert": "/v", "tls-key": "/w", "client-ca": "/x", "client-certs": "require", "peer-tls": "require", "peer-ca": "/a", "peer-name": "n", "peer-cert": "/b", "peer-key": "/c", "admin-names": "o", "region": "eu", "region-listen": ":9", "region-cert": "/d", "region-key": "/e", "region-ca": "/f", "memory": "3MiB", "deadline": "7ms", "envoy-deadline": "6ms", "drain-timeout": "9s", "shutdown-delay": "11s", "owner": "false", "leases": "true", "fallback-capacity": "8", "ignore-path-case": "true", "names": "hashed", "log-refusals": "clients", "trusted-network": "true",
	}
	want := &settings{
		name: "n", dataDir: "/d", http: "localhost:1", grpc: "localhost:2", spoe: "localhost:7", peer: "localhost:3",
		gossip: "localhost:4", admin: "localhost:5", advertise: "localhost", join: []string{"localhost:6"}, expect: 5, cluster: "c",
		rules: "/r", secretFiles: []string{"/s"}, adminTokenFile: "/t", tokenFile: "/u", tlsCert: "/v", tlsKey: "/w", clientCA: "/x", clientCerts: "require", peerTLS: "require", peerCA: "/a", peerName: "n", peerCert: "/b", peerKey: "/c", adminNames: []string{"o"}, region: "eu", regionListen: ":9", regionCert: "/d", regionKey: "/e", regionCA: "/f", memory: 3 << 20, deadline: 7 * time.Millisecond, envoyDeadline: 6 * time.Millisecond, drainTimeout: 9 * time.Second, shutdownDelay: 11 * time.Second, fallbackCapacity: 8, leases: true, ignorePathCase: true, names: "hashed", logRefusals: "clients", trustedNetwork: true,
	}
	var args, lines []string
	env := map[string]string{}
	flags := pflag.NewFlagSet("test", pflag.ContinueOnError)
	defaultSettings().bind(flags)
	flags.VisitAll(func(f *pflag.Flag) {
		value, ok := values[f.Name]
		if !ok {
			t.Fatalf("no value for --%s", f.Name)
		}
		args = append(args, "--"+f.Name+"="+value)
		env[variable(f.Name)] = value
		lines = append(lines, strings.ReplaceAll(f.Name, "-", "_")+": "+value)
	})
	for name, source := range map[string]func() (*settings, error){
		"flags":       func() (*settings, error) { return loadAll(t, args, nil, "") },
		"environment": func() (*settings, error) { return loadAll(t, nil, env, "") },
		"file":        func() (*settings, error) { return loadAll(t, nil, nil, strings.Join(lines, "\n")) },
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
	want := func(change func(*settings)) *settings {
		s := defaultSettings()
		change(s)
		return s
	}
	for _, tt := range []struct {
		setting, value string
		want           *settings
	}{
		{"fallback-capacity", "0100", want(func(s *settings) { s.fallbackCapacity = 100 })},
		{"fallback-capacity", "10_000", want(func(s *settings) { s.fallbackCapacity = 10_000 })},
		{"owner", "no", want(func(s *settings) { s.owner = false })},
		{"owner", "Off", want(func(s *settings) { s.owner = false })},
		{"owner", "YES", defaultSettings()},
		{"owner", "0", want(func(s *settings) { s.owner = false })},
		{"deadline", " 1 s ", want(func(s *settings) { s.deadline = time.Second })},
		{"shutdown-delay", "0", want(func(s *settings) { s.shutdownDelay = 0 })},
		{"memory", "1073741824", defaultSettings()},
		{"memory", "1,073,741,824", defaultSettings()},
		{"memory", "1_073_741_824", defaultSettings()},
		{"memory", "512Mi", want(func(s *settings) { s.memory = 512 << 20 })},
		{"memory", "1.5 gib", want(func(s *settings) { s.memory = 3 << 29 })},
		{"join", "a:1, b:2,", want(func(s *settings) { s.join = []string{"a:1", "b:2"} })},
		{"join", "a:1 b:2\r\n", want(func(s *settings) { s.join = []string{"a:1", "b:2"} })},
		{"name", "0100\r", want(func(s *settings) { s.name = "0100" })},
		{"advertise", "::1", want(func(s *settings) { s.advertise = "::1" })},
		{"http", "LocalHost:7700", want(func(s *settings) { s.http = "LocalHost:7700" })},
	} {
		line := strings.ReplaceAll(tt.setting, "-", "_") + ": " + strconv.Quote(tt.value)
		for name, source := range map[string]func() (*settings, error){
			"flag": func() (*settings, error) { return loadAll(t, []string{"--" + tt.setting + "=" + tt.value}, nil, "") },
			"environment": func() (*settings, error) {
				return loadAll(t, nil, map[string]string{variable(tt.setting): tt.value}, "")
			},
			"file": func() (*settings, error) { return loadAll(t, nil, nil, line) },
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
	defaultSettings().bind(flags)
	flags.VisitAll(func(f *pflag.Flag) {
		for _, empty := range []string{"", ` ""`, " ' '", " ~"} {
			line := strings.ReplaceAll(f.Name, "-", "_") + ":" + empty
			if got, err := loadAll(t, nil, map[string]string{variable(f.Name): " "}, line+"\n"); err != nil || !reflect.DeepEqual(got, defaultSettings()) {
				t.Errorf("%s: got %+v, %v", line, got, err)
			}
		}
	})
}

// The parts of identity accept the same spellings as other settings.
func TestIdentityAsItIsWritten(t *testing.T) {
	for file, want := range map[string]int{"identity:\n": 0, "identity: {}": 0, "identity: {tier: , ipv6_prefix: 056}": 56} {
		if s, err := loadAll(t, nil, nil, file); err != nil || s.identity.IPv6Prefix != want {
			t.Errorf("%s: got %+v, %v", file, s, err)
		}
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
		if s, err := loadAll(t, nil, nil, file); err != nil || !reflect.DeepEqual(s.identity, want) {
			t.Errorf("%s: got %+v, %v", file, s, err)
		}
	}
	for file, want := range map[string]string{
		"identity: {trusted_proxies: 'a, b'}": `:1:29: identity.trusted_proxies[0]: "a" is not a network`,
		"identity: {key: [{a: b, c: d}]}":     ":1:18: identity: ",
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
		"advertise: localhost:7702":     `advertise: "localhost:7702" is not a host alone; write it like localhost`,
		"advertise: '[::1]'":            `write it like ::1`,
		"advertise: http://localhost:1": `write it like localhost`,
	} {
		if _, err := loadAll(t, nil, nil, line); err == nil || !strings.Contains(err.Error(), want) {
			t.Errorf("%s: got %v, want %s", line, err, want)
		}
	}
}

// A setting that is probably a mistake causes a warning, but the node still starts.
func TestDoubts(t *testing.T) {
	for line, want := range map[string]string{
		"{expect: 1, join: a}":  "f.yaml:1:10: expect: is 1: should this node not find the others at its first start, it serves alone, with the whole of every limit",
		"{expect: 2, join: a}":  "",
		"data_dir: ~/ringlimit": "f.yaml:1:11: data_dir: ~/ringlimit is a folder named ~, not a home directory: no shell has expanded it",
		"deadline: 50m":         "f.yaml:1:11: deadline: a check may take 50m0s, and callers have long gone; milliseconds are written ms",
	} {
		l := &loader{defaultSettings(), pflag.NewFlagSet("test", pflag.ContinueOnError), origins{}}
		l.settings.bind(l.flags)
		if err := errors.Join(l.fromYAML("f.yaml", []byte(line)), l.settings.validate(l.from)); err != nil {
			t.Errorf("%s: %v", line, err)
		}
		if got := errors.Join(l.settings.warnings(l.from)...); got == nil && want != "" || got != nil && got.Error() != want {
			t.Errorf("%s: got %v, want %s", line, got, want)
		}
	}
}

// The file means the same, however an editor saves it.
func TestSettingsAsEditorsSaveThem(t *testing.T) {
	const file = "# büro\r\nname: b\r\njoin:\r\n  - a:1\r\n"
	cases := savedAs(file)
	cases["CR LF"] = file
	cases["from a page"] = strings.ReplaceAll(file, " ", "\u00a0")
	for how, text := range cases {
		if s, err := loadAll(t, nil, nil, text); err != nil || s.name != "b" || !reflect.DeepEqual(s.join, []string{"a:1"}) {
			t.Errorf("%s: got %+v, %v", how, s, err)
		}
	}
	if _, err := loadAll(t, nil, nil, "# one\r\n# two\r\nhttp: 1\r\n"); err == nil || !strings.Contains(err.Error(), "ringlimit.yaml:3:7: http") {
		t.Errorf("a mistake below comments: %v", err)
	}
	if _, err := loadAll(t, nil, nil, "name: b\ncluster: b\xfcro\n"); err == nil || !strings.Contains(err.Error(), "ringlimit.yaml:2:11: is not UTF-8 here") {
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
	if !filepath.IsAbs(s.rules) || filepath.Base(s.rules) != "r.yaml" || !filepath.IsAbs(s.dataDir) || !slices.Equal(s.secretFiles, []string{"s"}) {
		t.Errorf("got rules %q, data-dir %q, secret-file %q", s.rules, s.dataDir, s.secretFiles)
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
		if err != nil || s.deadline != test.want {
			t.Errorf("%+v: deadline %v, %v", test, s.deadline, err)
		}
	}
	if _, err := loadAll(t, nil, map[string]string{"RINGLIMIT_CONFIG": "/absent.yaml"}, ""); err == nil || !strings.HasPrefix(err.Error(), "RINGLIMIT_CONFIG: open /absent.yaml: ") {
		t.Errorf("got %v", err)
	}
}

func TestEmptyFileIsTheDefault(t *testing.T) {
	for _, file := range []string{"\n", "# nothing\n", "---\n"} {
		s, err := loadAll(t, nil, nil, file)
		if err != nil || !reflect.DeepEqual(s, defaultSettings()) {
			t.Errorf("%q: got %+v, %v", file, s, err)
		}
	}
}

func TestLoopback(t *testing.T) {
	for address, want := range map[string]bool{
		"127.0.0.1:1": true, "127.8.9.1:1": true, "[::1]:1": true, "localhost:1": true,
		":1": false, "0.0.0.0:1": false, "[::]:1": false, "10.0.0.1:1": false, "node.example:1": false,
	} {
		if got := loopback(address); got != want {
			t.Errorf("loopback(%q) = %v", address, got)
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
		l := &loader{defaultSettings(), pflag.NewFlagSet("fuzz", pflag.ContinueOnError), origins{}}
		l.settings.bind(l.flags)
		if l.fromYAML("f.yaml", data) == nil && l.settings.validate(l.from) == nil && l.settings.memory <= 0 {
			t.Errorf("accepted memory %d", l.settings.memory)
		}
	})
}
