package settings

import (
	"errors"
	"fmt"
	"maps"
	"path/filepath"
	"reflect"
	"slices"
	"strconv"
	"strings"

	"github.com/goccy/go-yaml"
	"github.com/goccy/go-yaml/ast"
	"github.com/goccy/go-yaml/parser"
	"github.com/goccy/go-yaml/token"
	"github.com/spf13/pflag"

	"github.com/ringlimit/ringlimit/front/httpfront"
	"github.com/ringlimit/ringlimit/internal/files/syntax"
)

// fromYAML reads a settings file: one mapping, whose keys are the names of the flags with _ for
// -, and identity. Each error has the file, line, column and setting.
func (l *loader) fromYAML(file string, data []byte) error {
	mistake, affordable := scanSettings(data)
	if affordable {
		err := l.parseYAML(file, data)
		if err == nil || mistake == nil || mistake.Cause == syntax.Unsupported {
			return err
		}
	}
	return fmt.Errorf("%s:%w", file, mistake)
}

// Limits on the shape of a settings file. The library's time and memory grow with the square of
// the depth, and of the keys in a mapping.
const (
	maxSettingsDepth  = 32
	maxSettingsKeys   = 1_000
	maxSettingsValues = 20_000
	maxProblems       = 20 // the most that an error lists
)

// scanSettings returns the first mistake in the syntax or shape of a settings file, or nil. It
// also reports whether the library can afford to parse the file: it accepts some mistakes, but
// names the wrong line for others.
func scanSettings(data []byte) (mistake *syntax.Error, affordable bool) {
	var open []syntax.Kind
	values, inMappings, overLimit := 0, 0, false
	err := syntax.ScanYAML(data, maxSettingsDepth, func(e syntax.Event) error {
		if e.IsValue() {
			values++
		}
		if e.IsValue() && len(open) > 0 && open[len(open)-1] == syntax.Mapping {
			inMappings++
		}
		switch e.Kind {
		case syntax.Mapping, syntax.List:
			open = append(open, e.Kind)
		case syntax.End:
			open = open[:len(open)-1]
		}
		overLimit = values > maxSettingsValues || inMappings > 2*maxSettingsKeys
		if overLimit {
			return &syntax.Error{At: e.At, Text: fmt.Sprintf("has more than %d keys or %d values", maxSettingsKeys, maxSettingsValues)}
		}
		return nil
	})
	mistake, found := errors.AsType[*syntax.Error](err)
	if !found {
		return nil, true
	}
	return mistake, !overLimit && mistake.Cause != syntax.TooDeep && syntax.MaxValues(data) <= 2*maxSettingsKeys
}

func (l *loader) parseYAML(file string, data []byte) error {
	doc, err := parser.ParseBytes(data, 0)
	if err != nil {
		return yamlError(file, "", err)
	}
	if len(doc.Docs) > 1 {
		return fmt.Errorf("%s: holds %d documents; it must hold one", file, len(doc.Docs))
	}
	if len(doc.Docs) == 0 || doc.Docs[0].Body == nil {
		return nil // an empty file
	}
	mapping, ok := doc.Docs[0].Body.(ast.MapNode)
	if !ok {
		return fmt.Errorf("%s: must be a mapping of settings, such as `http: 127.0.0.1:7700`", at(file, doc.Docs[0].Body.GetToken()))
	}
	var problems []error
	for entries := mapping.MapRange(); entries.Next() && len(problems) < maxProblems; {
		if err := l.fromEntry(file, entries.Key(), entries.Value()); err != nil {
			problems = append(problems, err)
		}
	}
	return errors.Join(problems...)
}

