package hiding

import (
	"regexp"
	"slices"
	"strings"

	"github.com/ringlimit/ringlimit/internal/envoy/descriptor"
	"github.com/ringlimit/ringlimit/internal/rules/schema"
)

// Domain returns the body of an Envoy domain with hidden names in the place of the credentials that its entries spell
// out. Envoy's format cannot mark a value as public. Any other entity, and a body that cannot be read, is returned as it is.
func Domain(name schema.EntityName, body []byte) []byte {
	if name.Kind != schema.DomainEntity || body == nil {
		return body
	}
	domain, problems := schema.ReadBody(name, body, false)
	if len(problems) > 0 || !hideValues(domain.Entries) {
		return body
	}
	return schema.DomainBody(domain.Entries)
}

// hideValues changes the entries and those below them, and reports whether any has a credential.
func hideValues(entries []*descriptor.Entry) (changed bool) {
	for _, e := range entries {
		stored := e.Stored()
		changedBelow := hideValues(e.Entries)
		changed = changed || changedBelow || stored != e.Pair
		e.Pair = stored
	}
	return changed
}

// Each pattern has a descriptor's key and its value as its two groups.
var pairPatterns = []*regexp.Regexp{
	regexp.MustCompile(`([\w.-]+)=([^,"]+?)(?:[,"]|: | of the domain|$)`),
	regexp.MustCompile(`"key":"([^"]+)","value":"([^"]+)`),
}

// hideDescriptorValues hides the credentials in what version 0.8.0 has written about the change of a domain.
func hideDescriptorValues(text string) string {
	for _, pattern := range pairPatterns {
		for _, at := range slices.Backward(pattern.FindAllStringSubmatchIndex(text, -1)) {
			pair := descriptor.Pair{Key: text[at[2]:at[3]], Value: text[at[4]:at[5]]}
			if !strings.HasPrefix(pair.Value, "~") { // a hidden name may be followed by a field
				text = text[:at[4]] + pair.Stored().Value + text[at[5]:]
			}
		}
	}
	return text
}
