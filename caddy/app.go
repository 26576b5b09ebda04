package caddylimit

import (
	"cmp"
	"errors"
	"log/slog"
	"reflect"
	"time"

	"github.com/caddyserver/caddy/v2"

	"github.com/ringlimit/ringlimit/internal/logging/logqueue"
	"github.com/ringlimit/ringlimit/internal/server/nodeconfig"
	"github.com/ringlimit/ringlimit/internal/server/statedir"
)

const appName = "ringlimit"

// joinTimeout is how long requests wait for a node that starts. After it on_failure answers until the node serves.
const joinTimeout = 2 * time.Second

// App runs a ringlimit node inside Caddy. The node and its counters survive reloads. A reload rereads
// the rules, secrets, tokens and certificates.
type App struct {
	Settings
	// Rules is the path of the rule file.
	Rules string `json:"rules,omitempty"`
	// SecretFiles are the paths of the cluster's secrets, newest first.
	SecretFiles []string `json:"secret_files,omitempty"`

	node   *pooledNode
	inputs *nodeconfig.Inputs
}

var (
	_ caddy.App          = (*App)(nil)
	_ caddy.Provisioner  = (*App)(nil)
	_ caddy.CleanerUpper = (*App)(nil)
)

// nodes has the one node of the process, for as long as a configuration has the app.
var nodes = caddy.NewUsagePool()

// CaddyModule implements caddy.Module.
func (*App) CaddyModule() caddy.ModuleInfo {
	return caddy.ModuleInfo{ID: appName, New: func() caddy.Module { return new(App) }}
}

// Provision implements caddy.Provisioner. It opens no port, because "caddy validate" calls it while
// another Caddy process may be running.
func (a *App) Provision(ctx caddy.Context) error {
	log := logqueue.Wrap(ctx.Slogger())
	defer logqueue.Flush(log)
	if err := a.read(log); err != nil {
		return err
	}
	hasSecret := a.inputs.Settings.HasSecret()
	pooled, _, _ := nodes.LoadOrNew(appName, func() (caddy.Destructor, error) { return newNode(a.Settings, hasSecret), nil })
	a.node = pooled.(*pooledNode)
	if !reflect.DeepEqual(a.node.settings, a.Settings) || a.node.hasSecret != hasSecret {
		return errors.New("a reload changes only the rules and secrets of the running node; restart Caddy to change its other settings")
	}
	return nil
}

// read validates the settings and reads their files, as "ringlimit serve" does.
func (a *App) read(log *slog.Logger) error {
	s, err := a.serverSettings()
	if err != nil {
		return err
	}
	if !s.HasSecret() {
		s.Advertise = "" // unlike serve, Caddy allows any address here, since the ports are on loopback
	}
	if err := s.Validate(); err != nil { // it also normalizes s
		return err
	}
	s.Advertise = cmp.Or(s.Advertise, a.Advertise)
	s.UseDefaultDataDir(stateVariables, statedir.Listener("caddy", s.Gossip))
	a.inputs, err = nodeconfig.Read(s, nodeconfig.Options{}, log)
	return err
}

// stateVariables puts the default data directory next to Caddy's certificates, which deployments already keep.
func stateVariables(name string) (string, bool) {
	if name == "XDG_STATE_HOME" {
		return caddy.AppDataDir(), true
	}
	return caddy.NewReplacer().GetString("env." + name)
}

// Start implements caddy.App.
func (a *App) Start() error {
	a.node.apps = append(a.node.apps, a)
	return a.node.run(a.inputs)
}

// Stop implements caddy.App. The node keeps running, because the next configuration may use it and
// requests in progress may need it.
func (a *App) Stop() error { return nil }

// Cleanup implements caddy.CleanerUpper. When the last configuration is cleaned up, the node leaves
// its cluster.
func (a *App) Cleanup() error {
	if a.node == nil {
		return nil
	}
	defer logqueue.Flush(a.inputs.Log)
	undone := a.node.drop(a)
	_, err := nodes.Delete(appName)
	return errors.Join(undone, err)
}
