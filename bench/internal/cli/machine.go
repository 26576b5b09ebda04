package cli

import (
	"context"
	"fmt"
	"os/exec"
	"regexp"
	"runtime"
	"strings"

	"github.com/prometheus/procfs"
)

// DescribeMachine includes the load average, so call it before the run. It leaves out what it cannot read.
func DescribeMachine() string {
	var parts []string
	if proc, err := procfs.NewDefaultFS(); err == nil {
		if cores, err := proc.CPUInfo(); err == nil && len(cores) > 0 {
			parts = append(parts, cores[0].ModelName)
		}
		if load, err := proc.LoadAvg(); err == nil {
			parts = append(parts, fmt.Sprintf("load average %.2f before the run", load.Load1))
		}
	}
	parts = append(parts, fmt.Sprint(runtime.NumCPU(), " cores"), runtime.GOOS+"/"+runtime.GOARCH, runtime.Version())
	return strings.Join(parts, ", ")
}

// Version returns the name and the version of a program, or only the name if the program fails.
func Version(ctx context.Context, program string) string {
	flag := "--version"
	if program == "nginx" {
		flag = "-v"
	}
	output, _ := exec.CommandContext(ctx, program, flag).CombinedOutput()
	number := regexp.MustCompile(`\d+\.\d+\.\d+`).Find(output)
	return strings.TrimSpace(program + " " + string(number))
}
