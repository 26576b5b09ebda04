package node

import (
	"testing"
)

func withRuleFile(t *testing.T, file string) func(int, *Config) {
	return func(_ int, cfg *Config) { cfg.Rules = parseRules(t, file) }
}
