package report

import (
	"bufio"
	"fmt"
	"os"
	"runtime"
	"strings"
)

// Machine is what a run ran on.
type Machine struct {
	CPU   string
	Cores int
	Procs int // of a process that is alone
	Apart int // of each of several
	OS    string
	Go    string
	// Load is the load average of the last minute before the run: over 0 there was
	// other work.
	Load string
}

// ThisMachine describes where we are. What cannot be read stays empty. apart is
// GOMAXPROCS for each of several processes.
func ThisMachine(apart int) Machine {
	m := Machine{Cores: runtime.NumCPU(), Procs: runtime.GOMAXPROCS(0), Apart: apart, OS: runtime.GOOS + "/" + runtime.GOARCH, Go: runtime.Version()}
	m.CPU = field("/proc/cpuinfo", "model name\t: ")
	m.Load, _, _ = strings.Cut(field("/proc/loadavg", ""), " ")
	return m
}

// field is what follows on the first line that begins so.
func field(file, prefix string) string {
	f, err := os.Open(file)
	if err != nil {
		return ""
	}
	defer f.Close()
	for in := bufio.NewScanner(f); in.Scan(); {
		if rest, ok := strings.CutPrefix(in.Text(), prefix); ok {
			return strings.TrimSpace(rest)
		}
	}
	return ""
}

// String is one line for people.
func (m Machine) String() string {
	return fmt.Sprintf("%s, %d cores, GOMAXPROCS %d (%d for each of several processes), %s, %s, load %s before", m.CPU, m.Cores, m.Procs, m.Apart, m.OS, m.Go, m.Load)
}
