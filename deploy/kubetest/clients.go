package main

import (
	"context"
	"crypto/tls"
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
	"google.golang.org/grpc/credentials/insecure"
)

// connectHTTP opens a new connection for each request, so that a pod gets traffic as soon as it is Ready.
func connectHTTP(ctx context.Context, ns *namespace) (dialer, error) {
	address, err := ns.serviceAddress(ctx, "ringlimit", "7700")
	if err != nil {
		return nil, err
	}
	client := &http.Client{Timeout: requestTimeout, Transport: &http.Transport{DisableKeepAlives: true}}
	check := func(_ context.Context, key string) (answer, error) {
		response, err := client.Post("http://"+address+"/v1/check", "application/json", strings.NewReader(`{"key":"`+key+`"}`))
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
	}
	return func() (checker, error) { return check, nil }, nil
}

// connectEnvoy speaks Envoy's protocol over long-lived connections, as Envoy does. A nil config means no TLS.
func connectEnvoy(service string, config *tls.Config) func(context.Context, *namespace) (dialer, error) {
	transport := insecure.NewCredentials()
	if config != nil {
		transport = credentials.NewTLS(config)
	}
	reconnect := grpc.ConnectParams{
		Backoff:           backoff.Config{BaseDelay: pause, Multiplier: 1, MaxDelay: pause},
		MinConnectTimeout: time.Second,
	}
	return func(ctx context.Context, ns *namespace) (dialer, error) {
		address, err := ns.serviceAddress(ctx, service, "8081")
		if err != nil {
			return nil, err
		}
		return func() (checker, error) {
			conn, err := grpc.NewClient(address, grpc.WithTransportCredentials(transport), grpc.WithConnectParams(reconnect))
			if err != nil {
				return nil, err
			}
			context.AfterFunc(ctx, func() { _ = conn.Close() })
			return envoyChecker(rls.NewRateLimitServiceClient(conn)), nil
		}, nil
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
