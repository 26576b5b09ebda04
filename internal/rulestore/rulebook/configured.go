package rulebook

import (
	"github.com/ringlimit/ringlimit/internal/advice/diff"
	"github.com/ringlimit/ringlimit/internal/rules"
	"github.com/ringlimit/ringlimit/internal/rulestore/live"
)

// RulesFile says what became of the rules that this node was configured with, by file or by code:
// applied, waiting, broken, or nothing if there are none; and which nodes they wait for.
func (b *Book) RulesFile() (state string, waitsFor []string) { return b.cfg.Rules.FileState() }

// ConfigureRules takes set in the place of the configured rules, and puts what differs between the two,
// unless that was applied already. With nil the configured rules cannot be read.
func (b *Book) ConfigureRules(set *rules.Set) (made []diff.Change, err error) {
	c, err := b.cfg.Rules.CommitIfChanged(b.unlessStopped(func() (err error) {
		made, err = b.configureHere(set)
		return err
	}))
	b.warnUnlessStored(c)
	return made, err
}

func (b *Book) configureHere(set *rules.Set) (made []diff.Change, err error) {
	if set != nil {
		b.configuring.Lock()
		defer b.configuring.Unlock()
		if err := b.CheckRegion(set); err != nil {
			b.cfg.Rules.Refuse(err)
			return nil, err
		}
		b.configured = set
		set = b.cfg.Options.Apply(set)
	}
	made, err = b.cfg.Rules.Configure(set)
	if err != nil || len(made) > 0 {
		b.cfg.Metrics.RuleChange(err)
	}
	return made, err
}

// ConfiguredRules returns the configured rules with the node's [Options] applied, so their secret keys are hashed with
// the current naming key.
func (b *Book) ConfiguredRules() *rules.Set {
	b.configuring.Lock()
	defer b.configuring.Unlock()
	return b.cfg.Options.Apply(b.configured)
}

// LearnNames makes the node hash names with its cluster's naming key, including the secret keys in the configured
// rules. It writes nothing to the cluster's rules. Call it before the node reports that it has the key.
func (b *Book) LearnNames(key live.NamingKey) {
	if b.cfg.Options.Namer == nil {
		return
	}
	b.configuring.Lock()
	defer b.configuring.Unlock()
	if b.cfg.Options.Namer.SetKey(key) {
		b.cfg.Rules.Rename(b.cfg.Options.Apply(b.configured))
	}
}

// RehashConfigured is like [Book.LearnNames], but writes the renamed entries of the rule file at once. Otherwise
// they would not apply for a moment, and would then overwrite the restored entries. The node must hash names, and the
// call must be part of a commit.
func (b *Book) RehashConfigured(key live.NamingKey) ([]diff.Change, error) {
	b.configuring.Lock()
	defer b.configuring.Unlock()
	b.cfg.Options.Namer.SetKey(key)
	if !b.configured.HasSecrets() {
		return nil, nil
	}
	return b.cfg.Rules.Configure(b.cfg.Options.Apply(b.configured))
}
