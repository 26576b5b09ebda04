package accesslog

import (
	"math"
	"strconv"
	"strings"
)

// parseNumber accepts a decimal point or a decimal comma.
func parseNumber(text string) (float64, error) {
	if n, ok := parseShortDecimal(text); ok {
		return n, nil
	}
	return strconv.ParseFloat(strings.Replace(text, ",", ".", 1), 64)
}

// parseShortDecimal reads a number such as 0.012, faster than strconv does. A line can have several.
func parseShortDecimal(text string) (float64, bool) {
	const exactDigits = 15 // in a float64
	if text == "" || len(text) > exactDigits {
		return 0, false
	}
	var digits int64
	decimals := 0
	for i := range len(text) {
		switch {
		case isDigit(text[i]):
			digits = 10*digits + int64(text[i]-'0')
		case text[i] == '.' && i > 0 && decimals == 0:
			decimals = len(text) - i - 1
		default:
			return 0, false
		}
	}
	return float64(digits) / math.Pow10(decimals), true
}

func isDigit(c byte) bool { return c >= '0' && c <= '9' }

func isDigits(text string) bool {
	for i := range len(text) {
		if !isDigit(text[i]) {
			return false
		}
	}
	return text != ""
}
