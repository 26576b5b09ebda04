package main

import (
	"bytes"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"strings"
	"text/tabwriter"

	"github.com/dustin/go-humanize/english"
)

// format is the format of results.
type format string

const (
	textFormat format = "text"
	jsonFormat format = "json"
)

func (f *format) String() string { return string(*f) }
func (f *format) Type() string   { return "format" }

func (f *format) Set(s string) error {
	switch s := format(strings.ToLower(s)); s {
	case textFormat, jsonFormat:
		*f = s
		return nil
	}
	return errors.New("must be text or json")
}

// printer prints the results of a command.
type printer struct {
	w      io.Writer
	format format
}

// json prints v on one line.
func (p *printer) json(v any) error {
	e := json.NewEncoder(p.w)
	e.SetEscapeHTML(false)
	return e.Encode(v)
}

// print prints v as JSON, or by inText.
func (p *printer) print(v any, inText func(w io.Writer)) error {
	if p.format == jsonFormat {
		return p.json(v)
	}
	inText(p.w)
	return nil
}

// table prints aligned columns. The first row is the header.
func table(w io.Writer, rows [][]string) {
	t := tabwriter.NewWriter(w, 0, 0, 2, ' ', 0)
	for _, row := range rows {
		for i, cell := range row {
			if i > 0 {
				fmt.Fprint(t, "\t")
			}
			fmt.Fprint(t, cell)
		}
		fmt.Fprintln(t)
	}
	_ = t.Flush() // if w fails, there is no other way to report it
}

// plural returns a count and its noun. The count has no separators, because scripts read it.
func plural(count int, noun string) string {
	return fmt.Sprintf("%d %s", count, english.PluralWord(count, noun, ""))
}

// show prints a response: with --output json unchanged but on one line, and otherwise by inText.
func (p *printer) show(body []byte, inText func(w io.Writer)) error {
	if p.format != jsonFormat {
		inText(p.w)
		return nil
	}
	var line bytes.Buffer
	if err := json.Compact(&line, body); err != nil {
		return err
	}
	line.WriteByte('\n')
	_, err := line.WriteTo(p.w)
	return err
}
