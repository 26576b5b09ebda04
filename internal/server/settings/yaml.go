package settings

import (
	"errors"
	"fmt"
	"path/filepath"
	"slices"
	"strings"

	"github.com/spf13/pflag"

	"github.com/ringlimit/ringlimit/internal/files/yamlfile"
	"github.com/ringlimit/ringlimit/internal/rules/document"
)

// maxSettingsSize limits a settings file with its aliases written out.
var maxSettingsSize = yamlfile.Size{Values: 20_000, Bytes: 2 * maxSettings, Depth: 32}

// maxProblems is the most that an error lists.
const maxProblems = 20

// fromYAML reads a settings file: one mapping, whose keys are the names of the flags with _ for
// -, and identity. Each error has the file, line, column and setting.
func (l *loader) fromYAML(file string, data []byte) error {
	var problems []error
	root, err := document.ParseYAML(data, maxSettingsSize, func(place document.Position, field, format string, args ...any) {
		problems = append(problems, fmt.Errorf("%s: %s: %s", at(file, place), field, fmt.Sprintf(format, args...)))
	})
	switch {
	case err != nil:
		return fmt.Errorf("%s:%w", file, err)
	case root == nil:
		return nil // an empty file
	case root.Kind != document.Mapping:
		return fmt.Errorf("%s: must be a mapping of settings, such as `http: 127.0.0.1:7700`", at(file, root.At))
	}
	for _, entry := range root.Members {
		if err := l.fromEntry(file, entry); err != nil {
			problems = append(problems, err)
		}
	}
	return errors.Join(problems[:min(len(problems), maxProblems)]...)
}

func (l *loader) fromEntry(file string, entry document.Member) error {
	name := entry.Key
	if name == "identity" {
		return l.fromIdentity(file, entry.Value)
	}
	setting := strings.ReplaceAll(name, "_", "-")
	if strings.Contains(name, "-") || l.flags.Lookup(setting) == nil {
		return fmt.Errorf("%s: %s: unknown setting; expected one of: %s", at(file, entry.At), name, l.settingNames())
	}
	origin := at(file, entry.Value.At) + ": " + name
	values, err := scalars(entry.Value)
	if err != nil {
		return fmt.Errorf("%s: %w", origin, err)
	}
	if strings.TrimSpace(strings.Join(values, "")) == "" {
		return nil // a template had no value: use the default
	}
	for i, value := range values {
		isKeyword := setting == "data-dir" && value == noDataDir
		if isPath(setting) && !isKeyword && value != "" && !filepath.IsAbs(value) {
			values[i] = filepath.Join(filepath.Dir(file), value)
		}
	}
	return l.set(setting, origin, values)
}

// isPath reports whether a setting names a file. In a settings file, such names are relative to
// that file, so that they do not depend on where the node is started.
func isPath(setting string) bool {
	switch setting {
	case "rules", "data-dir", "secret-file", "admin-token-file", "token-file", "tls-cert", "tls-key", "client-ca", "peer-cert", "peer-key", "peer-ca", "region-cert", "region-key", "region-ca":
		return true
	}
	return false
}

// scalars returns a plain value, or a list of plain values, as written.
func scalars(v *document.Value) ([]string, error) {
	if v.Kind != document.List {
		text, err := scalar(v)
		return []string{text}, err
	}
	var all []string
	for _, item := range v.Items {
		text, err := scalar(item)
		if err != nil {
			return nil, errors.New("must be a list of plain values")
		}
		all = append(all, text)
	}
	return all, nil
}

func scalar(v *document.Value) (string, error) {
	switch v.Kind {
	case document.Null:
		return "", nil
	case document.List, document.Mapping:
		return "", errors.New("must be a plain value")
	}
	return strings.TrimRight(v.Text, "\n"), nil // a block of text ends with a line break
}

func (l *loader) settingNames() string {
	names := []string{"identity"}
	l.flags.VisitAll(func(f *pflag.Flag) { names = append(names, strings.ReplaceAll(f.Name, "-", "_")) })
	slices.Sort(names)
	return strings.Join(names, ", ")
}

func at(file string, p document.Position) string {
	return fmt.Sprintf("%s:%d:%d", file, p.Line, p.Column)
}
