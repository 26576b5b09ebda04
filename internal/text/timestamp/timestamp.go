// Package timestamp parses dates and times as people and common programs write them.
package timestamp

import (
	"strings"
	"time"
)

// Parse accepts ISO 8601 and its usual variants, and the formats of e-mail, HTTP and the date command. As in
// YAML, a time without a zone is in UTC, and a date alone means the start of that day. The result is in UTC.
//
// Parse rejects text with several meanings, such as 01/02/2027 or the zone CST.
func Parse(text string) (time.Time, bool) {
	if at, err := time.Parse(time.RFC3339, text); err == nil {
		return at.UTC(), true
	}
	text = strings.ToUpper(strings.Join(strings.Fields(text), " "))
	text = zoneNames.Replace(text)
	for _, layout := range layouts {
		if at, err := time.Parse(layout, text); err == nil {
			return at.UTC(), true
		}
	}
	return time.Time{}, false
}

// zoneNames replaces the names of UTC. No layout has a zone name, because time.Parse takes an unknown one for UTC.
var zoneNames = strings.NewReplacer("+0000 UTC", "Z", "UTC", "Z", "GMT", "Z")

var layouts = func() []string {
	var all []string
	for _, local := range []string{
		"2006-1-2 15:04:05", "2006-1-2T15:04:05", "2006-1-2 15:04", "2006-1-2T15:04", "20060102T150405",
		"2006/1/2 15:04:05", "2006/1/2 15:04", "Mon, 2 Jan 2006 15:04:05", "2 Jan 2006 15:04:05", "Mon 2006-01-02 15:04:05",
	} {
		for _, zone := range []string{"", "Z07:00", "Z0700", "Z07", " Z07:00", " Z0700", " Z07"} {
			all = append(all, local+zone)
		}
	}
	return append(all,
		"2006-1-2", "2006/1/2", "2 Jan 2006", "2 January 2006", "Jan 2, 2006", "January 2, 2006",
		"Mon Jan 2 15:04:05 Z0700 2006", "Mon Jan 2 15:04:05 Z07 2006", "Mon Jan 2 3:04:05 PM Z07 2006", "Mon 2 Jan 15:04:05 Z07 2006")
}()
