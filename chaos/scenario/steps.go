package scenario

import (
	"fmt"
	"reflect"
	"strconv"
	"strings"
	"time"
)

// steps reads a list of steps, each a mapping with one key.
func (c *compiler) steps(path string, all []step) []Step {
	if len(all) == 0 {
		c.wrong(path, "is missing; a scenario does something")
	}
	var steps []Step
	for i := range all {
		at := fmt.Sprintf("%s[%d]", path, i)
		set := setFields(&all[i])
		if len(set) != 1 {
			c.wrong(at, "must do one thing, but has %d (%s); begin each with a dash", len(set), strings.Join(set, ", "))
			continue
		}
		c.checkPlatformFields(at, set, platformSteps())
		s := c.step(at, &all[i])
		s.Line = find(c.root, at).Line
		steps = append(steps, s)
	}
	return steps
}

// setFields lists the fields of a struct that are set, by their names in YAML.
func setFields(pointer any) (set []string) {
	v := reflect.ValueOf(pointer).Elem()
	for i := range v.NumField() {
		if !v.Field(i).IsZero() {
			set = append(set, v.Type().Field(i).Tag.Get("yaml"))
		}
	}
	return set
}

func (c *compiler) step(at string, s *step) Step {
	switch {
	case s.Load != nil:
		return Step{Load: &Load{
			Steady:  c.number(at+".load.steady", s.Load.Steady, 0, maxRate),
			Bursty:  c.number(at+".load.bursty", s.Load.Bursty, 0, maxRate),
			Regions: c.demand(at+".load.regions", s.Load.Regions),
		}}
	case s.Fill != "":
		return Step{Fill: &Fill{Within: c.span(at+".fill", s.Fill, 0, maxSpan)}}
	case s.FillAtEach != "":
		return Step{Fill: &Fill{Within: c.span(at+".fill_at_each_node", s.FillAtEach, 0, maxSpan), EachNode: true}}
	case s.Flood != "":
		return Step{Flood: &Fill{Within: c.span(at+".flood", s.Flood, 0, maxSpan)}}
	case s.Random != nil:
		return Step{Random: c.random(at+".random", s.Random)}
	case s.Wait != "":
		return Step{Wait: c.span(at+".wait", s.Wait, 0, maxSpan)}
	case s.Settle != "":
		return Step{Settle: c.span(at+".settle", s.Settle, 0, maxSpan)}
	case s.Resets != "":
		return Step{Resets: Resets(c.word(at+".resets", s.Resets, string(NoteResets), string(CompareResets)))}
	case s.ResetKeys != "":
		return Step{ResetKeys: c.span(at+".reset_keys", s.ResetKeys, 0, maxSpan)}
	case s.Audit != "":
		return Step{Audit: c.audit(at+".audit", s.Audit)}
	case s.Limit != nil:
		return Step{Limit: c.limit(at+".limit", s.Limit)}
	case s.Repeat != nil:
		return Step{Repeat: &Repeat{
			Times: c.number(at+".repeat.times", s.Repeat.Times, 1, maxTimes),
			Steps: c.steps(at+".repeat.steps", s.Repeat.Steps),
		}}
	case s.Cut != nil:
		return Step{Cut: c.cut(at+".cut", s.Cut)}
	case s.FreshKeys || s.Heal || s.Forget:
		return Step{Fresh: s.FreshKeys, Heal: s.Heal, Forget: s.Forget}
	case s.Expect != nil:
		return Step{Expect: c.expect(at+".expect", s.Expect)}
	case s.Region != nil:
		return Step{Region: c.regionStep(at+".region", s.Region)}
	case s.Links != "":
		return Step{Links: c.links(at+".links", s.Links)}
	case s.KillClients != 0:
		return Step{KillClients: c.killClients(at+".kill_clients", s.KillClients)}
	case s.Scale != 0 || s.Rollout != "" || s.CrashingRelease != nil || s.Vanish != 0:
		return Step{Deploy: c.deploy(at, s)}
	case s.Names != "":
		return Step{Names: c.names(at+".names", s.Names)}
	}
	return c.nodeStep(at, s)
}

