package settings

import (
	"errors"
	"fmt"
	"slices"
	"strings"
	"unicode"

	"github.com/spf13/pflag"

	"github.com/ringlimit/ringlimit/internal/files/textfile"
)

// loader sets settings from several sources. Later ones override earlier ones.
type loader struct {
	settings *Settings
	flags    *pflag.FlagSet // bound to settings
}

func newLoader(s *Settings) *loader {
	l := &loader{s, pflag.NewFlagSet("settings", pflag.ContinueOnError)}
	s.Bind(l.flags)
	return l
}

// Env returns an environment variable, like os.LookupEnv.
type Env func(name string) (string, bool)

// Get returns the value of a variable without the spaces around it, or "" if it is not set.
func (e Env) Get(name string) string {
	value, _ := e(name)
	return strings.TrimSpace(value)
}

// Load overrides s with the settings file, then the environment, then the flags on the parsed command line, and
// validates the result. flags may be nil. If file is empty, RINGLIMIT_CONFIG may name one. The error lists everything
// that is wrong.
func (s *Settings) Load(flags *pflag.FlagSet, env Env, file string) error {
	l := newLoader(s)
	if name := env.Get(Variable("config")); file == "" && name != "" {
		file = name
		s.Origins["config"] = Variable("config")
	}
	err := errors.Join(l.fromFile(file), l.fromEnvironment(env), l.fromFlags(flags))
	s.applyDefaultZone(env)
	s.ReadSecretVariables(env)
	return errors.Join(err, s.Validate())
}

// fromEnvironment reads the variable of each setting. An empty one counts as absent, because
// deployment files often write it for a value that is not set.
func (l *loader) fromEnvironment(env Env) error {
	var problems []error
	l.flags.VisitAll(func(f *pflag.Flag) {
		name := Variable(f.Name)
		if value := env.Get(name); value != "" {
			problems = append(problems, l.set(f.Name, name, []string{value}))
		}
	})
	return errors.Join(problems...)
}

// fromFlags reads the flags on the command line. They were parsed before, so their values are
// valid.
func (l *loader) fromFlags(flags *pflag.FlagSet) error {
	if flags == nil {
		return nil
	}
	var problems []error
	flags.Visit(func(f *pflag.Flag) {
		if l.flags.Lookup(f.Name) == nil {
			return // --config is not a setting
		}
		values := []string{f.Value.String()}
		if list, isList := f.Value.(pflag.SliceValue); isList {
			values = list.GetSlice()
		}
		problems = append(problems, l.set(f.Name, "--"+f.Name, values))
	})
	return errors.Join(problems...)
}

// set sets a setting, and records its origin.
func (l *loader) set(setting, origin string, values []string) error {
	l.settings.Origins[setting] = origin
	value := l.flags.Lookup(setting).Value
	for i := range values {
		values[i] = strings.TrimSpace(values[i])
		l.settings.noteIfSecretLike(values[i])
	}
	list, isList := value.(pflag.SliceValue)
	old := value.String()
	switch {
	case isList && isPath(setting): // whose names may have commas and spaces
		return list.Replace(slices.DeleteFunc(values, func(v string) bool { return v == "" }))
	case isList:
		// Split entries too: a variable, and the list of a template, is a single text.
		return list.Replace(strings.FieldsFunc(strings.Join(values, ","), func(c rune) bool { return c == ',' || unicode.IsSpace(c) }))
	case len(values) != 1:
		return l.settings.Errorf(setting, "takes one value, not a list")
	case value.Set(values[0]) != nil:
		_ = value.Set(old) // after an error pflag leaves 0, which would cause a second one
		return l.settings.Errorf(setting, "%q is not %s", values[0], DescribeType(value.Type()))
	}
	return nil
}

// DescribeType describes the values that a type of flag takes, for an error message.
func DescribeType(flagType string) string {
	switch flagType {
	case "format":
		return "text or json"
	case "size":
		return "a size; write it like 512MiB"
	case "duration":
		return "a duration; write it like 50ms"
	case "bool":
		return "true or false"
	case "int", "int64":
		return "a whole number"
	case "stringToString":
		return "a list of name=value; write it like region=eu"
	case "stringSlice":
		return "a list; write it like 10.0.0.1:7703,10.0.0.2:7703"
	}
	return "a " + flagType
}

// Variable returns the name of a setting's environment variable.
func Variable(setting string) string {
	return variablePrefix + strings.ToUpper(strings.ReplaceAll(setting, "-", "_"))
}

// maxSettings is the size of the largest settings file.
const maxSettings = 64 << 10

func (l *loader) fromFile(name string) error {
	if name == "" {
		return nil
	}
	data, err := textfile.ReadFile(name, maxSettings)
	if err != nil {
		return l.settings.Locate("config", err)
	}
	text, err := textfile.Decode(data)
	if err != nil {
		return fmt.Errorf("%s: %w", name, err)
	}
	if line, column := textfile.InvalidUTF8(text); line > 0 {
		return fmt.Errorf("%s:%d:%d: invalid UTF-8; save the file as UTF-8", name, line, column)
	}
	// Text that was copied from a web page may have no-break spaces, which YAML does not take
	// for spaces.
	return l.fromYAML(name, []byte(strings.ReplaceAll(string(text), "\u00a0", " ")))
}
