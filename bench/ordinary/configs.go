package main

import (
	"fmt"
	"os"
	"path/filepath"
	"regexp"

	"github.com/ringlimit/ringlimit/bench/internal/testbed"
	"github.com/ringlimit/ringlimit/internal/testkit/launch"
)

// addresses replace those in an example configuration. Without nodes, the gateway has no limiter.
type addresses struct {
	gateway, app string
	nodes        []launch.Node
}

// An edit replaces every match of a regular expression with literal text.
type edit struct{ pattern, text string }

// A config is a file in the repository's examples directory, and the edits that a gateway's copy needs.
type config struct {
	example string
	edits   func(addresses) []edit
}

func (c config) write(bed *testbed.Bed, at addresses) error {
	text, err := editExample(c.example, c.edits(at))
	if err != nil {
		return err
	}
	return bed.WriteFile(filepath.Base(c.example), text)
}

// editExample fails if an edit does not match, because the example would then be measured in another form.
func editExample(example string, edits []edit) (string, error) {
	root, err := testbed.Checkout()
	if err != nil {
		return "", err
	}
	file, err := os.ReadFile(filepath.Join(root, "examples", example))
	if err != nil {
		return "", err
	}
	text := string(file)
	for _, e := range edits {
		pattern := regexp.MustCompile(e.pattern)
		if !pattern.MatchString(text) {
			return "", fmt.Errorf("examples/%s has no match for %#q", example, e.pattern)
		}
		text = pattern.ReplaceAllLiteralString(text, e.text)
	}
	return text, nil
}

// nginxMainEdits keep nginx's files in dir, and turn off the access log.
func nginxMainEdits(dir string) []edit {
	http := "http {\n    access_log off;\n"
	for _, kind := range []string{"client_body", "proxy", "fastcgi", "uwsgi", "scgi"} {
		http += fmt.Sprintf("    %s_temp_path %q;\n", kind, filepath.Join(dir, kind))
	}
	return []edit{
		{`pid /run/.*;`, fmt.Sprintf("pid %q;\nmaster_process off;", filepath.Join(dir, "nginx.pid"))},
		{`http \{\n`, http},
	}
}

func nginxSiteEdits(at addresses) []edit {
	edits := []edit{
		{`listen 80;`, "listen " + at.gateway + ";"},
		{`127\.0\.0\.1:8080\b`, at.app},
	}
	if len(at.nodes) == 0 {
		// nginx still needs addresses in the upstream blocks, although it never calls them.
		return append(edits, edit{`auth_request /_ringlimit/check;`, ""}, edit{`127\.0\.0\.1:77[012]0\b`, at.app})
	}
	for i, n := range at.nodes {
		edits = append(edits, edit{fmt.Sprintf(`127\.0\.0\.1:77%d0\b`, i), n.HTTP})
	}
	return edits
}

func envoyEdits(at addresses) []edit {
	edits := []edit{
		{`address: 0\.0\.0\.0, port_value: 80\b`, envoyAddress(at.gateway)},
		{`address: 127\.0\.0\.1, port_value: 8080\b`, envoyAddress(at.app)},
	}
	if len(at.nodes) == 0 {
		return append(edits,
			edit{`(?s)- name: ringlimit\n.*?- name: app\n`, "- name: app\n"},
			edit{`(?s)typed_per_filter_config:.*?virtual_hosts:`, "virtual_hosts:"},
			edit{`(?s)- name: flood_guard\n.*- name: envoy\.filters\.http\.router`, "- name: envoy.filters.http.router"},
		)
	}
	for i, n := range at.nodes {
		edits = append(edits, edit{fmt.Sprintf(`address: 127\.0\.0\.1, port_value: 77%d0\b`, i), envoyAddress(n.HTTP)})
	}
	return edits
}

// envoyRLSEdits keep only the example's first listener, which fails open.
func envoyRLSEdits(at addresses) []edit {
	edits := []edit{
		{`(?m)^admin:\n.*\n`, ""},
		{`(?s)\n  - name: closed\n.*?\n  clusters:\n`, "\n  clusters:\n"},
		{`address: 127\.0\.0\.1, port_value: 10000\b`, envoyAddress(at.gateway)},
		{`address: 127\.0\.0\.1, port_value: 10002\b`, envoyAddress(at.app)},
	}
	for i, n := range at.nodes {
		edits = append(edits, edit{fmt.Sprintf(`address: 127\.0\.0\.%d, port_value: 8081\b`, i+2), envoyAddress(n.GRPC)})
	}
	return edits
}

func envoyAddress(loopback string) string {
	return "address: 127.0.0.1, port_value: " + launch.Port(loopback)
}
