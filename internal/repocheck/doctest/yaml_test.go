package doctest

import (
	"cmp"
	"encoding/json"
	"errors"
	"io"
	"os"
	"path/filepath"
	"regexp"
	"strings"
	"testing"

	"go.yaml.in/yaml/v4"

	"github.com/ringlimit/ringlimit/internal/rules"
	"github.com/ringlimit/ringlimit/internal/server/settings"
	"github.com/ringlimit/ringlimit/internal/upgrade"
)

// checkYAML validates an example as what its top-level keys say that it is. An example with a label, such as
// "yaml kubernetes", is not a file of ringlimit, and only has to parse.
func checkYAML(t *testing.T, b block) error {
	if b.info != "yaml" {
		return decodeAll(yaml.NewDecoder(strings.NewReader(b.text)))
	}
	var top map[string]any
	if err := yaml.Unmarshal([]byte(b.text), &top); err != nil {
		return err
	}
	switch {
	case top["domain"] != nil:
		_, err := rules.ParseDomains([]rules.File{{Name: "domain", Data: []byte(b.text)}}, false, upgrade.Measure)
		return err
	case top["tiers"] != nil || top["clients"] != nil || top["regions"] != nil || top["domains"] != nil:
		set, err := rules.Parse("rules", []byte(b.text))
		if err != nil {
			return err
		}
		return set.Check()
	}
	return checkSettings(t, b.text, top)
}

// checkSettings validates a settings file. An example without a name is partial, and may leave out the secret.
func checkSettings(t *testing.T, text string, top map[string]any) error {
	file := filepath.Join(t.TempDir(), "settings")
	if err := os.WriteFile(file, []byte(text), 0o600); err != nil {
		t.Fatal(err)
	}
	s := settings.Default()
	s.Rules = "rules.yaml"
	if top["name"] == nil {
		s.Name = "node"
		s.SecretFiles = []string{"secret"}
	}
	return s.Load(nil, func(string) (string, bool) { return "", false }, file)
}

func decodeAll(decoder interface{ Decode(any) error }) error {
	for {
		err := decoder.Decode(new(any))
		if errors.Is(err, io.EOF) {
			return nil
		}
		if err != nil {
			return err
		}
	}
}

func TestYAMLExamples(t *testing.T) {
	for _, b := range blocksIn(t, "yaml") {
		if err := checkYAML(t, b); err != nil {
			t.Errorf("%s: %v", b.place, err)
		}
	}
}

// elision matches a "…" that stands for fields or elements, with one of the commas beside it.
var elision = regexp.MustCompile(`,\s*…|…\s*,?`)

func TestJSONExamples(t *testing.T) {
	for _, b := range blocksIn(t, "json") {
		if err := decodeAll(json.NewDecoder(strings.NewReader(elision.ReplaceAllString(b.text, "")))); err != nil {
			t.Errorf("%s: %v", b.place, err)
		}
	}
}

func TestBrokenYAMLIsFound(t *testing.T) {
	for _, b := range []block{
		{text: "tiers: {default: [{name: all, algorithm: token_bucket, limt: 5, window: 1s}]}"},
		{text: "domain: edge\ndescriptors: [{key: a, rate_limit: {unit: fortnight}}]"},
		{text: "dataa_dir: data"},
		{text: "deadline: soon"},
		{text: "names: hashd"},
		{text: "name: a\nrules: rules.yaml\npeer: 10.0.0.1:7702"}, // complete, but without a secret
		{text: "a: [", info: "yaml other"},
	} {
		b.info = cmp.Or(b.info, "yaml")
		if checkYAML(t, b) == nil {
			t.Errorf("no error for %q", b.text)
		}
	}
}
