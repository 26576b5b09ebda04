package main

import (
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"regexp"
	"strconv"
	"strings"
	"syscall"
	"testing"
	"time"

	"github.com/ringlimit/ringlimit/internal/rules"
	"github.com/ringlimit/ringlimit/internal/server/servertest"
	"github.com/ringlimit/ringlimit/internal/testkit/longtest"
	"github.com/ringlimit/ringlimit/internal/transport/tlsfile/testca"
)

// Every kind of file is refused over its limits with a message that names the cause, by a process
// under a memory cap. The input is ten times the limit. With -v the test prints what each refusal
// costs, including the start of the process.
func TestFilesRefuseOversizedInput(t *testing.T) {
	needMemoryFigures(t)
	t.Parallel()
	const (
		mib      = 1 << 20
		validate = "rules validate input"
		serve    = "serve --name a --http 127.0.0.1:0 --grpc 127.0.0.1:0 --admin 127.0.0.1:0 --peer 127.0.0.1:0 --gossip 127.0.0.1:0 --rules rules.yaml "
		settings = serve + "--config input"
		domain   = "domain: a\ndescriptors: "

		// The limits in docs/reference/input-sizes.md.
		maxFolderBytes   = 96 * mib
		maxFolderFiles   = 50_000
		maxFolderDepth   = 16
		maxSettings      = 64 << 10
		maxSettingsDepth = 32
		maxSecret        = 4096
		maxAdminTokens   = 64 << 10
		maxSecretFiles   = 100
		maxTokens        = mib
	)
	cases := []struct {
		name, command, message string
		write                  inputWriter
	}{
		{"rules size", validate, "larger than 268435456 bytes", sparseFile(10 * rules.MaxSourceBytes)},
		{"rules clients", validate, "at most 100000 clients", numberedLines("clients:\n", " c%d: {tier: a}\n", 10*rules.MaxClients, "")},
		{"rules clients in JSON", validate, "at most 100000 clients", numberedLines(`{"clients":{`, `"c%d":{"tier":"a"},`, 10*rules.MaxClients, `"c":{}}}`)},
		{"rules tiers", validate, "at most 1000 tiers", numberedLines("tiers:\n", " t%d: []\n", 10*rules.MaxTiers, "")},
		{"rules domains", validate, "at most 10000 domains", numberedLines("domains:\n", " d%d: {}\n", 10*rules.MaxDomains, "")},
		{"rules of a tier", validate, "at most 1000", numberedLines("tiers:\n a:\n", " - {name: r%d, unlimited: true}\n", 10*rules.MaxRules, "")},
		{"rules values", validate, "more than 1500000 keys and values", repeatedText("tiers: {a: [", "1,", 1_000_000, "]}")},
		{"rules nesting", validate, "more than 32 levels", repeatedText("tiers: ", "[", 320, "")},

		{"domain size", validate, "larger than 33554432 bytes", directoryOf(1, sparseFile(2*rules.MaxDomainFileBytes))}, // ten times is over the limit of a directory
		{"domain values", validate, "more than 1500000 keys and values", directoryOf(1, repeatedText(domain+"[", "1,", 15_000_000, "]"))},
		{"domain nesting", validate, "more than 300 levels", directoryOf(1, repeatedText(domain, "[", 3000, ""))},
		{"domain aliases", validate, "too large once its aliases", directoryOf(1, repeatedText(domain+"[&a ["+strings.Repeat("1,", 5000)+"],", "*a,", 3000, "]"))},

		{"directory size", validate, "100663296 bytes", directoryOf(30, sparseFile(10*maxFolderBytes/30))},
		{"directory depth", validate, "more than 16 levels", nestedDirectories(10 * maxFolderDepth)},
		// Ten times this limit would take too long to create. The listing stops at the limit.
		{"directory entries", validate, "more than 50000 entries", linksToOneFile(maxFolderFiles + 1)},

		{"settings size", settings, "larger than 65536 bytes", sparseFile(10 * maxSettings)},
		{"settings values", settings, "20000 keys and values", repeatedText("join: [", "1,", maxSettings/2-10, "]")}, // as many as fit
		{"settings nesting", settings, "more than 32 levels", repeatedText("join: ", "[", 10*maxSettingsDepth, "")},

		{"secret size", serve + "--secret-file input", "larger than 4096 bytes", sparseFile(10 * maxSecret)},
		{"secret files", serve + "--secret-file input", "more than 100 entries", linksToOneFile(10 * maxSecretFiles)},
		{"admin token size", serve + "--admin-token-file input", "larger than 65536 bytes", sparseFile(10 * maxAdminTokens)},
		{"tokens size", serve + "--token-file input", "larger than 1048576 bytes", sparseFile(10 * maxTokens)},
		{"certificate size", serve + "--tls-cert input --tls-key KEY", "longer than 1048576 bytes", sparseFile(10 * mib)},
		{"private key size", serve + "--tls-cert CERT --tls-key input", "longer than 1048576 bytes", sparseFile(10 * mib)},
		{"authority size", serve + "--tls-cert CERT --tls-key KEY --client-ca input", "longer than 1048576 bytes", sparseFile(10 * mib)},
	}
	for _, c := range longtest.Sample(5, cases) {
		t.Run(c.name, func(t *testing.T) {
			parallelOnOneCPU(t)
			dir := t.TempDir()
			servertest.WriteFile(t, filepath.Join(dir, "rules.yaml"), "tiers: {default: []}\n")
			_, cert, key := testca.New().Files(t, dir, "a")
			if err := c.write(filepath.Join(dir, "input")); err != nil {
				t.Fatal(err)
			}
			command := strings.NewReplacer("CERT", cert, "KEY", key).Replace(c.command)
			expectRefusedFile(t, dir, strings.Fields(command), c.message)
		})
	}
}

