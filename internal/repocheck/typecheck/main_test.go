package main

import (
	"os"
	"path/filepath"
	"strings"
	"testing"
)

func TestFindsWhatOnlyAnotherPlatformRejects(t *testing.T) {
	for _, test := range []struct{ variable, value, source, want string }{
		{"GOARCH", "arm", "func f() int { return 1 << 40 }", "overflows"},
		{"GOOS", "darwin", "import \"syscall\"\nfunc f() int { return syscall.Gettid() }", "undefined: syscall.Gettid"},
	} {
		t.Run(test.value, func(t *testing.T) {
			file := filepath.Join(t.TempDir(), "p.go")
			if err := os.WriteFile(file, []byte("package p\n"+test.source), 0o600); err != nil {
				t.Fatal(err)
			}
			t.Setenv("GOOS", "linux")
			t.Setenv("GOARCH", "amd64")
			if err := check(file); err != nil {
				t.Errorf("on linux/amd64: %v", err)
			}
			t.Setenv(test.variable, test.value)
			if err := check(file); err == nil || !strings.Contains(err.Error(), test.want) {
				t.Errorf("got %v, want an error with %q", err, test.want)
			}
		})
	}
}

func TestFindsATestThatUsesAFileForLinux(t *testing.T) {
	t.Chdir(t.TempDir())
	for name, text := range map[string]string{
		"go.mod":     "module p",
		"p.go":       "package p",
		"p_linux.go": "package p\nconst onlyLinux = 1",
		"p_test.go":  "package p\nconst _ = onlyLinux",
	} {
		if err := os.WriteFile(name, []byte(text), 0o600); err != nil {
			t.Fatal(err)
		}
	}
	t.Setenv("GOARCH", "amd64")
	t.Setenv("GOOS", "darwin")
	if err := check("-test", "."); err == nil || !strings.Contains(err.Error(), "undefined: onlyLinux") {
		t.Errorf("got %v, want an error that names onlyLinux", err)
	}
}
