package envoyfront

import (
	"bytes"

	rls "github.com/envoyproxy/go-control-plane/envoy/service/ratelimit/v3"
	"github.com/go-json-experiment/json/jsontext"
	"google.golang.org/protobuf/reflect/protoreflect"

	"github.com/ringlimit/ringlimit/internal/transport/grpcguard"
	"github.com/ringlimit/ringlimit/limit"
)

// Limits on a call. They are checked before it is decoded, because an empty descriptor or entry takes
// two bytes on the wire and over a hundred in memory.
const (
	maxDescriptors = limit.MaxLimits
	maxEntries     = 32 << 10 // in all descriptors together
)

func maxCount(field protoreflect.FieldDescriptor) int {
	if field.Name() == "descriptors" {
		return maxDescriptors
	}
	return maxEntries
}

// checkCounts returns an error if an encoded RateLimitRequest has too many descriptors or entries.
func checkCounts(message []byte) error {
	const smallestEntry = 2 // bytes
	if len(message) <= smallestEntry*maxDescriptors {
		return nil
	}
	request := (*rls.RateLimitRequest)(nil).ProtoReflect().Descriptor()
	return grpcguard.Counts(maxCount).Check(message, request)
}

// checkJSONCounts is checkCounts for JSON. It leaves syntax errors for the decoder to report.
func checkJSONCounts(body []byte) error {
	// How many brackets are open just after the { of a descriptor, and of an entry.
	const descriptorDepth, entryDepth = 3, 5
	decoder := jsontext.NewDecoder(bytes.NewBuffer(body), jsontext.AllowDuplicateNames(true), jsontext.AllowInvalidUTF8(true))
	descriptors, entries := 0, 0
	for {
		token, err := decoder.ReadToken()
		if err != nil {
			return nil //nolint:nilerr // protojson stops at the same place, and says what is wrong
		}
		if token.Kind() != jsontext.KindBeginObject {
			continue
		}
		switch decoder.StackDepth() {
		case descriptorDepth:
			descriptors++
		case entryDepth:
			entries++
		}
		if descriptors > maxDescriptors {
			return &grpcguard.TooManyError{Field: "descriptors", Limit: maxDescriptors}
		}
		if entries > maxEntries {
			return &grpcguard.TooManyError{Field: "entries", Limit: maxEntries}
		}
	}
}
