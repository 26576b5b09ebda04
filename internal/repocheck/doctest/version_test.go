package doctest

import (
	"os"
	"path/filepath"
	"regexp"
	"testing"
)

// versionsIn returns the pattern's group for each match in a file of the repository. There must be at least one match.
func versionsIn(t *testing.T, file, pattern string) (versions []string) {
	t.Helper()
	text, err := os.ReadFile(filepath.Join(root, file))
	if err != nil {
		t.Fatal(err)
	}
	for _, match := range regexp.MustCompile(pattern).FindAllSubmatch(text, -1) {
		versions = append(versions, string(match[1]))
	}
	if len(versions) == 0 {
		t.Fatalf("%s has no version that matches %s", file, pattern)
	}
	return versions
}

func TestPackagesHaveTheVersionOfTheLatestRelease(t *testing.T) {
	const npmVersion = `"name": "ringlimit",\s+"version": "(.+)"`
	latest := versionsIn(t, "CHANGELOG.md", `(?m)^## \[(\d.+)\]`)[0]
	for file, pattern := range map[string]string{
		"sdk/node/package.json":      npmVersion,
		"sdk/node/package-lock.json": npmVersion,
		"sdk/python/pyproject.toml":  `(?m)^version = "(.+)"`,
		"docs/node.md":               `ringlimit-(\S+)\.tgz`,
	} {
		for _, version := range versionsIn(t, file, pattern) {
			if version != latest {
				t.Errorf("%s has the version %s, but the latest release in the changelog is %s", file, version, latest)
			}
		}
	}
}

func TestManualHasTheMinimumVersions(t *testing.T) {
	for inManual, inGoMod := range map[string]string{
		"Go":                                    "go ",
		"`google.golang.org/grpc`":              "\tgoogle.golang.org/grpc v",
		"`github.com/prometheus/client_golang`": "\tgithub.com/prometheus/client_golang v",
	} {
		stated := versionsIn(t, "docs/reference/go.md", `(?m)^\| `+inManual+` \| (\S+) \|$`)[0]
		required := versionsIn(t, "go.mod", `(?m)^`+inGoMod+`(\S+)$`)[0]
		if stated != required {
			t.Errorf("docs/reference/go.md says that %s must be %s, but go.mod requires %s", inManual, stated, required)
		}
	}
}
