package envoyfront

import (
	"iter"
	"unicode/utf8"

	"google.golang.org/protobuf/encoding/protowire"
)

// appendEscaped appends an encoded message, and percent-encodes the bytes that are not UTF-8 in the
// texts at the given path of fields. It leaves all other bytes alone, so that patterns match as before.
func appendEscaped(out, message []byte, path []protowire.Number) []byte {
	if len(path) == 0 {
		return appendEscapedText(out, message)
	}
	for kept, inner := range splitAt(message, path[0]) {
		out = append(out, kept...)
		if inner != nil {
			out = protowire.AppendVarint(out, uint64(escapedSize(inner, path[1:])))
			out = appendEscaped(out, inner, path[1:])
		}
	}
	return out
}

// escapedSize returns how many bytes appendEscaped appends.
func escapedSize(message []byte, path []protowire.Number) (size int) {
	if len(path) == 0 {
		return len(message) + 2*countInvalid(message)
	}
	for kept, inner := range splitAt(message, path[0]) {
		size += len(kept)
		if inner != nil {
			size += protowire.SizeBytes(escapedSize(inner, path[1:]))
		}
	}
	return size
}

// splitAt yields the tag and the content of each length-delimited field with the given number. It yields
// all other fields, and any bytes that cannot be parsed, whole and with a nil content.
func splitAt(message []byte, wanted protowire.Number) iter.Seq2[[]byte, []byte] {
	return func(yield func(kept, inner []byte) bool) {
		for len(message) > 0 {
			number, wireType, size := protowire.ConsumeField(message)
			if size < 0 {
				yield(message, nil)
				return
			}
			kept := message[:size]
			var inner []byte
			if number == wanted && wireType == protowire.BytesType {
				_, _, tagSize := protowire.ConsumeTag(message)
				kept = message[:tagSize]
				inner, _ = protowire.ConsumeBytes(message[tagSize:])
			}
			if !yield(kept, inner) {
				return
			}
			message = message[size:]
		}
	}
}

func appendEscapedText(out, text []byte) []byte {
	const hexDigits = "0123456789ABCDEF"
	for len(text) > 0 {
		c, size := utf8.DecodeRune(text)
		if c == utf8.RuneError && size == 1 {
			out = append(out, '%', hexDigits[text[0]>>4], hexDigits[text[0]&0xf])
		} else {
			out = append(out, text[:size]...)
		}
		text = text[size:]
	}
	return out
}

// countInvalid returns how many bytes of text are not UTF-8.
func countInvalid(text []byte) (invalid int) {
	for len(text) > 0 {
		c, size := utf8.DecodeRune(text)
		if c == utf8.RuneError && size == 1 {
			invalid++
		}
		text = text[size:]
	}
	return invalid
}
