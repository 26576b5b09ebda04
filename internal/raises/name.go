package raises

import (
	"slices"
	"strings"

	"github.com/ringlimit/ringlimit/internal/rules/schema"
	"github.com/ringlimit/ringlimit/limit"
)

// shortRuleName returns the rule of a raise without its tier, if it is written as lists and metrics show it, such as
// "default/monthly". Any other name stays as it is, because the name of a limit may have a slash too.
func (s Raises) shortRuleName(r schema.Raise) string {
	if !strings.Contains(r.Rule, "/") {
		return r.Rule
	}
	short := r.Rule
	if name, isInCode := strings.CutPrefix(r.Rule, limit.CallerTier+"/"); isInCode && name != "" {
		short = name
	}
	for rule := range s.Around(r) {
		switch r.Rule {
		case rule.Name:
			return r.Rule
		case rule.FullName():
			short = rule.Name
		}
	}
	return short
}

// WithTypedKey returns a raise with the key in place of its hashed or hidden name, if the name that a caller has typed
// has that key. [Rules.LimitsRaisedBy] then need not hash the readable ids of all clients to find the customer's entry.
func (s Raises) WithTypedKey(r schema.Raise, typed string) schema.Raise {
	key := schema.ClientInName(typed)
	if slices.Contains(s.Keys.Aliases(key), r.Client) {
		r.Client = key
	}
	return r
}

// Find reads a name such as "client=alice&rule=monthly". The result has only the customer and the rule, in the
// form in which they are stored. The rule may be written with its tier, like "default/monthly". The error is an *[schema.Error].
func (s Raises) Find(name string) (schema.Raise, error) {
	r, err := schema.ReadRaiseName(name, s.Prefix.Bits())
	if err != nil {
		return schema.Raise{}, err
	}
	if stored, exists := s.storedRaise(r); exists { // earlier releases stored the name of a rule with its tier
		return stored, nil
	}
	r.Rule = s.shortRuleName(r)
	stored, _ := s.storedRaise(r)
	return stored, nil
}

// storedRaise returns r with its key in the form in which it is stored, and reports whether that raise exists.
func (s Raises) storedRaise(r schema.Raise) (stored schema.Raise, exists bool) {
	has := func(r schema.Raise) bool {
		name, _ := r.Entity()
		return s.named(name.Name) != nil
	}
	if has(r) { // it may date from before names were hashed
		return r, true
	}
	for _, alias := range s.Keys.Aliases(r.Client) {
		renamed := r
		renamed.Client = alias
		if has(renamed) {
			return renamed, true
		}
	}
	r.Client = s.Keys.InEntry(r.Client)
	return r, false
}

// Place reads a request to write a raise, and returns the raise to store. The body has the fields limit and
// until, and may have burst and reason. The error is an *[schema.Error].
func (s Raises) Place(name string, body []byte) (schema.Raise, error) {
	r, err := s.Find(name)
	if err != nil {
		return schema.Raise{}, err
	}
	if r.Everyone {
		written, _ := schema.ReadRaiseName(name, s.Prefix.Bits()) // no error: Find has read it
		if err := s.checkForEveryone(written); err != nil {
			return schema.Raise{}, err
		}
	}
	return schema.ReadRaiseBody(r, body)
}
