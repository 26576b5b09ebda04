package settings

import (
	"errors"
	"fmt"
	"slices"
	"strings"
	"time"

	"github.com/ringlimit/ringlimit/front/httpfront"
	"github.com/ringlimit/ringlimit/internal/customer"
	"github.com/ringlimit/ringlimit/internal/node/validate"
	"github.com/ringlimit/ringlimit/internal/transport/address"
)

// Validate returns everything that is wrong with the settings, without reading the files that they name. It also
// converts keywords, such as the value of PeerTLS, to lower case.
func (s *Settings) Validate() error {
	for _, keyword := range []*string{&s.ClientCerts, &s.PeerTLS, &s.Region, &s.LogRefusals} {
		*keyword = strings.ToLower(strings.TrimSpace(*keyword))
	}
	s.normalizeDataDir()
	v := &validation{Settings: s, check: validate.Checker{Spell: s.spell}}
	v.ports()
	v.clients()
	v.peers()
	v.region()
	_, err := v.check.Join(s.Join)
	v.add("join", err)
	_, err = v.check.Zone(s.Zone)
	v.add("zone", err)
	if !slices.Contains([]string{"off", "rules", "clients"}, s.LogRefusals) {
		v.addf("log-refusals", "is %.20q; want off, rules or clients", s.LogRefusals)
	}
	if _, ok := s.QuotaShare(); !ok {
		v.addf("log-quotas", "is %.20q; want off, or a whole percentage from 1%% to 100%%", s.LogQuotas)
	}
	v.add("expect", v.check.Expect(s.Expect))
	v.add("memory", v.check.Memory(int64(s.Memory)))
	v.add("deadline", v.check.Timeout(s.Deadline))
	v.add("envoy-deadline", v.check.Timeout(s.EnvoyDeadline))
	if s.MaxRetryWait < 0 {
		v.addf("max-retry-wait", "is %v; want a positive duration such as 1m, or 0s to turn it off", s.MaxRetryWait)
	}
	v.add("shutdown-delay", v.check.Delay(s.ShutdownDelay))
	v.add("drain-timeout", v.check.Timeout(s.DrainTimeout))
	v.add("split-wait", v.check.SplitWait(s.SplitWait))
	v.add("fallback-capacity", v.check.FallbackCapacity(s.FallbackCapacity))
	v.identityAttributes()
	v.proxies()
	if _, err := httpfront.NewIdentity(s.Identity); err != nil {
		v.problems = append(v.problems, s.locateIdentityError(err))
	}
	return errors.Join(v.problems...)
}

// validation collects what is wrong with settings.
type validation struct {
	*Settings
	check    validate.Checker
	problems []error
}

// add records err as a problem of the setting, unless it is nil.
func (v *validation) add(setting string, err error) {
	if err != nil {
		v.problems = append(v.problems, v.Locate(setting, err))
	}
}

func (v *validation) addf(setting, format string, args ...any) {
	v.add(setting, fmt.Errorf(format, args...))
}

// together requires that either both settings have a value, or neither.
func (v *validation) together(first, firstValue, second, secondValue, why string) {
	if (firstValue == "") == (secondValue == "") {
		return
	}
	given := first
	if firstValue == "" {
		given = second
	}
	v.addf(given, "%s and %s must be set together: %s", v.spell(first), v.spell(second), why)
}

// ports checks that the addresses are valid, and that strangers cannot reach a port that nothing protects.
func (v *validation) ports() {
	needsLoopback := !v.HasSecret() && !v.SecretOptional
	for _, a := range v.addresses() {
		err := a.check()
		if err == nil && needsLoopback && a.setting != "admin" {
			err = v.check.PortWithoutSecret(a.address)
		}
		v.add(a.setting, err)
	}
	err := hostPort{"advertise", v.Advertise}.checkHost()
	if err == nil && needsLoopback {
		err = v.check.HostWithoutSecret(v.Advertise)
	}
	v.add("advertise", err)
	if v.AdminTokenFile == "" && len(v.AdminNames) == 0 && !v.embedded {
		v.add("admin", v.check.AdminWithoutToken(v.Admin))
	}
}

