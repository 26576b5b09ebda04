package main

import (
	"encoding/csv"
	"encoding/json"
	"fmt"
	"io"
	"strconv"
	"strings"

	"github.com/ringlimit/ringlimit/internal/status"
)

// suggestPartial names the flag --partial if a node has refused because counters may be missing.
func suggestPartial(err error) error {
	// The node's error arrives as text, in a problem, in a line of the export, or inside the backup.
	if strings.Contains(err.Error(), new(status.IncompleteError).Error()) {
		return fmt.Errorf("%w\nto take the counters that are there, add --partial", err)
	}
	return err
}

// markPartial writes the last line of a partial export.
func markPartial(f format, columns usageColumns, w io.Writer, reason string) error {
	switch f {
	case jsonFormat:
		return json.NewEncoder(w).Encode(map[string]string{"partial": reason})
	case csvFormat:
		row := make([]string, len(columns.csvHeader))
		row[0] = asText("partial: " + reason)
		return csv.NewWriter(w).WriteAll([][]string{row})
	default:
		_, err := fmt.Fprintln(w, "partial:", printableLine(reason))
		return err
	}
}

// printableLine replaces the characters of a sentence that a terminal would not show as text.
func printableLine(text string) string {
	return strings.Map(func(r rune) rune {
		if strconv.IsPrint(r) {
			return r
		}
		return '?'
	}, text)
}
