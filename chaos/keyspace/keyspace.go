// Package keyspace is a part of the test harness that names the keys of a run and the rules that limit them. A key
// is a number to the history and the judge; its text is only for the wire.
//
// This package is part of the test harness: programs should use the packages ringlimit (to embed a node),
// client (to call a cluster) and ringlimittest (in tests) instead.
package keyspace

import (
	"cmp"
	"fmt"
	"slices"
	"strings"
	"sync/atomic"

	"github.com/ringlimit/ringlimit/chaos/scenario"
)

// Space numbers the keys of all classes, generation after generation. A new
// generation has as many keys as the one before, none of them ever asked for.
// Safe for concurrent use.
type Space struct {
	classes    []*scenario.Class // those for once come last
	starts     []int             // of each class within a generation
	size, once int               // keys of a generation; those of them that are for once

	// generations has, for each one so far, the number of the generation whose names its keys
	// have: its own, unless an earlier one is to be forgotten.
	generations atomic.Pointer[[]int]
}

// New begins with generation 0.
func New(classes []scenario.Class) *Space {
	s := &Space{}
	s.generations.Store(&[]int{0})
	for _, once := range []bool{false, true} {
		for _, c := range classes {
			if c.Once == once {
				s.add(&c)
			}
		}
	}
	return s
}

func (s *Space) add(c *scenario.Class) {
	s.classes = append(s.classes, c)
	s.starts = append(s.starts, s.size)
	s.size += c.Keys
	if c.Once {
		s.once += c.Keys
	}
}

// Classes lists the classes.
func (s *Space) Classes() []*scenario.Class { return s.classes }

// Fresh begins a new generation. Only one goroutine may call it, or Forget.
func (s *Space) Fresh() {
	all := *s.generations.Load()
	s.begin(len(all))
}

// Forget begins a new generation whose keys have the names of the present one: what a cluster
// has not forgotten shows as a key that is refused below its limit.
func (s *Space) Forget() {
	all := *s.generations.Load()
	s.begin(all[len(all)-1])
}

// IsForgotten reports whether Forget has given a key's name to a later key.
func (s *Space) IsForgotten(key uint32) bool {
	all := *s.generations.Load()
	generation := int(key) / s.size
	return slices.Contains(all[generation+1:], all[generation])
}

func (s *Space) begin(names int) {
	all := append(slices.Clone(*s.generations.Load()), names)
	s.generations.Store(&all)
}

// Size is the number of keys of a generation that are asked for again and again.
func (s *Space) Size() int { return s.size - s.once }

// Key is the i-th of the current generation.
func (s *Space) Key(i int) uint32 { return uint32((len(*s.generations.Load())-1)*s.size + i) }

// Current lists the keys of the current generation but those for once.
func (s *Space) Current() []uint32 { return s.list(0, s.Size()) }

// Once lists the keys of the current generation that are for once.
func (s *Space) Once() []uint32 { return s.list(s.Size(), s.size) }

func (s *Space) list(from, to int) []uint32 {
	keys := make([]uint32, 0, to-from)
	for i := from; i < to; i++ {
		keys = append(keys, s.Key(i))
	}
	return keys
}

// Class is the rule of a key.
func (s *Space) Class(key uint32) *scenario.Class {
	within := int(key) % s.size
	i := len(s.starts) - 1
	for s.starts[i] > within {
		i--
	}
	return s.classes[i]
}

// Name is the key's text.
func (s *Space) Name(key uint32) string {
	return fmt.Sprintf("%s-%d-%d", s.Class(key).Name, (*s.generations.Load())[int(key)/s.size], int(key)%s.size)
}

// Route is what makes the key's rule match.
func (s *Space) Route(key uint32) string { return "GET /" + s.Class(key).Name }

// Counted lists the keys that a request for key counts toward: the key itself, and one key of the same generation from
// each class that its class names in With. intn returns a random number from 0 to n-1.
func (s *Space) Counted(key uint32, intn func(n int) int) []uint32 {
	keys := []uint32{key}
	generationStart := int(key) / s.size * s.size
	for i := range s.classes {
		if slices.Contains(s.Class(key).With, s.classes[i].Name) {
			keys = append(keys, uint32(generationStart+s.starts[i]+intn(s.classes[i].Keys)))
		}
	}
	return keys
}

// Attributes returns the attributes that make a request count toward the keys, or nil if it needs none.
func (s *Space) Attributes(keys ...uint32) (attributes map[string]string) {
	for _, key := range keys {
		class := s.Class(key)
		if !class.ByAttribute {
			continue
		}
		if attributes == nil {
			attributes = map[string]string{}
		}
		attributes[class.Name] = s.Name(key)
	}
	return attributes
}

// Rules is the rule file that gives each class its rule. limits has, by name, those of classes
// that get another limit than their own.
func (s *Space) Rules(limits map[string]int64) []byte {
	var b strings.Builder
	b.WriteString("tiers:\n  default:\n")
	for _, c := range s.classes {
		fmt.Fprintf(&b, "    - %s\n", Rule(c, cmp.Or(limits[c.Name], c.Limit)))
	}
	return []byte(b.String())
}

// Rule is the rule of a class with another limit, as JSON, which is YAML too.
func Rule(c *scenario.Class, limit int64) []byte {
	var b strings.Builder
	fmt.Fprintf(&b, `{"name":%q,"algorithm":%q,"limit":%d,"on_failure":%q`, c.Name, c.Algorithm, limit, c.OnFailure)
	if c.ByAttribute {
		fmt.Fprintf(&b, `,"always":true,"by":["attribute %s"]`, c.Name)
	} else {
		fmt.Fprintf(&b, `,"route_pattern":"GET /%s"`, c.Name)
	}
	if c.Algorithm != scenario.Concurrency {
		fmt.Fprintf(&b, `,"window":"%dms"`, c.Window.Milliseconds())
	}
	if c.Burst > 0 {
		fmt.Fprintf(&b, `,"burst":%d`, c.Burst)
	}
	if c.Durability != "auto" {
		fmt.Fprintf(&b, `,"durability":%q`, c.Durability)
	}
	if c.Scope == scenario.Global {
		fmt.Fprintf(&b, `,"scope":%q`, c.Scope)
	}
	b.WriteString("}")
	return []byte(b.String())
}