// clients checks the settings that authenticate and name clients.
func (v *validation) clients() {
	v.together("tls-cert", v.TLSCert, "tls-key", v.TLSKey, "a certificate and its private key")
	if v.ClientCA != "" && v.TLSCert == "" {
		v.addf("client-ca", "client certificates need TLS; also set %s and %s", v.spell("tls-cert"), v.spell("tls-key"))
	}
	switch {
	case v.ClientCerts != "ask" && v.ClientCerts != "require":
		v.addf("client-certs", "is %.20q; want ask or require", v.ClientCerts)
	case v.ClientCerts == "require" && v.ClientCA == "":
		v.addf("client-certs", "needs the CA that signs client certificates (%s)", v.spell("client-ca"))
	}
	if v.AdminRequireToken && v.AdminTokenFile == "" && len(v.AdminNames) == 0 {
		v.addf("admin-require-token", "needs tokens; also set %s", v.spell("admin-token-file"))
	}
	if len(v.AdminNames) > 0 && v.ClientCA == "" {
		v.addf("admin-names", "needs the CA that signs client certificates (%s)", v.spell("client-ca"))
	}
	names, err := customer.ParseNames(v.Names)
	if err == nil {
		err = v.check.Names(names, v.HasSecret())
	}
	v.add("names", err)
}

// peers checks the settings that authenticate other nodes.
func (v *validation) peers() {
	switch {
	case !slices.Contains([]string{"auto", "require", "certificates"}, v.PeerTLS):
		v.addf("peer-tls", "is %.20q; want auto, require or certificates", v.PeerTLS)
	case v.PeerTLS == "certificates" && v.PeerCert == "":
		v.addf("peer-tls", "the value certificates needs a certificate for this node (%s)", v.spell("peer-cert"))
	}
	v.together("peer-cert", v.PeerCert, "peer-key", v.PeerKey, "a certificate and its private key")
	v.together("peer-ca", v.PeerCA, "peer-name", v.PeerName, "the CA that signs the nodes' certificates, and the DNS name in them")
	if v.PeerCert != "" && v.PeerCA == "" {
		v.addf("peer-cert", "needs the CA that signs the nodes' certificates (%s)", v.spell("peer-ca"))
	}
}

// region checks the settings for other regions. The region port needs no secret, because it uses certificates.
func (v *validation) region() {
	const why = "regions authenticate each other with certificates"
	v.together("region", v.Region, "region-cert", v.RegionCert, why)
	v.together("region", v.Region, "region-key", v.RegionKey, why)
	v.together("region", v.Region, "region-ca", v.RegionCA, why)
	if v.Region != "" {
		v.add("region", v.check.Region(v.Region, nil))
	}
	v.add("region-listen", hostPort{"region-listen", v.RegionListen}.check())
}

// Warnings returns warnings about settings that are valid, but probably a mistake.
func (s *Settings) Warnings() (all []error) {
	if s.Deadline >= time.Minute {
		all = append(all, s.Errorf("deadline", "a check may take %v, which is longer than callers wait; for milliseconds, write ms", s.Deadline))
	}
	if len(s.SecretFiles) > 0 && s.Secret != "" {
		all = append(all, fmt.Errorf("%s: is ignored, because %s is set too", SecretVariable, s.spell("secret-file")))
	}
	if s.Expect == 1 && len(s.Join) > 0 {
		all = append(all, s.Errorf("expect", "is 1: if this node does not find the other nodes at its first start, it serves alone and allows the full limit"))
	}
	if s.TokenFile == "" && s.ClientCA == "" && !s.TrustedNetwork {
		for _, a := range s.clientAddresses() {
			if !address.Loopback(a.address) {
				all = append(all, s.Errorf(a.setting, "anyone who can reach %s can use and refund any client's quota; restrict access with --token-file, --client-ca or a firewall", a.address))
			}
		}
	}
	for _, a := range append(s.clientAddresses(), s.adminAddresses()...) {
		if s.TLSCert == "" && !address.Loopback(a.address) && !s.TrustedNetwork {
			all = append(all, s.Errorf(a.setting, "%s is not encrypted, so keys and tokens can be read on the network; set --tls-cert to encrypt it", a.address))
		}
	}
	if slices.Contains(strings.Split(s.DataDir, "/"), "~") {
		all = append(all, s.Errorf("data-dir", "%s is in a directory named ~, not in a home directory, because no shell expanded the ~", s.DataDir))
	}
	return all
}
