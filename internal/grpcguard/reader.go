package grpcguard

import (
	"context"
	"encoding/binary"
	"io"

	"google.golang.org/grpc/codes"
	"google.golang.org/grpc/encoding"
	"google.golang.org/grpc/mem"
	"google.golang.org/grpc/status"
)

// rawStream is the HTTP/2 stream of a call, as gRPC's transport provides it. gRPC has one size limit
// for a whole server and no limit on concurrent decompression, so the guard needs the bytes. If a later
// version of gRPC drops these methods, gRPC reads all messages, and the tests of this package fail.
type rawStream interface {
	RecvCompress() string
	ReadMessageHeader(header []byte) error
	Read(n int) (mem.BufferSlice, error)
}

// maxDecompressing is how many messages are decompressed at a time. The others wait in their compressed
// form.
const maxDecompressing = 4

// reader reads the length-prefixed messages of gRPC.
type reader struct {
	codec         encoding.CodecV2
	maxBytes      int
	decompressing chan struct{} // a semaphore
}

func newReader(codec encoding.CodecV2, maxBytes int) *reader {
	return &reader{codec: codec, maxBytes: maxBytes, decompressing: make(chan struct{}, maxDecompressing)}
}

// headerBytes is the size of a message's header: a flag for compression, and the length.
const headerBytes = 5

var errNotOneMessage = status.Error(codes.Internal, "this method takes exactly one request message")

// readOnly reads the message of a call that must have exactly one.
func (r *reader) readOnly(ctx context.Context, stream rawStream, m any) error {
	data, compressed, err := r.receive(stream)
	if err == io.EOF {
		return errNotOneMessage
	}
	if err != nil {
		return err
	}
	defer data.Free()
	switch err := stream.ReadMessageHeader(make([]byte, headerBytes)); err {
	case io.EOF:
		return r.decode(ctx, stream, data, compressed, m)
	case nil:
		return errNotOneMessage
	default:
		return receiveError(err)
	}
}

// readNext reads the next message of a stream. It returns io.EOF after the last message.
func (r *reader) readNext(ctx context.Context, stream rawStream, m any) error {
	data, compressed, err := r.receive(stream)
	if err != nil {
		return err
	}
	defer data.Free()
	return r.decode(ctx, stream, data, compressed, m)
}

func (r *reader) receive(stream rawStream) (data mem.BufferSlice, compressed bool, err error) {
	header := make([]byte, headerBytes)
	err = stream.ReadMessageHeader(header)
	if err == io.EOF {
		return nil, false, io.EOF
	}
	if err != nil {
		return nil, false, receiveError(err)
	}
	length := binary.BigEndian.Uint32(header[1:])
	if int64(length) > int64(r.maxBytes) {
		return nil, false, r.tooLarge()
	}
	data, err = stream.Read(int(length))
	if err != nil {
		return nil, false, receiveError(err)
	}
	return data, header[0] != 0, nil
}

func (r *reader) decode(ctx context.Context, stream rawStream, data mem.BufferSlice, compressed bool, m any) error {
	if !compressed {
		return r.unmarshal(data, m)
	}
	select {
	case r.decompressing <- struct{}{}:
		defer func() { <-r.decompressing }()
	case <-ctx.Done():
		return status.FromContextError(ctx.Err()).Err()
	}
	plain, err := r.decompress(stream.RecvCompress(), data)
	defer plain.Free()
	if err != nil {
		return err
	}
	return r.unmarshal(plain, m)
}

// decompress returns buffers that the caller must free, also after an error.
func (r *reader) decompress(name string, data mem.BufferSlice) (mem.BufferSlice, error) {
	compressor := encoding.GetCompressor(name)
	if compressor == nil {
		return nil, status.Error(codes.Internal, "the message is compressed, but grpc-encoding names no compression")
	}
	source := data.Reader()
	defer source.Close()
	decompressed, err := compressor.Decompress(source)
	if err != nil {
		return nil, status.Errorf(codes.Internal, "cannot decompress the message: %v", err)
	}
	if closer, ok := decompressed.(io.Closer); ok {
		defer closer.Close()
	}
	plain, err := mem.ReadAll(io.LimitReader(decompressed, int64(r.maxBytes)+1), mem.DefaultBufferPool())
	if err != nil {
		return plain, status.Errorf(codes.Internal, "cannot decompress the message: %v", err)
	}
	if plain.Len() > r.maxBytes {
		return plain, r.tooLarge()
	}
	return plain, nil
}

func (r *reader) unmarshal(data mem.BufferSlice, m any) error {
	if err := r.codec.Unmarshal(data, m); err != nil {
		return status.Errorf(codes.Internal, "cannot decode the message: %v", err)
	}
	return nil
}

func (r *reader) tooLarge() error {
	return status.Errorf(codes.ResourceExhausted, "the message is too large; at most %d bytes are allowed, before and after decompression", r.maxBytes)
}

// receiveError returns the status for a stream that broke, or that ended in the middle of a message.
func receiveError(err error) error {
	if err == io.EOF || err == io.ErrUnexpectedEOF {
		return status.Error(codes.Internal, "the stream ended in the middle of a message")
	}
	if _, isStatus := status.FromError(err); isStatus {
		return err
	}
	return status.Error(codes.Unavailable, err.Error())
}
