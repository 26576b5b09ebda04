//go:build unix

package statedir

import (
	"errors"
	"os"
	"path/filepath"
	"slices"
	"testing"

	"pgregory.net/rapid"
)

type variables map[string]string

func (v variables) lookup(name string) (string, bool) {
	value, ok := v[name]
	return value, ok
}

func TestTheBaseComesFromTheEnvironment(t *testing.T) {
	shared := t.TempDir()
	if err := os.Chmod(shared, 0o777); err != nil {
		t.Fatal(err)
	}
	for _, c := range []struct {
		system string
		env    variables
		want   string
		err    error
	}{
		{"linux", variables{"STATE_DIRECTORY": "/a:/b", "XDG_STATE_HOME": "/x", "HOME": "/h"}, "/a/ringlimit/serve/7700", nil},
		{"linux", variables{"XDG_STATE_HOME": "/x", "HOME": "/h"}, "/x/ringlimit/serve/7700", nil},
		{"linux", variables{"XDG_STATE_HOME": "relative", "HOME": "/h"}, "/h/.local/state/ringlimit/serve/7700", nil},
		{"darwin", variables{"HOME": "/h"}, "/h/Library/Application Support/ringlimit/serve/7700", nil},
		{"linux", variables{"STATE_DIRECTORY": "/dev/null", "HOME": "/h"}, "", nil},
		{"linux", variables{"HOME": shared}, "", ErrNoHome},
		{"linux", nil, "", ErrNoHome},
	} {
		if got, err := pathOn(c.system, c.env.lookup, Listener("serve", "127.0.0.1:7700")); got != c.want || !errors.Is(err, c.err) {
			t.Errorf("%v: got %q, %v; want %q, %v", c.env, got, err, c.want, c.err)
		}
	}
}

func TestTestsAndFreePortsGetNoDirectory(t *testing.T) {
	env := variables{"HOME": "/h"}.lookup
	if got, err := Path(env, []string{"app", "none"}); got != "" || err != nil {
		t.Errorf("a test gets %q, %v", got, err)
	}
	if got, err := pathOn("linux", env, Listener("serve", "127.0.0.1:0")); got != "" || err != nil {
		t.Errorf("port 0 gets %q, %v", got, err)
	}
}

func TestLawDifferentNamesGetDifferentDirectoriesBelowTheBase(t *testing.T) {
	names := rapid.SliceOfN(rapid.StringMatching(`[a./% 2EF+]{1,3}`), 2, 2)
	env := variables{"STATE_DIRECTORY": "/base"}.lookup
	rapid.Check(t, func(t *rapid.T) {
		a, b := names.Draw(t, "a"), names.Draw(t, "b")
		pathA, _ := pathOn("linux", env, a)
		pathB, _ := pathOn("linux", env, b)
		if (pathA == pathB) != slices.Equal(a, b) || filepath.Dir(filepath.Dir(pathA)) != "/base/ringlimit" {
			t.Fatalf("the paths are %s and %s", pathA, pathB)
		}
	})
}

func TestAProgramKeepsItsNameAcrossReleases(t *testing.T) {
	const fromFiles = "command-line-arguments"
	for want, p := range map[string]Program{
		"example.com/app":        {ImportPath: "example.com/app", Executable: "/releases/7/app-7", Args: []string{"127.0.0.1:8081"}},
		"example.com/api":        {ImportPath: "example.com/api", Args: []string{"-addr", "host"}},
		"example.com/app worker": {ImportPath: "example.com/app", Args: []string{"worker", "-v"}},
		"shop":                   {ImportPath: fromFiles, Executable: "/releases/7/shop", WorkingDir: "/releases/7"},
		"/src/shop/main":         {ImportPath: fromFiles, Executable: "/tmp/go-build1/b001/exe/main", WorkingDir: "/src/shop"},
	} {
		p.Env = variables{}.lookup
		if got := p.Name(); got != want {
			t.Errorf("got %q, want %q", got, want)
		}
	}
}

func TestOnlyAWellKnownStageChangesAProgramsName(t *testing.T) {
	for _, c := range []struct {
		args []string
		env  variables
		want string
	}{
		{[]string{"-addr", ":8081", "-env", "staging"}, nil, "app@staging"},
		{[]string{"--environment=QA"}, nil, "app@qa"},
		{nil, variables{"APP_ENV": "staging", "ENV": "/etc/profile"}, "app@staging"},
		{[]string{"-env=production"}, variables{"APP_ENV": "staging"}, "app"},
		{nil, variables{"APP_ENV": "production"}, "app"},
		{nil, variables{"ENVIRONMENT": "blue"}, "app"},
		{[]string{"-addr", ":8082", "-env"}, nil, "app"},
	} {
		if got := (Program{ImportPath: "app", Args: c.args, Env: c.env.lookup}).Name(); got != c.want {
			t.Errorf("%v, %v: got %q, want %q", c.args, c.env, got, c.want)
		}
	}
}
