package xds

import (
	"fmt"

	config "github.com/envoyproxy/go-control-plane/ratelimit/config/ratelimit/v3"
	"google.golang.org/protobuf/encoding/protowire"
	"google.golang.org/protobuf/reflect/protoreflect"
)

// The limits of one response. They are checked on its encoded form.
const (
	maxResources     = 100_000  // several may be merged into one domain
	maxResourceBytes = 12 << 20 // as much as a domain may have as JSON, which is longer
	maxItems         = 500_000  // descriptors, names under replaces, and values of metadata
	maxLevels        = 140      // of nested items
	maxLabelBytes    = 4 << 10  // of the version, and of the nonce
)

var configType = new(config.RateLimitConfig).ProtoReflect().Descriptor()

// census counts the items of a response without allocating memory.
type census struct{ items int }

// addResource checks an encoded RateLimitConfig.
func (c *census) addResource(encoded []byte) error {
	if len(encoded) > maxResourceBytes {
		return fmt.Errorf("has %d bytes; a domain may have at most %d", len(encoded), maxResourceBytes)
	}
	return c.add(encoded, configType, 0)
}

// add counts the messages in the lists and maps of a message, at any depth. Every cycle among the types of these
// messages goes through a list or a map, so counting those levels bounds the recursion.
func (c *census) add(message []byte, of protoreflect.MessageDescriptor, level int) error {
	switch {
	case level > maxLevels:
		return fmt.Errorf("is nested more than %d levels deep", maxLevels)
	case c.items > maxItems:
		return fmt.Errorf("the response has more than %d descriptors, replaced names and values of metadata", maxItems)
	}
	return eachField(message, func(number protowire.Number, value []byte) error {
		field := of.Fields().ByNumber(number)
		switch {
		case field == nil || field.Message() == nil:
			return nil
		case field.Cardinality() == protoreflect.Repeated:
			c.items++
			return c.add(value, field.Message(), level+1)
		}
		return c.add(value, field.Message(), level)
	})
}

// eachField calls visit for each field of an encoded message that is a text or a message, until it fails.
func eachField(message []byte, visit func(number protowire.Number, value []byte) error) error {
	for len(message) > 0 {
		number, kind, size := protowire.ConsumeField(message)
		if size < 0 {
			return fmt.Errorf("is not a protobuf message: %w", protowire.ParseError(size))
		}
		if kind == protowire.BytesType {
			_, _, tagSize := protowire.ConsumeTag(message)
			value, _ := protowire.ConsumeBytes(message[tagSize:])
			if err := visit(number, value); err != nil {
				return err
			}
		}
		message = message[size:]
	}
	return nil
}
