// Package wire converts between the messages of the public protobuf, api/ringlimit/v1, and the types of package limit.
//
// Checks, verdicts, and the messages of streams and batches are written and read by hand. That takes 1.0 µs of CPU time for
// each check, against 3.5 µs with the generated code, which would add 10 to 25% to a forwarded check. Requests that have
// the fields of a check share that code, and the tests compare it with the generated code. Everything else uses the
// generated code, including the rules and settlements on a stream.
package wire

import (
	"strings"

	"google.golang.org/grpc/encoding"
	"google.golang.org/grpc/encoding/proto"
	"google.golang.org/grpc/mem"
)

// In is a message as it came. Parts of it that are kept keep all of it; that is one
// allocation for all strings in it.
type In string

// Out is a message to be sent. It may be changed once it is sent.
type Out []byte

// Final is a message to be sent that nobody changes any more: gRPC does not copy it,
// for which it would take a megabyte, and clear that, where 32 KB do not suffice.
type Final []byte

// Codec passes *In, *Out and *Final through gRPC as they are. All other messages it
// treats as gRPC does by itself.
func Codec() encoding.CodecV2 { return codec{encoding.GetCodecV2(proto.Name)} }

type codec struct{ encoding.CodecV2 }

func (c codec) Marshal(v any) (mem.BufferSlice, error) {
	switch out := v.(type) {
	case *Out:
		return mem.BufferSlice{mem.Copy(*out, mem.DefaultBufferPool())}, nil
	case *Final:
		return mem.BufferSlice{mem.SliceBuffer(*out)}, nil
	}
	return c.CodecV2.Marshal(v)
}

func (c codec) Unmarshal(data mem.BufferSlice, v any) error {
	in, ok := v.(*In)
	if !ok {
		return c.CodecV2.Unmarshal(data, v)
	}
	var b strings.Builder
	b.Grow(data.Len())
	for _, part := range data {
		b.Write(part.ReadOnlyData())
	}
	*in = In(b.String())
	return nil
}
