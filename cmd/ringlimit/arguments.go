package main

import (
	"errors"
	"fmt"
	"path/filepath"
	"strconv"
	"strings"
	"unicode/utf8"

	"github.com/spf13/cobra"
	"github.com/spf13/pflag"

	"github.com/ringlimit/ringlimit/internal/server/settings"
)

// commandLine returns the arguments for the root command. They depend on the name that the program runs under.
func commandLine(argv []string, env settings.Env) []string {
	switch filepath.Base(argv[0]) {
	case "ratelimit": // as the manifests of Envoy's service call it
		return append([]string{"ratelimit"}, argv[1:]...)
	case entryPoint:
		return containerCommand(argv[1:], env)
	}
	return argv[1:]
}

// serviceArguments reads the arguments of the command ratelimit. Envoy's service reads none and so accepts any;
// all but --output and --help are counted as ignored.
func (c *command) serviceArguments(args []string) (help bool, ignored int) {
	for i := 0; i < len(args); i++ {
		value, hasValue := strings.CutPrefix(args[i], "--output=")
		switch {
		case args[i] == "--help" || args[i] == "-h":
			help = true
		case hasValue && c.out.format.Set(value) == nil:
		case args[i] == "--output" && i+1 < len(args) && c.out.format.Set(args[i+1]) == nil:
			i++
		default:
			ignored++
		}
	}
	return help, ignored
}

// acceptSpellings makes the flags of a command and of its subcommands accept values such as "yes" and "7d".
func acceptSpellings(cmd *cobra.Command) {
	settings.AcceptSpellings(cmd.Flags())
	for _, sub := range cmd.Commands() {
		acceptSpellings(sub)
	}
}

// exactArgs requires n arguments, which the command's Use names.
func exactArgs(n int) cobra.PositionalArgs {
	return func(cmd *cobra.Command, args []string) error {
		if len(args) == n {
			return nil
		}
		return fmt.Errorf("%s given; want %s%s", plural(len(args), "argument"), strings.TrimSuffix(cmd.UseLine(), " [flags]"), hintForBool(cmd.Flags(), args))
	}
}

// hintForBool returns a hint if an argument was probably meant as the value of a boolean flag:
// that needs an =.
func hintForBool(flags *pflag.FlagSet, args []string) (hint string) {
	flags.Visit(func(f *pflag.Flag) {
		for _, arg := range args {
			if _, err := strconv.ParseBool(settings.NormalizeBool(arg)); err == nil && f.Value.Type() == "bool" {
				hint = fmt.Sprintf("; write --%s=%s", f.Name, arg)
			}
		}
	})
	return hint
}

// subcommand is for commands that only have subcommands.
func subcommand(cmd *cobra.Command, args []string) error {
	if len(args) == 0 {
		return nil
	}
	var names []string
	for _, c := range cmd.Commands() {
		if c.IsAvailableCommand() {
			names = append(names, c.Name())
		}
	}
	return fmt.Errorf("unknown command %q for %q; expected one of: %s", args[0], cmd.CommandPath(), strings.Join(names, ", "))
}

// flagError says what value a flag takes, instead of how parsing failed.
func flagError(cmd *cobra.Command, err error) error {
	if wrong, ok := errors.AsType[*pflag.InvalidValueError](err); ok {
		f := wrong.GetFlag()
		return fmt.Errorf("--%s: %q is not %s", f.Name, wrong.GetValue(), expectedValue(f))
	}
	if bare, ok := errors.AsType[*pflag.ValueRequiredError](err); ok {
		f := bare.GetFlag()
		return fmt.Errorf("--%s: missing value; want %s", f.Name, expectedValue(f))
	}
	return fmt.Errorf("%w; %s --help lists the flags", err, cmd.CommandPath())
}

// expectedValueKey is the annotation in which a flag describes its values.
const expectedValueKey = "ringlimit_expected_value"

// describeValue sets how errors describe the values of a flag, if the description of its type does not fit.
func describeValue(f *pflag.Flag, description string) {
	f.Annotations = map[string][]string{expectedValueKey: {description}}
}

// expectedValue describes the values that a flag takes, for an error message.
func expectedValue(f *pflag.Flag) string {
	if description, ok := f.Annotations[expectedValueKey]; ok {
		return description[0]
	}
	return settings.DescribeType(f.Value.Type())
}

// validText refuses invalid UTF-8. JSON would silently replace it, so the node would count
// another key.
func validText(arguments map[string]string) error {
	var problems []error
	for name, value := range arguments {
		if !utf8.ValidString(value) {
			problems = append(problems, fmt.Errorf("%s: %q is not valid UTF-8", name, value))
		}
	}
	return errors.Join(problems...)
}
