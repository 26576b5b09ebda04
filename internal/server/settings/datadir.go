package settings

import (
	"github.com/ringlimit/ringlimit/internal/node"
	"github.com/ringlimit/ringlimit/internal/server/statedir"
)

// noDataDir is the value of data-dir that turns the default data directory off.
const noDataDir = "none"

// normalizeDataDir leaves DataDir empty unless it names a directory.
func (s *Settings) normalizeDataDir() {
	if s.DataDir == noDataDir {
		s.DataDir = ""
		s.staysInMemory = true
	}
}

// UseDefaultDataDir gives a node that runs alone the data directory of the deployment with these two names, unless the
// settings name a directory or turn it off. A cluster gets none, because a directory would make an elastic cluster fixed.
func (s *Settings) UseDefaultDataDir(env Env, names []string) {
	if !s.wantsDefaultDataDir() {
		return
	}
	if len(names) > 0 && s.Cluster != Default().Cluster {
		names = []string{names[0], names[1] + "@" + s.Cluster}
	}
	path, err := statedir.Path(env, names)
	s.DefaultDataDir = node.DefaultDataDir{Path: path, Err: err}
}

func (s *Settings) wantsDefaultDataDir() bool {
	isAlone := len(s.Join) == 0 && s.Expect <= 1 && s.Owner
	return isAlone && s.DataDir == "" && !s.staysInMemory
}
