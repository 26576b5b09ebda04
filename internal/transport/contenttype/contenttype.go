// Package contenttype reads the Content-Type header of a request.
//
// It is more tolerant than package mime, because many programs send values such as "application/json; utf-8", which
// the standard does not allow.
package contenttype

import (
	"cmp"
	"mime"
	"strings"
)

// JSON is the media type of JSON.
const JSON = "application/json"

// Parse returns the media type of a Content-Type in lowercase. If the value names a charset that is not compatible
// with UTF-8, Parse returns that charset too. A parameter without a name is taken for the charset.
//
// The media type of a list such as "application/json; a=b, text/plain" is empty, because a browser or another
// server might use any entry of the list.
func Parse(value string) (media, otherCharset string) {
	if value == JSON {
		return JSON, "" // the usual case
	}
	if strings.ContainsAny(value, `,"`) {
		parsed, parameters, err := mime.ParseMediaType(value)
		if err == nil {
			return parsed, unlessUTF8(strings.ToLower(parameters["charset"])) // a quoted parameter may contain anything
		}
	}
	if strings.Contains(value, ",") {
		return "", ""
	}
	media, parameters, _ := strings.Cut(strings.ToLower(value), ";")
	for parameter := range strings.SplitSeq(parameters, ";") {
		otherCharset = cmp.Or(otherCharset, unlessUTF8(charsetOf(parameter)))
	}
	return strings.TrimSpace(media), otherCharset
}

// charsetOf returns the charset that a parameter names, or "" if the parameter is about something else.
func charsetOf(parameter string) string {
	const padding = " \t\"'"
	name, value, hasName := strings.Cut(parameter, "=")
	switch {
	case !hasName:
		return strings.Trim(parameter, padding)
	case strings.TrimSpace(name) == "charset":
		return strings.Trim(value, padding)
	}
	return ""
}

// unlessUTF8 returns charset, or "" if every text in it is valid UTF-8 with the same meaning.
func unlessUTF8(charset string) string {
	switch charset {
	case "utf-8", "utf8", "utf_8", "utf8mb4", "us-ascii", "ascii":
		return ""
	}
	return charset
}
