package alerts

import (
	"maps"
	"os"
	"slices"
	"strings"
	"testing"
)

const (
	listFile   = "testdata/problems.txt"
	alertsFile = root + "/deploy/helm/ringlimit/monitoring/alerts.yaml"
)

func read(t *testing.T, file string) string {
	data, err := os.ReadFile(file)
	if err != nil {
		t.Fatal(err)
	}
	return strings.ReplaceAll(string(data), "\r\n", "\n")
}

// listedProblems returns the keys in the list. It checks that each heading names existing alerts or gives a reason.
func listedProblems(t *testing.T) (keys []string) {
	alerts := read(t, alertsFile)
	hasHeading := false
	for line := range strings.Lines(read(t, listFile)) {
		line = strings.TrimRight(line, " \n")
		kind, rest, _ := strings.Cut(line, ": ")
		switch {
		case line == "":
			hasHeading = false
		case line[0] == '#':
		case kind == "alert":
			hasHeading = true
			for name := range strings.SplitSeq(rest, ", ") {
				if !strings.Contains(alerts, "- alert: "+name+"\n") {
					t.Errorf("%s names the alert %s, which does not exist", listFile, name)
				}
			}
		case kind == "no alert" && rest != "":
			hasHeading = true
		case hasHeading && line[0] == ' ':
			keys = append(keys, strings.TrimSpace(line))
		default:
			t.Errorf("%s: %q is neither a heading nor an indented problem below a heading", listFile, line)
		}
	}
	return keys
}

func TestEachProblemHasAnAlertOrAReason(t *testing.T) {
	inSource, listed := problemsInSource(t), listedProblems(t)
	for _, key := range slices.Sorted(maps.Keys(inSource)) {
		if !slices.Contains(listed, key) {
			t.Errorf("%s reports a new problem. Add this line to %s, below its alert or the reason for having none:\n  %s", inSource[key], listFile, key)
		}
	}
	for _, key := range listed {
		if inSource[key] == "" {
			t.Errorf("nothing reports this problem any more, so remove it from %s:\n  %s", listFile, key)
		}
	}
}
