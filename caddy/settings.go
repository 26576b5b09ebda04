package caddylimit

import (
	"cmp"
	"errors"
	"fmt"
	"os"
	"strings"
	"time"

	"github.com/caddyserver/caddy/v2"

	"github.com/ringlimit/ringlimit/internal/server/settings"
)

// Settings holds the settings that can change only with a restart. They mean the same as the settings
// of "ringlimit serve". A zero field has the same default as there, unless its comment names a
// different default.
type Settings struct {
	Name           string         `json:"name,omitempty"` // default: the host name
	Peer           string         `json:"peer,omitempty"`
	Gossip         string         `json:"gossip,omitempty"`
	Advertise      string         `json:"advertise,omitempty"`
	Join           []string       `json:"join,omitempty"`
	Expect         int            `json:"expect,omitempty"`
	Cluster        string         `json:"cluster,omitempty"`
	Zone           string         `json:"zone,omitempty"`
	DataDir        string         `json:"data_dir,omitempty"`
	Memory         int64          `json:"memory,omitempty"`
	Deadline       caddy.Duration `json:"deadline,omitempty"`
	Forwarder      bool           `json:"forwarder,omitempty"` // owner: false
	Leases         bool           `json:"leases,omitempty"`
	Names          string         `json:"names,omitempty"`
	IgnorePathCase bool           `json:"ignore_path_case,omitempty"`
	RequirePeerTLS bool           `json:"require_peer_tls,omitempty"` // peer_tls: require
	Admin          string         `json:"admin,omitempty"`            // default: no admin API
	AdminTokenFile string         `json:"admin_token_file,omitempty"`

	DrainTimeout     caddy.Duration  `json:"drain_timeout,omitempty"`
	SplitWait        *caddy.Duration `json:"split_wait,omitempty"` // 0 turns the wait off
	FallbackCapacity int64           `json:"fallback_capacity,omitempty"`
	CallerLimits     *bool           `json:"caller_limits,omitempty"`
	LogRefusals      string          `json:"log_refusals,omitempty"`
	LogQuotas        string          `json:"log_quotas,omitempty"`

	PeerTLS  string `json:"peer_tls,omitempty"`
	PeerCA   string `json:"peer_ca,omitempty"`
	PeerName string `json:"peer_name,omitempty"`
	PeerCert string `json:"peer_cert,omitempty"`
	PeerKey  string `json:"peer_key,omitempty"`

	Region       string `json:"region,omitempty"`
	RegionListen string `json:"region_listen,omitempty"`
	RegionCert   string `json:"region_cert,omitempty"`
	RegionKey    string `json:"region_key,omitempty"`
	RegionCA     string `json:"region_ca,omitempty"`
}

// serverSettings returns the app's fields as the settings of a server. The settings of the client ports keep their
// defaults, and are not used.
func (a *App) serverSettings() (*settings.Settings, error) {
	s := settings.Default()
	s.Spell = func(setting string) string { return strings.ReplaceAll(setting, "-", "_") }
	defaults := s.Node
	s.Node = settings.Node{
		Name:             a.Name,
		DataDir:          a.DataDir,
		Rules:            a.Rules,
		Peer:             withPort(cmp.Or(a.Peer, defaults.Peer)),
		Gossip:           withPort(cmp.Or(a.Gossip, defaults.Gossip)),
		Advertise:        a.Advertise,
		Join:             a.Join,
		Expect:           a.Expect,
		Cluster:          cmp.Or(a.Cluster, defaults.Cluster),
		Zone:             a.Zone,
		Owner:            !a.Forwarder,
		SecretFiles:      a.SecretFiles,
		PeerTLS:          cmp.Or(a.PeerTLS, defaults.PeerTLS),
		PeerCert:         a.PeerCert,
		PeerKey:          a.PeerKey,
		PeerCA:           a.PeerCA,
		PeerName:         a.PeerName,
		Region:           a.Region,
		RegionListen:     cmp.Or(a.RegionListen, defaults.RegionListen),
		RegionCert:       a.RegionCert,
		RegionKey:        a.RegionKey,
		RegionCA:         a.RegionCA,
		Admin:            withPort(cmp.Or(a.Admin, defaults.Admin)),
		AdminTokenFile:   a.AdminTokenFile,
		Memory:           cmp.Or(settings.Size(a.Memory), defaults.Memory),
		Deadline:         cmp.Or(time.Duration(a.Deadline), defaults.Deadline),
		DrainTimeout:     cmp.Or(time.Duration(a.DrainTimeout), defaults.DrainTimeout),
		FallbackCapacity: a.FallbackCapacity,
		SplitWait:        defaults.SplitWait,
		Leases:           a.Leases,
		CallerLimits:     a.CallerLimits == nil || *a.CallerLimits,
		IgnorePathCase:   a.IgnorePathCase,
		Names:            cmp.Or(a.Names, defaults.Names),
		LogRefusals:      cmp.Or(a.LogRefusals, defaults.LogRefusals),
		LogQuotas:        a.LogQuotas,
	}
	if a.SplitWait != nil {
		s.SplitWait = time.Duration(*a.SplitWait)
	}
	for setting, given := range map[string]bool{"peer": a.Peer != "", "gossip": a.Gossip != "", "split-wait": a.SplitWait != nil} {
		if given {
			s.Origins[setting] = s.Spell(setting)
		}
	}
	readClusterVariables(s)
	if a.RequirePeerTLS {
		if a.PeerTLS != "" {
			return nil, errors.New("require_peer_tls: is short for peer_tls require; set only one of them")
		}
		s.PeerTLS = "require"
		s.Origins["peer-tls"] = "require_peer_tls"
	}
	if s.Name == "" {
		host, err := os.Hostname()
		if err != nil {
			return nil, fmt.Errorf("name: is missing, and the host name is not available: %w", err)
		}
		s.Name = host
	}
	return s, nil
}

// readClusterVariables takes the join list and the secret from the environment, unless the configuration has them.
// One Caddyfile then serves both a single instance and several instances on a container platform.
func readClusterVariables(s *settings.Settings) {
	replacer := caddy.NewReplacer()
	env := func(name string) (string, bool) { return replacer.GetString("env." + name) }
	read := func(setting string, values *[]string) {
		value, _ := env(settings.Variable(setting))
		value = strings.TrimSpace(value)
		if len(*values) == 0 && value != "" {
			*values = []string{value}
			s.Origins[setting] = settings.Variable(setting)
		}
	}
	read("join", &s.Join)
	read("secret-file", &s.SecretFiles)
	s.ReadSecretVariables(env)
}

// withPort makes an empty port explicit. Caddy takes it for any free port, while serve refuses it.
func withPort(address string) string {
	if strings.HasSuffix(address, ":") {
		return address + "0"
	}
	return address
}
