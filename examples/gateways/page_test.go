package gateways

import (
	"os"
	"path/filepath"
	"regexp"
	"slices"
	"strings"
	"testing"
)

const (
	guide     = "../../docs/gateways.md"
	reference = "../../docs/reference/gateways.md"
)

var (
	link = regexp.MustCompile(`\((?:\.\./)+examples/gateways/([^)]+)\)`)
	// listing matches a code block in the configuration language of a gateway.
	listing = regexp.MustCompile("(?s)```(?:nginx|caddyfile|haproxy|lua|apache|yaml other)\n(.*?)```\n")
	// failureRow matches a table row with a file, its text for failing open, and its text for failing closed.
	failureRow = regexp.MustCompile("(?m)^\\|[^|]+\\| `(.+/.+)` \\| `(.+)` \\| `(.+)` \\|$")
	markerRow  = regexp.MustCompile("(?m)^\\| `([^`]+)`")
)

func readText(t *testing.T, file string) string {
	t.Helper()
	text, err := os.ReadFile(file)
	if err != nil {
		t.Fatal(err)
	}
	return string(text)
}

func exampleFiles(t *testing.T) []string {
	t.Helper()
	files, err := filepath.Glob("*/*")
	if err != nil || len(files) == 0 {
		t.Fatalf("found no example files: %v", err)
	}
	return slices.DeleteFunc(files, func(file string) bool {
		return filepath.Dir(file) == "testdata" || filepath.Dir(file) == "java" // Java has its own page
	})
}

func TestPagesLinkToEveryFile(t *testing.T) {
	var linked []string
	for _, page := range []string{guide, reference} {
		for _, match := range link.FindAllStringSubmatch(readText(t, page), -1) {
			linked = append(linked, match[1])
		}
	}
	for _, file := range exampleFiles(t) {
		if !slices.Contains(linked, file) {
			t.Errorf("neither %s nor %s links to %s", guide, reference, file)
		}
	}
}

// Readers find their gateway's files in the guide.
func TestGuidePageLinksToEveryGateway(t *testing.T) {
	text := readText(t, guide)
	for _, g := range all() {
		for _, file := range []string{g.file, g.beside} {
			if file != "" && !strings.Contains(text, "(../examples/gateways/"+file+")") {
				t.Errorf("%s has no link to %s", guide, file)
			}
		}
	}
}

func TestPagesQuoteTheFiles(t *testing.T) {
	checkListings(t, guide)
	checkListings(t, reference)
}

// checkListings checks that each listing consists of whole lines from the last file that the page links to before
// the listing.
func checkListings(t *testing.T, page string) {
	t.Helper()
	text := readText(t, page)
	listings := listing.FindAllStringSubmatchIndex(text, -1)
	// The guide's own nginx.conf is not a quotation. The test in examples/manual starts nginx with it.
	listings = slices.DeleteFunc(listings, func(at []int) bool {
		return page == guide && strings.HasPrefix(text[at[2]:at[3]], "# nginx.conf\n")
	})
	if len(listings) == 0 {
		t.Fatalf("%s has no listings", page)
	}
	for _, at := range listings {
		quoted := text[at[2]:at[3]]
		links := link.FindAllStringSubmatch(text[:at[0]], -1)
		if len(links) == 0 {
			t.Fatalf("%s does not link to the source of:\n%s", page, quoted)
		}
		file := links[len(links)-1][1]
		if !strings.Contains("\n"+readText(t, file), "\n"+quoted) {
			t.Errorf("%s quotes lines that are not in %s:\n%s", page, file, quoted)
		}
	}
}

func TestCaddyPageShowsTheCaddyfile(t *testing.T) {
	const caddyPage, file = "../../docs/reference/caddy.md", "caddy-module/Caddyfile"
	text := readText(t, file)
	site := text[strings.Index(text, "api.example.com {"):]
	if !strings.Contains(readText(t, caddyPage), "```caddyfile\n"+site+"```\n") {
		t.Errorf("%s does not show the site block of %s: copy it", caddyPage, file)
	}
}

// For each gateway, the reference shows the same edit that the tests make to fail closed.
func TestPageShowsHowToFailClosed(t *testing.T) {
	var shown []string
	for _, row := range failureRow.FindAllStringSubmatch(readText(t, reference), -1) {
		file, failOpen, failClosed := row[1], row[2], row[3]
		shown = append(shown, file)
		line := marked.FindString(readText(t, file))
		if line == "" || strings.Replace(line, failOpen, failClosed, 1) != mark(line, closed) {
			t.Errorf("%s: changing %q to %q in the marked line %q does not fail closed", file, failOpen, failClosed, line)
		}
	}
	for _, g := range all() {
		if !slices.Contains(shown, g.file) && !slices.Contains(shown, g.beside) {
			t.Errorf("%s does not show how %s fails closed", reference, g.name)
		}
	}
}

func TestPageQuotesTheMarkers(t *testing.T) {
	var files strings.Builder
	for _, file := range exampleFiles(t) {
		files.WriteString(readText(t, file))
	}
	_, table, _ := strings.Cut(readText(t, reference), "| Marker |")
	table, _, _ = strings.Cut(table, "\n\n")
	rows := markerRow.FindAllStringSubmatch(table, -1)
	if len(rows) == 0 {
		t.Fatalf("%s has no table of markers", reference)
	}
	for _, row := range rows {
		if !strings.Contains(files.String(), "RINGLIMIT: "+row[1]) {
			t.Errorf("no file has the marker %q", row[1])
		}
	}
}

// Each gateway has one line that chooses between open and closed, and marks the other settings
// with the same words.
func TestMarked(t *testing.T) {
	for _, g := range all() {
		var text []byte
		for _, file := range []string{g.file, g.beside} {
			if file == "" {
				continue
			}
			part, err := os.ReadFile(file)
			if err != nil {
				t.Fatal(err)
			}
			text = append(text, part...)
		}
		if n := len(marked.FindAll(text, -1)); n != 1 {
			t.Errorf("%s has %d lines that say open or closed, want 1", g.name, n)
		}
		const patience = "longer than your leaky_bucket rules let a request wait"
		const attributes = "the headers of identity.attributes"
		changes := map[string][]string{
			"":       {"the nodes' HTTP addresses", "the header of identity.tier", attributes, patience},
			grpcPort: {"the nodes' gRPC addresses"},
			spoePort: {"the nodes' SPOE addresses", attributes, patience},
		}
		for _, change := range append(changes[g.port], "your application", "the token") {
			if n := strings.Count(string(text), "RINGLIMIT: "+change); n != 1 {
				t.Errorf("%s has %d lines with RINGLIMIT: %s, want 1", g.name, n, change)
			}
		}
		if mark(string(text), open) != string(text) || mark(string(text), closed) == string(text) {
			t.Errorf("%s is not open as it stands, or cannot be closed", g.name)
		}
	}
}
