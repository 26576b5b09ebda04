package wire

import (
	"google.golang.org/protobuf/proto"
	"google.golang.org/protobuf/reflect/protoreflect"
)

// appendMessage appends the fields of m. Only invalid UTF-8 makes that fail. The result then ends with the invalid text, so
// that the receiver refuses it and names the field.
func appendMessage(b []byte, m proto.Message) []byte {
	b, _ = proto.MarshalOptions{}.MarshalAppend(b, m)
	return b
}

// appendNested appends m as a field.
func appendNested(b []byte, tag uint64, m proto.Message) []byte {
	b, at := begin(b, tag)
	return end(appendMessage(b, m), at)
}

// readResponse reads a node's response into m.
func readResponse(s string, m proto.Message) error {
	if err := proto.Unmarshal([]byte(s), m); err != nil {
		return Malformed("response")
	}
	return nil
}

// readRequest reads a request into m one field at a time, so that its *limit.InputError can name the field. If entry is not
// nil, it gets the entries of the list in field 1 instead of m, and can refuse a long list before that takes memory.
func readRequest(s string, m proto.Message, entry func(body string) error) error {
	data := []byte(s)
	f := reader{rest: s, name: "request"}
	for f.next() {
		size := len(data) - len(f.rest)
		if entry != nil && f.tag == one|kindBytes {
			f.err = entry(f.bytes)
		} else {
			f.err = mergeField(data[:size], m, f.tag)
		}
		data = data[size:]
	}
	return f.err
}

// mergeField merges data, which is the encoding of one field with that tag, into m.
func mergeField(data []byte, m proto.Message, tag uint64) error {
	err := proto.UnmarshalOptions{Merge: true, DiscardUnknown: true}.Unmarshal(data, m)
	if err == nil {
		return nil
	}
	declared := m.ProtoReflect().Descriptor().Fields().ByNumber(protoreflect.FieldNumber(tag >> 3))
	switch {
	case declared == nil:
		return Malformed("request")
	case declared.Kind() == protoreflect.StringKind:
		return errNotUTF8(string(declared.Name()))
	}
	return Malformed(string(declared.Name()))
}
