package customer

import (
	"sync"
	"sync/atomic"

	"github.com/ringlimit/ringlimit/internal/algorithm"
	"github.com/ringlimit/ringlimit/limit"
)

// Versions remembers a customer's versions of rules, so that checks need not compile them again.
type Versions struct {
	mu       sync.Mutex                    // serializes changes of versions
	versions atomic.Pointer[[]ruleVersion] // the newest first
}

// ruleVersion is a customer's version of a rule. It may be the rule itself.
type ruleVersion struct{ base, rule *algorithm.Rule }

// maxVersions bounds the versions that are remembered for one customer.
const maxVersions = 128

// Find returns the version of a rule, or nil.
func (c *Versions) Find(base *algorithm.Rule) *algorithm.Rule {
	versions := c.versions.Load()
	if versions == nil {
		return nil
	}
	for _, v := range *versions {
		if v.base == base {
			return v.rule
		}
	}
	return nil
}

// Remember adds a version unless another goroutine was faster, and returns the version to use. Of the
// versions for earlier states of the same rule it keeps one, because checks under the previous Set may
// still be running.
func (c *Versions) Remember(base, version *algorithm.Rule) *algorithm.Rule {
	c.mu.Lock()
	defer c.mu.Unlock()
	if known := c.Find(base); known != nil {
		return known
	}
	kept, earlier := []ruleVersion{{base, version}}, 0
	if versions := c.versions.Load(); versions != nil {
		for _, v := range *versions {
			isInCode := v.base.Tier == limit.CallerTier // it can be in use with several numbers at once
			sameRule := !isInCode && v.base.Tier == base.Tier && v.base.Name == base.Name
			if sameRule {
				earlier++
			}
			if len(kept) < maxVersions && (!sameRule || earlier == 1) {
				kept = append(kept, v)
			}
		}
	}
	c.versions.Store(&kept)
	return version
}

// CopyBlockFor gives a client's version of a rule the block_for of the rule.
func CopyBlockFor(version, base *algorithm.Rule) error {
	if base.Block() == nil {
		return nil
	}
	return version.SetBlockFor(base.Block().Window)
}
