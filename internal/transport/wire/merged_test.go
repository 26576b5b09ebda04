package wire

import (
	"strings"
	"testing"
)

// A field in many parts must not be copied once for each part.
func TestFieldInManyPartsIsReadInLinearSpace(t *testing.T) {
	parts := func(tag byte) string { return strings.Repeat(string([]byte{tag | kindBytes, 2, one, 1}), 10_000) }
	inCall := func(fields string) string { return string(appendString(nil, one, fields)) }
	readCalls := func(message string) { ReadCalls(message, nil) }
	for name, c := range map[string]struct {
		message string
		read    func(string)
	}{
		"timeout": {parts(two), readCalls},
		"check":   {inCall(parts(two)), readCalls},
		"terms":   {inCall(parts(seven)), readCalls},
		"window":  {string(appendString(nil, n14, parts(lWindow))), func(message string) { ReadCheck(message, new(Check)) }},
		"ttl":     {parts(two), func(message string) { ReadRenew(message) }},
	} {
		if allocations := testing.AllocsPerRun(1, func() { c.read(c.message) }); allocations > 50 {
			t.Errorf("%s: %.0f allocations", name, allocations)
		}
	}
}
