package accesslog

import "regexp"

// typicalPrefixes describes the wrappers that could also be the first fields of a user's pattern. For
// example, "access.log:alice" is the output of grep, but "example.com:alice" is probably a key.
var typicalPrefixes = map[wrapper]func() *regexp.Regexp{
	grepWrapper:      lazyRegexp(`[._/-]log|log:$|^[./(]`),
	numberWrapper:    lazyRegexp(`:\d+:$`),
	syslogWrapper:    lazyRegexp(`\d\d:\d\d|<\d+>|\]: `),
	composeWrapper:   lazyRegexp(`[-_.]\d|  \|`),
	sternWrapper:     lazyRegexp(`-(?:\w+-\w{5}|\d) `),
	namespaceWrapper: lazyRegexp(` \S+-(?:\w+-\w{5}|\d) \S+ $`),
}

// keepOwnFields puts an untypical prefix back if the user's pattern matches the line with that prefix.
// Unlike an address, a key can be any text, so a match without the prefix proves nothing. It also
// reports whether removing the prefix would have given another client.
func (p *parser) keepOwnFields(layers []layer, r *Request) (kept []layer, ambiguous bool) {
	whole := layers[0].text
	for i := 1; i < len(layers); i++ {
		inner := layers[i]
		typical := typicalPrefixes[inner.kinds[inner.depth-1]]
		prefix := whole[:max(0, len(whole)-len(inner.text))]
		if typical == nil || typical().MatchString(prefix) || !p.matchesPattern(layers[i-1], r) {
			continue
		}
		key, tier := r.Key, r.Tier
		return layers[:i], p.matchesPattern(inner, r) && (r.Key != key || r.Tier != tier)
	}
	return layers, false
}

func (p *parser) matchesPattern(l layer, r *Request) bool {
	for _, pattern := range p.patterns {
		if _, why := p.parseText(pattern, l, r); why == "" && (r.Address.IsValid() || p.values[roleAddress].text == "") {
			return true
		}
	}
	return false
}