func (l *loader) fromEntry(file string, key ast.MapKeyNode, value ast.Node) error {
	name := key.GetToken().Value
	if name == "identity" {
		return l.fromIdentity(file, value)
	}
	setting := strings.ReplaceAll(name, "_", "-")
	if strings.Contains(name, "-") || l.flags.Lookup(setting) == nil {
		return fmt.Errorf("%s: %s: unknown setting; expected one of: %s", at(file, key.GetToken()), name, l.settingNames())
	}
	origin := at(file, value.GetToken()) + ": " + name
	values, err := scalars(value)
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
func scalars(n ast.Node) ([]string, error) {
	switch n := n.(type) {
	case *ast.NullNode:
		return []string{""}, nil
	case *ast.SequenceNode:
		var all []string
		for _, entry := range n.Values {
			one, err := scalars(entry)
			if err != nil || len(one) != 1 {
				return nil, errors.New("must be a list of plain values")
			}
			all = append(all, one...)
		}
		return all, nil
	case *ast.StringNode, *ast.IntegerNode, *ast.FloatNode, *ast.BoolNode:
		return []string{n.GetToken().Value}, nil
	}
	return nil, errors.New("must be a plain value")
}

func (l *loader) settingNames() string {
	names := []string{"identity"}
	l.flags.VisitAll(func(f *pflag.Flag) { names = append(names, strings.ReplaceAll(f.Name, "-", "_")) })
	slices.Sort(names)
	return strings.Join(names, ", ")
}

// fromIdentity decodes the only setting that is not a plain value, and records the places of
// its parts.
func (l *loader) fromIdentity(file string, n ast.Node) error {
	if n.Type() == ast.NullType {
		return nil // use the default, as for all settings
	}
	ast.Walk(identityVisitor{}, n)
	err := yaml.NodeToValue(n, &l.settings.Identity, yaml.Strict())
	if unknown, ok := errors.AsType[*yaml.UnknownFieldError](err); ok {
		return fmt.Errorf("%w; expected one of: %s", yamlError(file, "identity: ", unknown), identityFields())
	}
	if err != nil {
		return yamlError(file, "identity: ", err)
	}
	maps.Copy(l.settings.Origins, placesOf(file, "identity", n))
	return nil
}

// identityVisitor makes the parts of identity accept the same spellings as other settings: a
// list may be one value or several with commas, and numbers that begin with 0 are not octal.
// Also, YAML takes the entry header: NAME for a mapping.
type identityVisitor struct{}

func (m identityVisitor) Visit(n ast.Node) ast.Visitor {
	switch n := n.(type) {
	case *ast.IntegerNode:
		if value, err := strconv.ParseUint(n.GetToken().Value, 10, 64); err == nil {
			n.Value = value
		}
	case *ast.MappingValueNode:
		if n.Key.GetToken().Value == "attributes" {
			return nil // an attribute may have the name of a list, such as key
		}
		if text, ok := n.Value.(*ast.StringNode); ok && isIdentityList(n.Key.GetToken().Value) {
			n.Value = listOf(text)
		}
	case *ast.SequenceNode:
		for i, entry := range n.Values {
			if pair, ok := entry.(ast.MapNode); ok {
				n.Values[i] = joinPair(pair, entry)
			}
		}
	}
	return m
}

func listOf(text *ast.StringNode) ast.Node {
	list := ast.Sequence(text.GetToken(), true)
	for part := range strings.SplitSeq(text.Value, ",") {
		if part = strings.TrimSpace(part); part != "" {
			list.Values = append(list.Values, textAt(text, part))
		}
	}
	return list
}

// joinPair returns the text key:value for a mapping with one plain value, or else n.
func joinPair(pair ast.MapNode, n ast.Node) ast.Node {
	entries := pair.MapRange()
	if !entries.Next() {
		return n
	}
	key, value := entries.Key(), entries.Value()
	if _, plain := value.(*ast.StringNode); !plain || entries.Next() {
		return n
	}
	return textAt(key, key.GetToken().Value+":"+value.GetToken().Value)
}

func textAt(n ast.Node, text string) ast.Node {
	s := ast.String(n.GetToken())
	s.Value = text
	return s
}

func isIdentityList(name string) bool {
	for f := range reflect.TypeFor[httpfront.IdentityConfig]().Fields() {
		if f.Tag.Get("yaml") == name {
			return f.Type.Kind() == reflect.Slice
		}
	}
	return false
}

func identityFields() string {
	var names []string
	for f := range reflect.TypeFor[httpfront.IdentityConfig]().Fields() {
		if name := f.Tag.Get("yaml"); name != "-" {
			names = append(names, name)
		}
	}
	return strings.Join(names, ", ")
}

// placesOf returns the place of each part of n, by its path.
func placesOf(file, path string, n ast.Node) map[string]string {
	all := map[string]string{path: at(file, n.GetToken()) + ": " + path}
	switch n := n.(type) {
	case ast.MapNode:
		for entries := n.MapRange(); entries.Next(); {
			maps.Copy(all, placesOf(file, path+"."+entries.Key().GetToken().Value, entries.Value()))
		}
	case *ast.SequenceNode:
		for i, entry := range n.Values {
			maps.Copy(all, placesOf(file, fmt.Sprintf("%s[%d]", path, i), entry))
		}
	}
	return all
}

func at(file string, t *token.Token) string {
	return fmt.Sprintf("%s:%d:%d", file, t.Position.Line, t.Position.Column)
}

// yamlError puts file, line and column in front of an error of the YAML library.
func yamlError(file, field string, err error) error {
	var placed yaml.Error
	if errors.As(err, &placed) {
		return fmt.Errorf("%s: %s%s", at(file, placed.GetToken()), field, placed.GetMessage())
	}
	return fmt.Errorf("%s: %s%w", file, field, err)
}
