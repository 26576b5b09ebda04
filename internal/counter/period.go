package countername

import (
	"bytes"
	"encoding/binary"
	"slices"
	"strings"

	"github.com/ringlimit/ringlimit/internal/base/preflight"
	"github.com/ringlimit/ringlimit/limit"
)

// The algorithm in the name of a limit in code is followed by the limit's period, so that two limits with one name count
// apart. A legacy name lacks the period.

// CallerTier takes the place of the tier in the names of limits in code. No tier can have this name.
const CallerTier = "\x00caller"

// DryRun ends the algorithm in the name of a dry run's counter. Such a counter has no legacy name without its period.
const DryRun = suffixMark + "dry_run"

const suffixMark = "@"

// Period returns what follows the algorithm in the name of a limit in code.
func Period(limitName string, spec *limit.Spec) string {
	switch {
	case spec.Algorithm == limit.Concurrency:
		return ""
	case spec.Algorithm == limit.SlidingWindowLog && isStoresHistory(limitName):
		return suffixMark + "any"
	case spec.Calendar != limit.NoCalendar:
		return suffixMark + spec.Calendar.String()
	case spec.Starts == limit.StartsFirstRequest: // each request may name another length
		return suffixMark + spec.Starts.String()
	}
	return suffixMark + spec.Window.String()
}

// isStoresHistory recognizes the logs of the stores for Django REST framework and NestJS. Those libraries have one
// history for all rates, and delete it without naming a rate. A namespace may come before the name.
func isStoresHistory(limitName string) bool {
	name := limitName[strings.IndexByte(limitName, ':')+1:]
	return name == "nestjs-throttler" || name == "throttle" || strings.HasPrefix(name, "throttle-")
}

// CutSuffix splits the algorithm in a name from its period and [DryRun].
func CutSuffix[T string | []byte](part T) (algorithm, suffix T) {
	for i := range len(part) {
		if part[i] == suffixMark[0] {
			return part[:i], part[i:]
		}
	}
	return part, part[len(part):]
}

// IsDryRun reports whether a name is that of a dry run.
func IsDryRun(name []byte) bool {
	rest, _ := preflight.CutCounter(name)
	tier, rest := CutPart(rest)
	if len(tier) == 0 {
		_, rest = CutPart(rest) // the client that has the rule
	}
	_, rest = CutPart(rest) // the rule
	part, _ := CutPart(rest)
	return bytes.HasSuffix(part, []byte(DryRun))
}

// ClientPart returns the part of a name that a client's counters of one limit in code have in common, whatever their
// periods are, and whether or not they are dry runs. It returns any other name as it is.
func ClientPart(name []byte) []byte {
	_, part, after := cutCallersAlgorithm(name)
	if part == nil {
		return name
	}
	return after
}

// cutCallersAlgorithm splits the name of a limit in code around its algorithm. The part is nil for any other name.
func cutCallersAlgorithm(name []byte) (before, part, after []byte) {
	rest, _ := preflight.CutCounter(name)
	tier, rest := CutPart(rest)
	if string(tier) != CallerTier {
		return nil, nil, nil
	}
	_, rest = CutPart(rest) // the limit's name
	part, after = CutPart(rest)
	return name[:len(name)-len(rest)], part, after
}

func lacksPeriod(name []byte) bool {
	_, part, _ := cutCallersAlgorithm(name)
	algorithm, suffix := CutSuffix(part)
	return len(algorithm) > 0 && len(suffix) == 0 && string(algorithm) != limit.Concurrency.String()
}

// WithPeriod adds the period of a counter's rule to a name that lacks it. It returns any other name as it is.
func WithPeriod(name []byte, spec *limit.Spec) []byte {
	if !lacksPeriod(name) {
		return name
	}
	before, algorithm, after := cutCallersAlgorithm(name)
	rest, _ := preflight.CutCounter(name)
	_, rest = CutPart(rest) // the tier
	limitName, _ := CutPart(rest)
	period := Period(string(limitName), spec)
	return appendParts(nil, before, slices.Concat(algorithm, []byte(period)), after)
}

// WithoutPeriod reverses [WithPeriod].
func WithoutPeriod(name []byte) []byte {
	legacy, hadPeriod := appendWithoutPeriod(nil, name)
	if !hadPeriod {
		return name
	}
	return legacy
}

// appendWithoutPeriod appends the result of [WithoutPeriod], unless that is the name itself.
func appendWithoutPeriod(dst, name []byte) (_ []byte, hadPeriod bool) {
	before, part, after := cutCallersAlgorithm(name)
	algorithm, suffix := CutSuffix(part)
	if len(suffix) == 0 || bytes.HasSuffix(suffix, []byte(DryRun)) {
		return dst, false
	}
	return appendParts(dst, before, algorithm, after), true
}

func appendParts(dst, before, part, after []byte) []byte {
	dst = append(dst, before...)
	dst = binary.AppendUvarint(dst, uint64(len(part)))
	dst = append(dst, part...)
	return append(dst, after...)
}

// IsOutdated reports whether a converted cluster counts under another name, because this name has a readable key
// without a mark, or lacks its period.
func IsOutdated(name []byte) bool { return lacksPeriod(name) || IsLegacy(name) || IsLegacyAlias(name) }

// AppendLegacy appends the legacy name for a name that package rules has made for a rule of the given tier. It returns
// false if the names are equal.
func AppendLegacy(dst, name []byte, tier string) (_ []byte, differs bool) {
	dst, differs = appendUnderTier(dst, name, tier)
	if differs {
		return dst, true
	}
	return appendWithoutPeriod(dst, name)
}
