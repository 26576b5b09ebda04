package settings

import (
	"cmp"
	"errors"
	"fmt"
	"strings"

	"github.com/ringlimit/ringlimit/internal/front/gate"
	"github.com/ringlimit/ringlimit/internal/node"
	"github.com/ringlimit/ringlimit/internal/transport/errno"
)

// Locate puts the origin of a setting in front of the error. Settings are named like their flags: "data-dir".
func (s *Settings) Locate(setting string, err error) error {
	return fmt.Errorf("%s: %w", cmp.Or(s.Origins[setting], s.spell(setting)), s.hideSecrets(err))
}

// IsGiven reports whether a setting has a value from a file, a variable or a flag, even if that value is the default.
func (s *Settings) IsGiven(setting string) bool { return s.Origins[setting] != "" }

func (s *Settings) spell(setting string) string {
	if s.Spell == nil {
		return "--" + setting
	}
	return s.Spell(setting)
}

// Errorf returns an error that begins with the origin of a setting.
func (s *Settings) Errorf(setting, problem string, args ...any) error {
	return s.Locate(setting, fmt.Errorf(problem, args...))
}

// LocateListenError is like Locate, but adds advice if the address is in use.
func (s *Settings) LocateListenError(setting string, err error) error {
	// Compare the text, because memberlist does not keep the error itself.
	if strings.HasSuffix(err.Error(), errno.AddressInUse.Error()) {
		err = fmt.Errorf("%w; choose a free address, or stop the process that uses this address", err)
	}
	return s.Locate(setting, err)
}

// LocateNodeError adds the origins to the errors of ringlimit.Start and Config.Validate.
func (s *Settings) LocateNodeError(err error) error {
	if all, ok := err.(interface{ Unwrap() []error }); ok {
		var placed []error
		for _, err := range all.Unwrap() {
			placed = append(placed, s.LocateNodeError(err))
		}
		return errors.Join(placed...)
	}
	var wrong *node.ConfigError
	if !errors.As(err, &wrong) {
		return err
	}
	setting := wrong.Field
	if setting == "secret" {
		setting = "secret-file"
	}
	return s.LocateListenError(setting, wrong.Err)
}

// locateIdentityError adds the origin to an error in the identity settings.
func (s *Settings) locateIdentityError(err error) error {
	var setting *gate.SettingError
	if errors.As(err, &setting) {
		if origin, ok := s.Origins[setting.Field]; ok {
			return fmt.Errorf("%s: %w", origin, s.hideSecrets(errors.New(setting.Problem)))
		}
	}
	return s.hideSecrets(err)
}
