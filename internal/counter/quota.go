package countername

import (
	"encoding/binary"

	"github.com/ringlimit/ringlimit/internal/base/preflight"
	"github.com/ringlimit/ringlimit/limit"
)

// A customer's quota has one counter in all tiers. Its name has SharedTier in place of the tier, and a suffix after the
// algorithm. Its legacy name has the tier, and no suffix.

// SharedTier takes the place of the tier in the names of counters that tiers share. No tier can have this name.
const SharedTier = "\x00c"

// QuotaSuffix returns what follows the algorithm in the name of a customer's quota. Quotas with different suffixes can
// apply to one request, or count different requests, so they must not share a counter.
func QuotaSuffix(spec *limit.Spec, always bool, routePattern string) string {
	suffix := Period("", spec)
	if spec.Starts == limit.StartsFirstRequest { // its period lacks the length
		suffix += suffixMark + spec.Window.String()
	}
	if spec.Algorithm == limit.SlidingWindowCounter { // a name has the same algorithm for sliding_window
		suffix += suffixMark + "estimated"
	}
	if always {
		suffix += suffixMark + "always"
	}
	if routePattern != "" {
		suffix += suffixMark + routePattern
	}
	return suffix
}

// appendUnderTier appends the legacy name of a customer's quota, as a rule of the given tier has it. It returns false
// for any other name.
func appendUnderTier(dst, name []byte, tier string) (_ []byte, isQuota bool) {
	rest, _ := preflight.CutCounter(name)
	shared, afterTier := CutPart(rest)
	if string(shared) != SharedTier {
		return dst, false
	}
	_, afterRule := CutPart(afterTier)
	part, after := CutPart(afterRule)
	algorithm, suffix := CutSuffix(part)
	if len(suffix) == 0 {
		return dst, false
	}
	dst = append(dst, name[:len(name)-len(rest)]...)
	dst = binary.AppendUvarint(dst, uint64(len(tier)))
	dst = append(dst, tier...)
	return appendParts(dst, afterTier[:len(afterTier)-len(afterRule)], algorithm, after), true
}

// IsQuota reports whether a name is the shared name of a customer's quota.
func IsQuota(name []byte) bool {
	var room [128]byte
	_, is := appendUnderTier(room[:0], name, "")
	return is
}
