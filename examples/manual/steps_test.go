//go:build unix

package manual_test

import (
	"errors"
	"fmt"
	"regexp"
	"slices"
	"strings"
)

// step is a shell command from a page.
type step struct {
	line    int // where the page has the command
	command string
	compare bool   // whether the output has to match want
	want    string // the output that the page shows
	retry   bool   // whether to repeat the command until it succeeds
	strict  bool   // whether each part of the command has to succeed, such as each command in a loop
	hosts   bool   // whether this step creates the simulated hosts
	online  bool   // whether the command downloads packages
}

var (
	directiveLine = regexp.MustCompile(`^<!-- test: (.+) -->$`)
	fileNameLine  = regexp.MustCompile(`^(?:#|//) ([\w.-]+\.\w+)$`)
	download      = regexp.MustCompile(`\b(go mod tidy|go get|npm (ci|install)|pip install)\b`)
)

// parseSteps returns the steps of a Markdown page. It reads three kinds of code block:
//
//   - A block that starts with a comment such as "# rules.yaml" or "// main.go" is saved under that name.
//   - In a console block, each command starts with "$ " and is followed by its output.
//   - In an sh block, each command has to succeed. Its output is ignored. The body of a loop is indented.
//
// The shell has no network. A command in an sh block that downloads packages, such as "npm install", therefore runs
// outside the shell, with the shell's directory and environment.
//
// A page can add comments, which readers do not see:
//
//	<!-- test: retry -->               repeat each command of the next block until its output matches
//	<!-- test: background -->          the next block keeps running, as in another terminal
//	<!-- test: stop -->                stop the latest background command, as with Ctrl-C in its terminal
//	<!-- test: skip -->                do not run the next block
//	<!-- test: wait until COMMAND -->  repeat COMMAND until it succeeds
//	<!-- test: run COMMAND -->         run COMMAND, which has to succeed
//	<!-- test: hosts -->               create the hosts that testdata/hosts/hosts.sh describes
func parseSteps(markdown string) ([]step, error) {
	var steps []step
	directive := ""
	lines := strings.Split(markdown, "\n")
	for i := 0; i < len(lines); i++ {
		lineNumber := i + 1
		if match := directiveLine.FindStringSubmatch(lines[i]); match != nil {
			if hidden, ok := hiddenStep(match[1], lineNumber); ok {
				steps = append(steps, hidden)
			} else {
				directive = match[1]
			}
			continue
		}
		language, ok := strings.CutPrefix(lines[i], "```")
		if !ok {
			continue
		}
		length := slices.Index(lines[i+1:], "```")
		if length < 1 {
			return nil, fmt.Errorf("%d: the code block is empty or not closed", lineNumber)
		}
		block, err := blockSteps(language, lines[i+1:i+1+length], lineNumber+1)
		if err == nil {
			block, err = applyDirective(directive, block)
		}
		if err != nil {
			return nil, fmt.Errorf("%d: %w", lineNumber, err)
		}
		steps = append(steps, block...)
		directive = ""
		i += length + 1
	}
	return steps, nil
}

// stopLatestJob stops the children of the job first, because a command such as "go run" does not pass signals on.
const stopLatestJob = `stop_tree() {
  for child in $(pgrep -P "$1"); do stop_tree "$child"; done
  kill "$1" 2>/dev/null
  while kill -0 "$1" 2>/dev/null; do sleep 0.1; done
}
stop_tree $!`

// hiddenStep returns the step that a comment adds, or false if the comment is about the next block.
func hiddenStep(directive string, line int) (step, bool) {
	if condition, ok := strings.CutPrefix(directive, "wait until "); ok {
		return step{line: line, command: condition, retry: true}, true
	}
	if command, ok := strings.CutPrefix(directive, "run "); ok {
		return step{line: line, command: command}, true
	}
	if directive == "stop" {
		return step{line: line, command: stopLatestJob}, true
	}
	if directive == "hosts" {
		return step{line: line, command: `source "$CLONE/examples/manual/testdata/hosts/hosts.sh"`, hosts: true}, true
	}
	return step{}, false
}

// isInLoop reports whether a line of an sh block belongs to a loop that an earlier line has started.
func isInLoop(line string) bool { return strings.HasPrefix(line, " ") || line == "done" }

func blockSteps(language string, lines []string, firstLine int) ([]step, error) {
	if name := fileNameLine.FindStringSubmatch(lines[0]); name != nil {
		save := fmt.Sprintf("cat > %s <<'END_OF_FILE'\n%s\nEND_OF_FILE", name[1], strings.Join(lines, "\n"))
		return []step{{line: firstLine, command: save}}, nil
	}
	if language != "console" && language != "sh" {
		return nil, nil
	}
	var steps []step
	for i, line := range lines {
		last := len(steps) - 1
		switch {
		case last >= 0 && strings.HasSuffix(steps[last].command, `\`), last >= 0 && language == "sh" && isInLoop(line):
			steps[last].command += "\n" + line
		case language == "sh":
			steps = append(steps, step{line: firstLine + i, command: line, strict: true, online: download.MatchString(line)})
		case strings.HasPrefix(line, "$ "):
			steps = append(steps, step{line: firstLine + i, command: line[2:], compare: true})
		case last >= 0:
			steps[last].want += line + "\n"
		default:
			return nil, errors.New(`a console block has to start with "$ "`)
		}
	}
	return steps, nil
}

func applyDirective(directive string, steps []step) ([]step, error) {
	switch directive {
	case "":
	case "skip":
		return nil, nil
	case "retry":
		for i := range steps {
			steps[i].retry = true
		}
	case "background":
		for i := range steps {
			steps[i].command += " &"
		}
	default:
		return nil, fmt.Errorf("unknown directive %q", directive)
	}
	return steps, nil
}

// outputMatches reports whether a command printed what the page shows. "…" matches any text
// within a line, and a line with only "…" matches any number of lines. The amount of space
// between words is ignored, because the width of a table's columns depends on its content.
func outputMatches(want, got string) bool {
	pattern := "^"
	for line := range strings.Lines(normalizeSpace(want)) {
		if line == "…\n" {
			pattern += `(.*\n)*`
		} else {
			pattern += strings.ReplaceAll(regexp.QuoteMeta(line), "…", ".*")
		}
	}
	return regexp.MustCompile(pattern + "$").MatchString(normalizeSpace(got))
}

func normalizeSpace(text string) string {
	var normalized strings.Builder
	for line := range strings.Lines(strings.TrimSpace(text)) {
		normalized.WriteString(strings.Join(strings.Fields(line), " ") + "\n")
	}
	return normalized.String()
}
