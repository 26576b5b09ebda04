package rules

import (
	"testing"
)

// PHP writes an empty map as [].
func TestEmptyListIsEmptyMappingInJSON(t *testing.T) {
	for file, valid := range map[string]bool{
		`{"tiers":{"default":[]},"clients":[],"accounts":[]}`: true,
		`{"tiers":[],"clients":[]}`:                           true,
		`{"tiers":[]}`:                                        false, // like {"tiers":{}}, it is probably a mistake
		`{"tiers":{"default":[]},"clients":["ann"]}`:          false,
	} {
		if _, err := Parse("rules.json", []byte(file)); (err == nil) != valid {
			t.Errorf("%s: got the error %v, want valid = %t", file, err, valid)
		}
	}
}
