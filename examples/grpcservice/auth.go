package main

import (
	"context"
	"strings"

	"google.golang.org/grpc"
	"google.golang.org/grpc/metadata"
)

// users stands for your authentication.
var users = map[string]string{"Bearer demo": "user-1", "Bearer other": "user-2"}

type userKey struct{}

// userOf returns "" for an anonymous call. A limit per user counts such a call by its IP address.
func userOf(ctx context.Context) string {
	user, _ := ctx.Value(userKey{}).(string)
	return user
}

func withUser(ctx context.Context) context.Context {
	token := strings.Join(metadata.ValueFromIncomingContext(ctx, "authorization"), ",")
	return context.WithValue(ctx, userKey{}, users[token])
}

func authUnary(ctx context.Context, request any, _ *grpc.UnaryServerInfo, handler grpc.UnaryHandler) (any, error) {
	return handler(withUser(ctx), request)
}

func authStream(server any, stream grpc.ServerStream, _ *grpc.StreamServerInfo, handler grpc.StreamHandler) error {
	return handler(server, userStream{stream, withUser(stream.Context())})
}

type userStream struct {
	grpc.ServerStream
	ctx context.Context
}

func (s userStream) Context() context.Context { return s.ctx }