// expectRefusedFile runs ringlimit under a memory cap, and checks that it fails with the message.
func expectRefusedFile(t *testing.T, dir string, args []string, message string) {
	// The cap also covers an idle process and what it reserves, such as the stacks of threads.
	const dataLimit = memoryCap + 192<<20
	script := fmt.Sprintf(`ulimit -d %d && exec ringlimit "$@"`, dataLimit>>10)
	cmd := exec.Command("sh", append([]string{"-c", script, "sh"}, args...)...)
	cmd.Dir = dir
	cmd.Env = []string{"PATH=" + os.Getenv("PATH"), "GOMAXPROCS=2"}
	var output servertest.Buffer
	cmd.Stdout, cmd.Stderr = &output, &output
	if err := cmd.Start(); err != nil {
		t.Fatal(err)
	}
	timeout := time.AfterFunc(time.Minute, func() { cmd.Process.Kill() }) // a node that accepts the file keeps running
	defer timeout.Stop()
	peak := watchPeakMemory(cmd.Process.Pid)
	cmd.Wait()

	usage := cmd.ProcessState.SysUsage().(*syscall.Rusage)
	cpu := time.Duration(usage.Utime.Nano() + usage.Stime.Nano())
	t.Logf("%d ms of CPU, peak memory %d MiB", cpu.Milliseconds(), peak>>20)
	if cmd.ProcessState.ExitCode() != 2 || !strings.Contains(output.String(), message) {
		t.Errorf("%v, with the output %.500q; want exit status 2 and %q", cmd.ProcessState, output.String(), message)
	}
	const idleMemory = 32 << 20
	if peak > idleMemory+memoryCap {
		t.Errorf("the peak memory is %d MiB", peak>>20)
	}
}

// watchPeakMemory samples the peak memory of a process until it exits. The figure that wait returns
// is of no use, because it includes the memory of the parent at the time of the fork.
func watchPeakMemory(pid int) (peak int) {
	highWaterMark := regexp.MustCompile(`VmHWM:\s*(\d+) kB`)
	ticker := time.NewTicker(time.Millisecond)
	defer ticker.Stop()
	for ; ; <-ticker.C {
		status, _ := os.ReadFile(fmt.Sprintf("/proc/%d/status", pid))
		match := highWaterMark.FindSubmatch(status)
		if match == nil {
			return peak
		}
		kilobytes, _ := strconv.Atoi(string(match[1]))
		peak = kilobytes << 10
	}
}

// An inputWriter creates a file or directory of the given name.
type inputWriter func(name string) error

func sparseFile(size int64) inputWriter {
	return func(name string) error {
		if err := os.WriteFile(name, nil, 0o600); err != nil {
			return err
		}
		return os.Truncate(name, size)
	}
}

func repeatedText(head, text string, count int, tail string) inputWriter {
	return func(name string) error {
		return os.WriteFile(name, []byte(head+strings.Repeat(text, count)+tail), 0o600)
	}
}

func numberedLines(head, format string, count int, tail string) inputWriter {
	return func(name string) error {
		var text strings.Builder
		for i := range count {
			fmt.Fprintf(&text, format, i)
		}
		return os.WriteFile(name, []byte(head+text.String()+tail), 0o600)
	}
}

func directoryOf(count int, write inputWriter) inputWriter {
	return func(name string) error {
		err := os.Mkdir(name, 0o700)
		for i := 0; i < count && err == nil; i++ {
			err = write(filepath.Join(name, strconv.Itoa(i)+".yaml"))
		}
		return err
	}
}

// linksToOneFile makes a directory of hard links, which are much faster to create than files.
func linksToOneFile(count int) inputWriter {
	return func(name string) error {
		target := filepath.Join(filepath.Dir(name), "rules.yaml")
		return directoryOf(count, func(link string) error { return os.Link(target, link) })(name)
	}
}

func nestedDirectories(depth int) inputWriter {
	return func(name string) error { return os.MkdirAll(name+strings.Repeat("/d", depth), 0o700) }
}
