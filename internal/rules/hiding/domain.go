package hiding

import (
	"github.com/ringlimit/ringlimit/internal/rules/descriptor"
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
