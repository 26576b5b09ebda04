package main

import (
	"cmp"
	"errors"
	"fmt"
	"log/slog"
	"strings"
	"syscall"

	"github.com/ringlimit/ringlimit"
	"github.com/ringlimit/ringlimit/front/httpfront"
	"github.com/ringlimit/ringlimit/rules"
)

// origins maps each setting to its origin, as errors name it: a place in the settings file, an
// environment variable, or a flag.
type origins map[string]string

// locate puts the origin of a setting in front of the error.
func (o origins) locate(setting string, err error) error {
	return fmt.Errorf("%s: %w", cmp.Or(o[setting], "--"+setting), err)
}

func (o origins) errorf(setting, problem string, args ...any) error {
	return o.locate(setting, fmt.Errorf(problem, args...))
}

// listenError adds advice if the address of a setting is in use.
func (o origins) listenError(setting string, err error) error {
	// Compare the text, because memberlist does not keep the error itself.
	if strings.HasSuffix(err.Error(), syscall.EADDRINUSE.Error()) {
		err = fmt.Errorf("%w; give a free address, or end what uses this one", err)
	}
	return o.locate(setting, err)
}

// startError adds the origins to the errors of ringlimit.Start.
func (o origins) startError(err error) error {
	if all, ok := err.(interface{ Unwrap() []error }); ok {
		var placed []error
		for _, err := range all.Unwrap() {
			placed = append(placed, o.startError(err))
		}
		return errors.Join(placed...)
	}
	var wrong *ringlimit.ConfigError
	if !errors.As(err, &wrong) {
		return err
	}
	setting := wrong.Field
	if setting == "secret" {
		setting = "secret-file"
	}
	return o.listenError(setting, wrong.Err)
}

// openRules opens the rule file of a node. Problems in the file have a place of their own.
func (o origins) openRules(source ruleSource, log *slog.Logger) (*ruleFile, *rules.Set, error) {
	file, set, err := openRules(source, log)
	var wrong *rules.Error
	if err == nil || errors.As(err, &wrong) {
		return file, set, err
	}
	return nil, nil, o.locate("rules", err)
}

// identity adds the origin to an error in the identity settings.
func (o origins) identity(err error) error {
	var setting *httpfront.SettingError
	if errors.As(err, &setting) {
		if origin, ok := o[setting.Field]; ok {
			return fmt.Errorf("%s: %s", origin, setting.Problem)
		}
	}
	return err
}
