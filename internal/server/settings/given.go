package settings

import (
	"fmt"
	"regexp"
	"slices"
	"strings"
)

// A Given is a setting that a program has passed to limiter.Open. It stands in for a variable that is not set.
type Given struct{ Name, Value string }

// variable returns the variable for a name such as "data-dir", "data_dir" or "RINGLIMIT_DATA_DIR".
func (g Given) variable() string {
	name := strings.ToUpper(strings.TrimSpace(g.Name))
	return Variable(strings.TrimPrefix(name, variablePrefix))
}

func (g Given) origin() string { return fmt.Sprintf("limiter.Setting(%q)", g.Name) }

// LoadProgram is [Settings.LoadEmbedded] for a program that gives some settings itself. If it gives a setting twice,
// the later value applies. Errors and warnings name such a setting as the program does.
func (s *Settings) LoadProgram(environ []string, given []Given) (warnings []error, err error) {
	env := LookupIn(environ)
	s.given = map[string]string{}
	var standIns []string
	for _, g := range slices.Backward(given) {
		variable := g.variable()
		if known := knownVariables(); !slices.Contains(known, variable) {
			suggestion := strings.TrimPrefix(nearest(variable, known), variablePrefix)
			return nil, fmt.Errorf("%s: unknown setting; the nearest name is %s", g.origin(), strings.ToLower(suggestion))
		}
		if env.Get(variable) == "" && strings.TrimSpace(g.Value) != "" && s.given[variable] == "" {
			s.given[variable] = g.origin()
			standIns = append(standIns, variable+"="+g.Value)
		}
	}
	warnings, err = s.LoadEmbedded(slices.Concat(standIns, environ))
	for setting, origin := range s.Origins {
		s.Origins[setting] = s.nameGiven(origin)
	}
	for i, warning := range warnings {
		warnings[i] = s.NameGiven(warning)
	}
	return warnings, s.NameGiven(err)
}

var variableName = regexp.MustCompile(variablePrefix + `[A-Z_]+`)

// NameGiven returns err with the program's name for each variable that [Settings.LoadProgram] has stood in for.
func (s *Settings) NameGiven(err error) error {
	if err == nil || len(s.given) == 0 {
		return err
	}
	return &rewordedError{text: s.nameGiven(err.Error()), err: err}
}

func (s *Settings) nameGiven(text string) string {
	return variableName.ReplaceAllStringFunc(text, func(variable string) string {
		if origin, found := s.given[variable]; found {
			return origin
		}
		return variable
	})
}

type rewordedError struct {
	text string
	err  error
}

func (e *rewordedError) Error() string { return e.text }
func (e *rewordedError) Unwrap() error { return e.err }
