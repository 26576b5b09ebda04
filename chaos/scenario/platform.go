package scenario

import (
	"fmt"
	"slices"
	"strconv"
	"strings"
	"time"
)

// ServiceBuild names the build of chaos/service, which a scenario with a Platform runs instead of ringlimit.
// Instances run it too.
const ServiceBuild = "service"

// A Platform runs the nodes as pods of a service that embeds ringlimit.
type Platform struct {
	Sidecars  bool          // each pod has the proxy of a service mesh
	OnlyReady bool          // DNS lists only the pods that are ready
	TTL       time.Duration // how long DNS keeps an answer
}

// A Deploy is a step of the Platform. Exactly one field is set.
type Deploy struct {
	Replicas int // scale to this number
	Surge    int // replace all pods, this percentage at a time
	Crashing *CrashingRelease
	Vanish   int // this many pods disappear without a signal or a last packet
}

// A CrashingRelease adds pods that crash just after they have joined, and is then rolled back.
type CrashingRelease struct {
	Pods    int `yaml:"pods"`
	Crashes int `yaml:"crashes"` // of each pod
}

// platform is the form of a Platform in a file.
type platform struct {
	Sidecars bool   `yaml:"sidecars"`
	DNS      string `yaml:"dns"`
	TTL      string `yaml:"dns_ttl"`
}

// maxPods is the size of the largest cluster that ringlimit supports.
const maxPods = 60

// maxCrashes keeps a crashing release within the time for one step.
const maxCrashes = 10

// The other fields and steps need the flags, files or APIs of "ringlimit serve".
func platformFields() []string {
	return []string{"about", "nodes", "needs", "serve", "patience", "hot", "counters", "steps", "bounds", "platform"}
}

func platformCounterFields() []string {
	return []string{"name", "algorithm", "limit", "window", "burst", "on_failure", "keys", "once", "never_full"}
}

func platformSteps() []string {
	return []string{"scale", "rollout", "crashing_release", "vanish", "load", "fill", "fill_at_each_node", "flood", "fresh_keys",
		"pause", "throttle", "wait", "settle", "await", "expect", "repeat"}
}

func (c *compiler) platform(f *file) *Platform {
	if f.Platform == nil {
		return nil
	}
	c.checkPlatformFields("$", setFields(f), platformFields())
	for i := range f.Counters {
		at := fmt.Sprintf("$.counters[%d]", i)
		c.checkPlatformFields(at, setFields(&f.Counters[i]), platformCounterFields())
		if f.Counters[i].Algorithm == Concurrency {
			c.wrong(at+".algorithm", "cannot be %s with platform", Concurrency)
		}
	}
	return &Platform{
		Sidecars:  f.Platform.Sidecars,
		OnlyReady: c.word("$.platform.dns", f.Platform.DNS, "all", "ready") == "ready",
		TTL:       c.optional("$.platform.dns_ttl", f.Platform.TTL),
	}
}

// checkPlatformFields reports the fields that are set, but do not work on the scenario's platform.
func (c *compiler) checkPlatformFields(at string, set, allowed []string) {
	for _, field := range set {
		if c.file.Platform != nil && !slices.Contains(allowed, field) {
			c.wrong(at+"."+field, "cannot be combined with platform; expected one of %s", strings.Join(allowed, ", "))
		}
	}
}

func (c *compiler) deploy(at string, s *step) *Deploy {
	if c.file.Platform == nil {
		c.wrong(at, "needs the scenario's platform")
	}
	switch {
	case s.Rollout != "":
		return &Deploy{Surge: c.surge(at+".rollout", s.Rollout)}
	case s.CrashingRelease != nil:
		c.number(at+".crashing_release.pods", s.CrashingRelease.Pods, 1, MaxNodes)
		c.number(at+".crashing_release.crashes", s.CrashingRelease.Crashes, 1, maxCrashes)
		return &Deploy{Crashing: s.CrashingRelease}
	case s.Vanish != 0:
		return &Deploy{Vanish: c.number(at+".vanish", s.Vanish, 1, MaxNodes)}
	}
	return &Deploy{Replicas: c.number(at+".scale", s.Scale, 1, maxPods)}
}

func (c *compiler) rolloutBound(text string) *Share {
	if text == "" {
		return nil
	}
	const at = "$.bounds.unanswered_in_rollout"
	share := c.share(at, text)
	if share.Unbounded {
		c.wrong(at, "is no bound; leave it out")
	}
	return &share
}

func (c *compiler) surge(at, text string) int {
	number, isPercentage := strings.CutSuffix(text, "%")
	percent, err := strconv.Atoi(number)
	if !isPercentage || err != nil || percent < 1 || percent > 100 {
		c.wrong(at, "is %q; it must be a surge from 1%% to 100%%", text)
	}
	return percent
}
