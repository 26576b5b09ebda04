// Package nodeconfig turns settings into the configuration of a node. The server and the Caddy module both use it, so a
// setting means the same in both. It is a package of its own so that Caddy does not link the server's protocols.
package nodeconfig

import (
	"cmp"
	"errors"
	"log/slog"
	"os"

	"github.com/ringlimit/ringlimit/internal/customer"
	"github.com/ringlimit/ringlimit/internal/front/gate"
	"github.com/ringlimit/ringlimit/internal/node"
	"github.com/ringlimit/ringlimit/internal/rules"
	"github.com/ringlimit/ringlimit/internal/server/credentials"
	"github.com/ringlimit/ringlimit/internal/server/rulefile"
	"github.com/ringlimit/ringlimit/internal/server/settings"
)

// Options replace or refine what [Read] takes from the settings. All fields are optional.
type Options struct {
	// RuleFolder allows the setting rules to name a folder, and says how to read it.
	RuleFolder *rulefile.Folder
	// Rules are used as the initial rules, and no rule file is read. RuleFile is the file that they came from, if any.
	Rules    *rules.Set
	RuleFile *rulefile.File
	// Secrets are used instead of the secret files.
	Secrets *credentials.Secrets
}

// Inputs are everything that a node starts with: its settings, and the contents of the files that they name.
type Inputs struct {
	Settings    *settings.Settings
	Name        string
	Rules       *rules.Set
	RuleFile    *rulefile.File // nil if there is none
	Secrets     *credentials.Secrets
	Credentials *credentials.Store
	Log         *slog.Logger // adds the node's name to each line
}

// Read reads the files that the settings name, and checks that a node can start with them. The settings must have been
// validated. Read opens no port. It writes only the node's ID, if the settings have a data directory and no name.
func Read(s *settings.Settings, opts Options, log *slog.Logger) (*Inputs, error) {
	name, err := nodeName(s, os.Hostname, log)
	if err != nil {
		return nil, err
	}
	in := &Inputs{Settings: s, Name: name, Rules: opts.Rules, RuleFile: opts.RuleFile, Secrets: opts.Secrets, Log: log.With("node", name)}
	if in.Secrets == nil {
		in.Secrets, err = openSecrets(s, log)
		if err != nil {
			return nil, err
		}
	}
	if in.Rules == nil {
		if err := in.readRules(opts.RuleFolder); err != nil {
			return nil, err
		}
	}
	in.Credentials, err = credentials.Open(s, in.Log)
	if err != nil {
		return nil, err
	}
	if err := in.Config().Validate(); err != nil {
		return nil, s.LocateNodeError(err)
	}
	return in, nil
}

func openSecrets(s *settings.Settings, log *slog.Logger) (*credentials.Secrets, error) {
	if len(s.SecretFiles) == 0 {
		return credentials.SecretsFromVariables(s, log)
	}
	secrets, err := credentials.OpenSecrets(s.SecretFiles, log)
	if err != nil {
		return nil, s.Locate("secret-file", err)
	}
	return secrets, nil
}

func (in *Inputs) readRules(folder *rulefile.Folder) (err error) {
	s := in.Settings
	if s.Rules == "" {
		in.Rules = new(rules.Set)
		return nil
	}
	in.RuleFile, in.Rules, err = OpenRules(s, rulefile.Source{Name: s.Rules, Folder: folder}, in.Log)
	if err != nil {
		return err
	}
	in.RuleFile.LogWarnings(in.Rules)
	return nil
}

// OpenRules is like [rulefile.Open], but an error that has no position in the file names the origin of the setting rules.
func OpenRules(s *settings.Settings, source rulefile.Source, log *slog.Logger) (*rulefile.File, *rules.Set, error) {
	identity, err := gate.NewIdentity(gate.IdentityConfig(s.Identity))
	source.HideKeys = err != nil || identity.HasCredentialKeys()
	file, set, err := rulefile.Open(source, log)
	if _, inFile := errors.AsType[*rules.Error](err); err != nil && !inFile {
		return nil, nil, s.Locate("rules", err)
	}
	return file, set, err
}

// Names returns the parsed setting names.
func (in *Inputs) Names() rules.Names {
	names, _ := customer.ParseNames(in.Settings.Names) // it has been validated
	return names
}

// Config returns the node's configuration. The caller adds what is not a setting, such as the registry for metrics.
func (in *Inputs) Config() node.Config {
	s := in.Settings
	quotaShare, _ := s.QuotaShare() // it has been validated
	cfg := node.Config{
		Name:             in.Name,
		Peer:             s.Peer,
		Gossip:           s.Gossip,
		Advertise:        s.Advertise,
		Join:             s.Join,
		Expect:           s.Expect,
		Cluster:          s.Cluster,
		Zone:             s.Zone,
		Secrets:          in.Secrets.Current(),
		PeerCertificates: in.Credentials.Peers,
		Rules:            in.Rules,
		DataDir:          s.DataDir,
		DefaultDataDir:   s.DefaultDataDir,
		Names:            in.Names(),
		Memory:           int64(s.Memory),
		Deadline:         s.Deadline,
		Forwarder:        !s.Owner,
		FallbackCapacity: s.FallbackCapacity,
		SplitWait:        cmp.Or(s.SplitWait, node.NoSplitWait),
		Leases:           s.Leases,
		NoCallerLimits:   !s.CallerLimits,
		Region:           in.Credentials.Region,
		IgnorePathCase:   s.IgnorePathCase,
		Logger:           in.Log,
		LogRefusals:      s.LogRefusals != "off",
		LogClients:       s.LogRefusals == "clients",
		LogQuotas:        quotaShare,
	}
	leaveDefaultsToNode(s, &cfg)
	return cfg
}

// leaveDefaultsToNode clears the fields whose defaults depend on the join list, unless a setting gives them a value.
func leaveDefaultsToNode(s *settings.Settings, cfg *node.Config) {
	if len(s.Join) == 0 {
		return
	}
	defaults := settings.Default()
	if !s.IsGiven("peer") && s.Peer == defaults.Peer {
		cfg.Peer = ""
	}
	if !s.IsGiven("gossip") && s.Gossip == defaults.Gossip {
		cfg.Gossip = ""
	}
	if !s.IsGiven("split-wait") && s.SplitWait == defaults.SplitWait {
		cfg.SplitWait = 0
	}
}