// nodeStep reads the steps that happen to nodes.
func (c *compiler) nodeStep(at string, s *step) Step {
	switch {
	case s.Attack != nil:
		return Step{Attack: c.attack(at+".attack", s.Attack)}
	case s.Join != nil:
		return Step{Join: c.join(at+".join", s.Join)}
	case s.Kill != "":
		return Step{Signal: &Signal{Kill: true, Nodes: c.target(at+".kill", s.Kill), Wait: reaping}}
	case s.Terminate != nil:
		return Step{Signal: &Signal{
			Nodes: c.target(at+".terminate.nodes", s.Terminate.Nodes),
			Wait:  c.optional(at+".terminate.wait", s.Terminate.Wait),
		}}
	case s.Pause != nil:
		return Step{Pause: &Pause{c.target(at+".pause.node", s.Pause.Node), c.span(at+".pause.for", s.Pause.For, 0, maxSpan)}}
	case s.Freeze != "":
		return Step{Freeze: c.target(at+".freeze", s.Freeze)}
	case s.Resume != "":
		return Step{Resume: c.target(at+".resume", s.Resume)}
	case s.Throttle != nil:
		return Step{Throttle: c.throttle(at+".throttle", s.Throttle)}
	case s.Overload != nil:
		return Step{Overload: c.overload(at+".overload", s.Overload)}
	case s.Restart != nil:
		if s.Restart.Back && c.made.From == "" {
			c.wrong(at+".restart.back", "needs the scenario's from: there is no program to go back to")
		}
		return Step{Restart: &Restart{
			Nodes:  c.target(at+".restart.nodes", s.Restart.Nodes),
			Kill:   c.word(at+".restart.signal", s.Restart.Signal, "TERM", "KILL") == "KILL",
			Down:   c.optional(at+".restart.down", s.Restart.Down),
			Settle: c.optional(at+".restart.settle", s.Restart.Settle),
			Back:   s.Restart.Back,
		}}
	case s.Setup != nil:
		return Step{Setup: c.setup(at+".setup", s.Setup)}
	case s.Await != nil:
		return Step{Await: c.await(at+".await", s.Await)}
	case s.Begin != "":
		return Step{Begin: c.target(at+".begin", s.Begin)}
	case s.FillDisk != "":
		return Step{Disk: c.fill(at+".fill_disk", s.FillDisk, true)}
	case s.FreeDisk != "":
		return Step{Disk: c.fill(at+".free_disk", s.FreeDisk, false)}
	}
	return Step{Start: c.target(at+".start", s.Start)}
}

func (c *compiler) throttle(at string, t *throttle) *Throttle {
	c.made.Throttles = true
	return &Throttle{
		Nodes:   c.target(at+".nodes", t.Nodes),
		Percent: c.number(at+".percent", t.Percent, 1, 100),
		For:     c.optional(at+".for", t.For),
	}
}

// reaping is how long the kernel may take to end a process that was killed.
const reaping = 5 * time.Second

func (c *compiler) join(at string, j *join) *Join {
	clock := time.Duration(0)
	if j.Clock != "" {
		clock = c.span(at+".clock", j.Clock, 0, maxClock)
	}
	if j.Build != "" && !className.MatchString(j.Build) {
		c.wrong(at+".build", "%q is no name of a build; write it like ring", j.Build)
	}
	if j.Refused != "" && j.Ready != nil {
		c.wrong(at+".ready", "and refused exclude each other")
	}
	return &Join{
		Count:   c.number(at+".count", j.Count, 1, MaxNodes),
		Ready:   j.Ready == nil && j.Refused == "" || j.Ready != nil && *j.Ready,
		Clock:   clock,
		Alien:   j.Alien,
		Build:   j.Build,
		Refused: j.Refused,
	}
}

// maxConnections is less than the ports that one address has to give.
const maxConnections = 20_000

func (c *compiler) attack(at string, a *attack) *Attack {
	return &Attack{
		Kind:        AttackKind(c.word(at+".kind", a.Kind, string(Garbage), string(SlowHeaders))),
		Nodes:       c.target(at+".nodes", a.Nodes),
		Connections: c.number(at+".connections", a.Connections, 0, maxConnections),
		For:         c.span(at+".for", a.For, 0, maxSpan),
	}
}

func (c *compiler) random(at string, r *random) *Random {
	kinds := r.Kinds
	for i, k := range kinds {
		c.word(fmt.Sprintf("%s.kinds[%d]", at, i), k, RandomKinds()...)
	}
	if len(kinds) == 0 {
		c.wrong(at+".kinds", "is missing; name at least one of %s", strings.Join(RandomKinds(), ", "))
	}
	return &Random{
		For:   c.span(at+".for", r.For, 0, maxSpan),
		Pause: c.span(at+".pause", r.Pause, 0, maxSpan),
		Kinds: kinds,
	}
}

// target reads numbers, with spaces between them, or a word.
func (c *compiler) target(at, text string) Target {
	if strings.Trim(text, "0123456789 ") == "" && text != "" {
		for _, number := range strings.Fields(text) {
			n, _ := strconv.Atoi(number) // too long a number is the greatest
			c.number(at, n, 0, MaxNodes-1)
		}
		return Target(text)
	}
	words := []string{string(Any), string(All), string(AllButA), string(OwnerOf), string(Standby), string(Pair), string(Newest), string(Down)}
	if text == "" {
		c.wrong(at, "is missing; name nodes by their numbers, such as 0 or 1 2, or as one of %s", strings.Join(words, ", "))
	}
	return Target(c.word(at, text, words...))
}
