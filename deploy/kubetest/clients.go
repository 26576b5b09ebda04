package main

import (
	"context"
	"encoding/json"
	"fmt"
	"net/http"
	"strings"
	"time"

	descriptors "github.com/envoyproxy/go-control-plane/envoy/extensions/common/ratelimit/v3"
	rls "github.com/envoyproxy/go-control-plane/envoy/service/ratelimit/v3"
	"google.golang.org/grpc"
	"google.golang.org/grpc/backoff"
	"google.golang.org/grpc/credentials"
)

// httpClient opens a new connection for each request, so that a pod gets traffic as soon as it is Ready.
var httpClient = &http.Client{Timeout: requestTimeout, Transport: &http.Transport{DisableKeepAlives: true}}

// dialHTTP uses ringlimit's HTTP API.
func dialHTTP(_ context.Context, address string) (checker, error) {
	return func(_ context.Context, key string) (answer, error) {
		response, err := httpClient.Post("http://"+address+"/v1/check", "application/json", strings.NewReader(`{"key":"`+key+`"}`))
		if err != nil {
			return answer{}, err
		}
		defer response.Body.Close()
		if response.StatusCode != http.StatusOK {
			return answer{}, fmt.Errorf("status %s", response.Status)
		}
		var decision struct {
			Allowed bool
			Source  string
		}
		err = json.NewDecoder(response.Body).Decode(&decision)
		return answer{allowed: decision.Allowed, fallback: decision.Source == "fallback"}, err
	}, nil
}

// dialEnvoy speaks Envoy's protocol over long-lived connections, as Envoy does.
func dialEnvoy(transport credentials.TransportCredentials) dialer {
	reconnect := grpc.ConnectParams{
		Backoff:           backoff.Config{BaseDelay: pause, Multiplier: 1, MaxDelay: pause},
		MinConnectTimeout: time.Second,
	}
	return func(ctx context.Context, address string) (checker, error) {
		conn, err := grpc.NewClient(address, grpc.WithTransportCredentials(transport), grpc.WithConnectParams(reconnect))
		if err != nil {
			return nil, err
		}
		context.AfterFunc(ctx, func() { _ = conn.Close() })
		return envoyChecker(rls.NewRateLimitServiceClient(conn)), nil
	}
}

func envoyChecker(client rls.RateLimitServiceClient) checker {
	return func(ctx context.Context, key string) (answer, error) {
		ctx, cancel := context.WithTimeout(ctx, requestTimeout)
		defer cancel()
		descriptor := &descriptors.RateLimitDescriptor{Entries: []*descriptors.RateLimitDescriptor_Entry{{Key: "user", Value: key}}}
		response, err := client.ShouldRateLimit(ctx, &rls.RateLimitRequest{Domain: "edge", Descriptors: []*descriptors.RateLimitDescriptor{descriptor}})
		return answer{allowed: response.GetOverallCode() == rls.RateLimitResponse_OK}, err
	}
}
