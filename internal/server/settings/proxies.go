package settings

import (
	"cmp"
	"maps"
)

// proxies lets flags and variables replace the proxy settings in the identity section. It also records where each
// setting comes from, because a warning must not send the user to a value that has been replaced.
func (v *validation) proxies() {
	names := map[string]string{}
	if !v.embedded {
		for _, setting := range []string{"trusted_proxies", "client_ip_header", "proxy_count", "address_limit"} {
			names[setting] = "identity." + setting
		}
	}
	maps.Copy(names, v.Identity.SettingNames)
	if list := v.Identity.TrustedProxies; !v.embedded && list != nil && len(list) == 0 {
		v.Identity.TrustedProxies = []string{"none"} // the file says [], which is not the default
	}
	if len(v.TrustedProxies) > 0 {
		v.Identity.TrustedProxies = v.TrustedProxies
		names["trusted_proxies"] = v.originOf("trusted-proxies")
	}
	if v.ClientIPHeader != "" {
		v.Identity.ClientIPHeader = v.ClientIPHeader
		names["client_ip_header"] = v.originOf("client-ip-header")
	}
	if v.ProxyCount != 0 || v.IsGiven("proxy-count") {
		v.Identity.ProxyCount = v.ProxyCount
		names["proxy_count"] = v.originOf("proxy-count")
	}
	v.Identity.SettingNames = names
}

func (v *validation) originOf(setting string) string {
	return cmp.Or(v.Origins[setting], v.spell(setting))
}
