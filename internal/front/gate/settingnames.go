package gate

import (
	"cmp"
	"errors"
	"fmt"
	"maps"
)

// settingNames is [IdentityConfig].SettingNames.
type settingNames map[string]string

// of returns the name under which the user knows a setting.
func (n settingNames) of(setting string) string { return cmp.Or(n[setting], "identity."+setting) }

// withGoNames adds the names of IdentityConfig's fields for the settings that have no other name.
func (n settingNames) withGoNames() settingNames {
	all := settingNames{
		"trusted_proxies":  "IdentityConfig.TrustedProxies",
		"client_ip_header": "IdentityConfig.ClientIPHeader",
		"proxy_count":      "IdentityConfig.ProxyCount",
		"address_limit":    "IdentityConfig.AddressLimit",
	}
	maps.Copy(all, n)
	return all
}

func (n settingNames) errorf(setting, format string, args ...any) error {
	return &SettingError{n.of(setting), fmt.Sprintf(format, args...)}
}

// rename makes an error about a setting, or about an entry of its list, use the user's name for the setting.
func (n settingNames) rename(err error, setting string) error {
	invalid, ok := errors.AsType[*SettingError](err)
	if !ok || n.of(setting) == "identity."+setting {
		return err
	}
	return &SettingError{n.of(setting), invalid.Problem}
}
