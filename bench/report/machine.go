package report

import (
	"fmt"
	"runtime"

	"github.com/prometheus/procfs"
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
	proc, err := procfs.NewDefaultFS()
	if err != nil {
		return m
	}
	cores, _ := proc.CPUInfo()
	if len(cores) > 0 {
		m.CPU = cores[0].ModelName
	}
	load, err := proc.LoadAvg()
	if err == nil {
		m.Load = fmt.Sprintf("%.2f", load.Load1)
	}
	return m
}

// String is one line for people.
func (m Machine) String() string {
	return fmt.Sprintf("%s, %d cores, GOMAXPROCS %d (%d for each of several processes), %s, %s, load %s before", m.CPU, m.Cores, m.Procs, m.Apart, m.OS, m.Go, m.Load)
}
