package admin

import (
	"encoding/json"
	"fmt"
	"net/http"
	"strings"
	"unicode/utf16"
)

// WarningHeader is in the response to a PUT or DELETE once for each of the [Outcome]'s warnings. Its value is a JSON
// string in ASCII.
const WarningHeader = "Ringlimit-Warning"

// maxWarningBytes keeps all headers of a response below 4 kB, which is what nginx accepts by default.
const maxWarningBytes = 2500

func setWarnings(h http.Header, warnings []string) {
	size := 0
	for i, warning := range warnings {
		value := quoteASCII(warning)
		size += len(WarningHeader) + len(value)
		if size > maxWarningBytes {
			h.Add(WarningHeader, quoteASCII(fmt.Sprintf("%d more warnings are not shown", len(warnings)-i)))
			return
		}
		h.Add(WarningHeader, value)
	}
}

// WarningsIn reads the headers of a response, even if a proxy has joined them with commas.
func WarningsIn(h http.Header) []string {
	var warnings []string
	list := "[" + strings.Join(h.Values(WarningHeader), ",") + "]"
	if json.Unmarshal([]byte(list), &warnings) != nil {
		return nil
	}
	return warnings
}

// quoteASCII returns a JSON string that has only printable ASCII characters.
func quoteASCII(text string) string {
	quoted := []byte{'"'}
	for _, unit := range utf16.Encode([]rune(text)) {
		switch {
		case unit == '"' || unit == '\\':
			quoted = append(quoted, '\\', byte(unit))
		case unit < ' ' || unit > '~':
			quoted = fmt.Appendf(quoted, `\u%04x`, unit)
		default:
			quoted = append(quoted, byte(unit))
		}
	}
	return string(append(quoted, '"'))
}
