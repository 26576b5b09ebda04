package main

import (
	"go/ast"
	"go/parser"
	"go/token"
	"go/types"
	"slices"
	"strings"
	"testing"
)

const released = `package p

type Kind string

const Tier Kind = "tier"

type Name struct {
	Kind Kind
	Text string
	hash int
}

func (n Name) Join(separator string, more ...string) string { return "" }
func (n *Name) Reset()                                     {}
func (n Name) check()                                      {}
`

func describe(t *testing.T, source string) (lines []string) {
	t.Helper()
	files := token.NewFileSet()
	file, err := parser.ParseFile(files, "p.go", source, 0)
	if err != nil {
		t.Fatal(err)
	}
	pkg, err := new(types.Config).Check("p", files, []*ast.File{file}, nil)
	if err != nil {
		t.Fatal(err)
	}
	for _, name := range []string{"Kind", "Name"} {
		more, err := members(pkg, name)
		if err != nil {
			t.Fatal(err)
		}
		lines = append(lines, more...)
	}
	return lines
}

func TestOnlyIncompatibleChangesLoseALine(t *testing.T) {
	for _, tt := range []struct {
		change   string
		from, to string
		lost     string // the first line that is lost; empty if the change is compatible
	}{
		{"remove a field", "Text string", "", "p.Name: field Text string"},
		{"change a field's type", "Text string", "Text int", "p.Name: field Text string"},
		{"add a slice", "hash int", "hash []int", "p.Name: comparable"},
		{"remove a method", "Reset", "reset", "p.Name: pointer method Reset func()"},
		{"change a parameter", "...string", "[]string", "p.Name: method Join func(string, ...string) string"},
		{"require a pointer", "(n Name) Join", "(n *Name) Join", "p.Name: method Join func(string, ...string) string"},
		{"change a constant", `"tier"`, `"plan"`, `p.Kind: constant Tier = "tier"`},
		{"make a constant untyped", "Tier Kind", "Tier", `p.Kind: constant Tier = "tier"`},
		{"add a field", "hash int", "Hash int", ""},
		{"rename a parameter", "separator", "sep", ""},
		{"remove a private method", "check", "verify", ""},
		{"drop the need for a pointer", "(n *Name)", "(n Name)", ""},
		{"use an alias", "type Name struct", "type Name = moved\ntype moved struct", ""},
	} {
		changed := describe(t, strings.Replace(released, tt.from, tt.to, 1))
		lost := ""
		for _, line := range describe(t, released) {
			if !slices.Contains(changed, line) {
				lost = line
				break
			}
		}
		if lost != tt.lost {
			t.Errorf("%s: lost %q, want %q", tt.change, lost, tt.lost)
		}
	}
}
