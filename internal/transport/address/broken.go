package address

import "strings"

const (
	digits    = "0123456789"
	hexDigits = digits + "abcdef"
	letters   = "abcdefghijklmnopqrstuvwxyz"
)

// LooksBroken reports whether text was probably meant as an IP address or network, but is not a
// valid one, such as 203.0.113.256, 10.0.0.0/33 or 2001:db8:::1. The text may start with [KeyPrefix].
//
// Any text can be a client's key, so this is only a guess. Use it for what an operator types, and
// offer a way to name such a key literally. Never use it for the key of a check.
func LooksBroken(text string) bool {
	text = CutKeyPrefix(strings.TrimSpace(text))
	if _, ok := ParsePrefix(text); ok {
		return false
	}
	text = strings.ToLower(text)
	text = strings.TrimRight(text, ",;")

	// A range, such as 10.0.0.1-10.0.0.9 or 10.0.0.1-9.
	if first, last, ok := strings.Cut(text, "-"); ok {
		_, firstIsAddress := Parse(first)
		_, lastIsAddress := Parse(last)
		return firstIsAddress && (lastIsAddress || len(last) <= 3 && consistsOf(last, digits))
	}

	host, mask, hasMask := strings.Cut(text, "/")
	if !consistsOf(mask, digits+"./") {
		return false // a key such as 10.0.0.1/login
	}
	return resemblesIPv4(host) || resemblesIPv6(host, hasMask)
}

// resemblesIPv4 reports whether text is three to five short numbers or wildcards with dots between
// them, and perhaps a port.
func resemblesIPv4(text string) bool {
	host, port, _ := strings.Cut(text, ":")
	groups := strings.Split(host, ".")
	if len(groups) < 3 || len(groups) > 5 || !consistsOf(port, digits) {
		return false
	}
	// Dates and phone numbers have three groups, one of them with four digits.
	longest := 3
	if len(groups) == 4 {
		longest = 4
	}
	for _, group := range groups {
		if len(group) > longest || !consistsOf(group, digits+"*x") {
			return false
		}
	}
	return strings.ContainsAny(host, digits)
}

// resemblesIPv6 reports whether text has the shape of an IPv6 address. Colons alone are not enough,
// because MAC addresses, times and many keys have them too.
func resemblesIPv6(text string, hasMask bool) bool {
	text, _, _ = strings.Cut(strings.TrimPrefix(text, "["), "]")
	groups := strings.Split(text, ":")
	if len(groups) < 3 || len(groups[0]) > 4 || !consistsOf(groups[0]+groups[1], hexDigits) {
		return false
	}
	for _, group := range groups {
		isShort := len(group) <= 5 && consistsOf(group, digits+letters+"*")
		if !isShort && !resemblesIPv4(group) {
			return false
		}
	}
	isLong := len(groups) >= 6 && len(groups[0]) == 4
	isComplete := strings.Contains(text, "::") || isLong || hasMask
	isHex := consistsOf(text, hexDigits+":.*")
	if len(groups[0]) == 4 && groups[0][0] == '2' && len(groups[1]) >= 3 {
		// It starts like a public address, so one more sign is enough.
		return isComplete || isHex && strings.ContainsAny(text, letters)
	}
	return isComplete && isHex
}

// consistsOf reports whether every character of text is in chars.
func consistsOf(text, chars string) bool {
	return strings.Trim(text, chars) == ""
}
