// Package report writes what rules would have done as one HTML page, which needs nothing else.
package report

import (
	"embed"
	"html/template"
	"io"
	"strings"

	"github.com/ringlimit/ringlimit/internal/plan"
	"github.com/ringlimit/ringlimit/internal/plan/accesslog"
)

//go:embed page.html page.css page.js
var files embed.FS

// Page is what a page shows.
type Page struct {
	*plan.Result
	Title    string   `json:"title"`
	Notes    []string `json:"notes"`    // texts from the user must be in quotes, where Redact finds them
	Warnings []string `json:"warnings"` // the notes that suggest that the log was misread
	Proposal string   `json:"proposal"` // a rule file; empty: there is none
}

// IsPage reports whether a file begins as those of Write do.
func IsPage(file io.Reader) bool {
	start := make([]byte, 64)
	n, _ := io.ReadFull(file, start) // a shorter file is none
	return strings.Contains(string(start[:n]), `class="ringlimit-plan"`)
}

// Write writes the page, without any lines or file names of the logs. To hide keys too, use [Redact] first.
func Write(w io.Writer, p Page) error {
	result, log := *p.Result, *p.Log
	log.Unread = withoutLines(log.Unread)
	log.Doubts = withoutLines(log.Doubts)
	log.Samples = nil
	result.Log = &log
	p.Result = &result
	style, _ := files.ReadFile("page.css") // they are there
	script, _ := files.ReadFile("page.js")
	return template.Must(template.ParseFS(files, "page.html")).Execute(w, map[string]any{
		"Page": p, "Style": template.CSS(style), "Script": template.JS(script),
	})
}

func withoutLines(all []accesslog.Trouble) []accesslog.Trouble {
	bare := []accesslog.Trouble{}
	for _, t := range all {
		what, _, _ := strings.Cut(t.What, ":") // an error may name the file
		bare = append(bare, accesslog.Trouble{What: what, Count: t.Count})
	}
	return bare
}
