package accesslog

import (
	"regexp"
	"strings"
)

// podSuffix matches the random end of the name of a pod.
const podSuffix = `-[bcdfghj-np-tv-xz24-9]{5} `

// typicalPrefixes describes the wrappers that could also be the first fields of a user's pattern. For
// example, "access.log:alice" is the output of grep, but "example.com:alice" is probably a key.
var typicalPrefixes = map[wrapper]func() *regexp.Regexp{
	grepWrapper:      lazyRegexp(`(?:\b|_|sys)logs?\b|^[./(]`),
	numberWrapper:    lazyRegexp(`:\d+:$`),
	syslogWrapper:    lazyRegexp(`\d\d:\d\d|<\d+>|\]: `),
	composeWrapper:   lazyRegexp(`[-_.]\d|  \|`),
	sternWrapper:     lazyRegexp(podSuffix),
	namespaceWrapper: lazyRegexp(podSuffix + `\S+ $`),
}

// keepOwnFields puts an unusual prefix back if the user's pattern matches the line with that prefix.
// Unlike an address, a key can be any text, so a match without the prefix proves nothing. It also
// reports whether it had to choose between two different clients.
func (p *parser) keepOwnFields(layers []layer, r *Request) (kept []layer, ambiguous bool) {
	whole := layers[0].text
	for i := 1; i < len(layers); i++ {
		inner := layers[i]
		typical := typicalPrefixes[inner.kinds[inner.depth-1]]
		prefix := whole[:max(0, len(whole)-len(inner.text))]
		if typical == nil || typical().MatchString(prefix) || !p.matchesPattern(layers[i-1], r) {
			continue
		}
		identity := identityOf(r)
		// Few keys have the form "web-0 app alice" or "web | alice".
		removed := strings.TrimSuffix(layers[i-1].text, inner.text)
		if strings.ContainsAny(prefix, "-|") && strings.HasSuffix(removed, " ") && strings.Contains(identity, removed) {
			ambiguous = true
			continue
		}
		return layers[:i], ambiguous || p.matchesPattern(inner, r) && identityOf(r) != identity
	}
	return layers, ambiguous
}

func (p *parser) matchesPattern(l layer, r *Request) bool {
	for _, pattern := range p.patterns {
		if _, why := p.parseText(pattern, l, r); why == "" && (r.Address.IsValid() || p.values[roleAddress].text == "") {
			return true
		}
	}
	return false
}

// identityOf joins the values of a request that can be any text.
func identityOf(r *Request) string {
	return r.Key + "\n" + r.Tier + "\n" + strings.Join(r.Attributes, "\n")
}

// keySeparator returns the character before an unquoted key, if nothing else marks the end of the key.
// Such a key takes in an extra field, or the last words of an unquoted user agent before it.
func keySeparator(parts []part) string {
	for i := 1; i < len(parts); i++ {
		key, before := parts[i], parts[i-1].end
		if !key.has(roleClient) || key.shape != anyText {
			continue
		}
		for _, separator := range []string{" ", "\t", "|", ",", ";"} {
			if strings.HasSuffix(before, separator) && (key.end == "" || strings.HasPrefix(key.end, separator)) {
				return separator
			}
		}
	}
	return ""
}
