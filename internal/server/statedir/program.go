package statedir

import (
	"os"
	"path/filepath"
	"runtime/debug"
	"strings"
)

// A Program is what tells the programs of one user apart.
type Program struct {
	ImportPath string // of the main package
	Executable string
	WorkingDir string
	Args       []string // without the program's name
}

// ThisProgram describes the running program.
func ThisProgram() Program {
	var p Program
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
// and "app migrate" do not compete with "app serve".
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
	return name
}

// isSubcommand is false for flags, paths, addresses and versions, which may change with each deploy.
func isSubcommand(arg string) bool {
	const letters = "abcdefghijklmnopqrstuvwxyz"
	return arg != "" && len(arg) <= 32 && arg[0] != '-' && strings.Trim(arg, letters+"-_") == ""
}
