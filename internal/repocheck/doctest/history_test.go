package doctest

import (
	"regexp"
	"strings"
	"testing"
)

// releaseNumber matches a release of ringlimit, but not an IP address, a file name or another module's version.
var releaseNumber = regexp.MustCompile(`(?:^|[\s(])(0\.[1-9]\d?\.\d)(?:$|[\s,;:)']|\.(?:\s|$))`)

// describesToday reports whether a page is about the current release only.
func describesToday(name string) bool {
	if strings.HasPrefix(name, "docs/upgrading") || strings.HasPrefix(name, "docs/internals/") {
		return false
	}
	return name == "README.md" || strings.HasPrefix(name, "docs/")
}

func TestGuidesAndReferenceNameNoRelease(t *testing.T) {
	releases := map[string]bool{}
	for _, version := range versionsIn(t, "CHANGELOG.md", `(?m)^## \[(\d.+)\]`) {
		releases[version] = true
	}
	for _, name := range files(t, ".md") {
		if !describesToday(name) {
			continue
		}
		for i, line := range strings.Split(string(read(t, name)), "\n") {
			for _, match := range releaseNumber.FindAllStringSubmatch(line, -1) {
				if releases[match[1]] {
					t.Errorf("%s:%d names the release %s; move the remark to docs/upgrading.md", name, i+1, match[1])
				}
			}
		}
	}
}

func TestReleaseNumber(t *testing.T) {
	for text, want := range map[string]bool{
		"Nodes of 0.5.0 ignore it":        true,
		"until all have left 0.5.0.":      true,
		"(0.6.0 and later)":               true,
		"npm install ringlimit-0.6.0.tgz": false,
		"listen on 10.0.1.0/24":           false,
		"listen on 0.1.0.0/16":            false,
		"golang.org/x/time v0.5.0":        false,
	} {
		if got := releaseNumber.MatchString(text); got != want {
			t.Errorf("%q: got %v, want %v", text, got, want)
		}
	}
}
