package statedir

import (
	"cmp"
	"os"
	"path/filepath"
	"runtime/debug"
	"slices"
	"strings"
)

// A Program is what tells the programs of one user apart.
type Program struct {
	ImportPath string // of the main package
	Executable string
	WorkingDir string
	Args       []string // without the program's name
	Env        Env
}

// ThisProgram describes the running program.
func ThisProgram(env Env) Program {
	p := Program{Env: env}
	if info, ok := debug.ReadBuildInfo(); ok {
		p.ImportPath = info.Path
	}
	p.Executable, _ = os.Executable()
	p.WorkingDir, _ = os.Getwd()
	if len(os.Args) > 0 {
		p.Args = os.Args[1:]
	}
	return p
}

// Name returns a name that stays the same from release to release. It includes the subcommand, so that "app worker"
// and "app migrate" do not compete with "app serve". It also includes the stage.
func (p Program) Name() string {
	name := p.ImportPath
	if name == "" || name == "command-line-arguments" { // built from a list of files
		name = filepath.Base(p.Executable)
		if strings.Contains(p.Executable, "go-build") { // "go run main.go" calls every program main
			name = filepath.Join(p.WorkingDir, name)
		}
	}
	if len(p.Args) > 0 && isSubcommand(p.Args[0]) {
		name += " " + p.Args[0]
	}
	if stage := p.stage(); stage != "" {
		name += "@" + stage
	}
	return name
}

// stage returns the environment that the program is told it runs in, unless that is production. Only well-known names
// count, because others, such as "blue" or "prod-7", may change with each deploy.
func (p Program) stage() string {
	stages := []string{"dev", "development", "preprod", "preview", "qa", "sandbox", "stage", "staging", "test", "testing", "uat"}
	given := cmp.Or(p.flag("env"), p.flag("environment"), p.variable("APP_ENV"), p.variable("GO_ENV"), p.variable("ENVIRONMENT"), p.variable("ENV"))
	given = strings.ToLower(given)
	if !slices.Contains(stages, given) {
		return ""
	}
	return given
}

// flag returns the value of a flag, or "".
func (p Program) flag(name string) string {
	for i, arg := range p.Args {
		key, value, hasValue := strings.Cut(arg, "=")
		switch {
		case key != "-"+name && key != "--"+name:
		case hasValue:
			return value
		case i+1 < len(p.Args):
			return p.Args[i+1]
		}
	}
	return ""
}

func (p Program) variable(name string) string {
	value, _ := p.Env(name)
	return value
}

// isSubcommand is false for flags, paths, addresses and versions, which may change with each deploy.
func isSubcommand(arg string) bool {
	const letters = "abcdefghijklmnopqrstuvwxyz"
	return arg != "" && len(arg) <= 32 && arg[0] != '-' && strings.Trim(arg, letters+"-_") == ""
}
