package main

import (
	"context"
	"encoding/json"
	"time"

	"github.com/ringlimit/ringlimit/internal/transport/tlsfile/testca"
)

const certificateName = "envoy-ratelimit"

// An authority issues certificates, as Envoy Gateway's certgen does.
type authority struct {
	*testca.Authority
	end time.Time // of all its certificates
}

func newAuthority() *authority {
	end := time.Now().AddDate(1, 0, 0)
	return &authority{testca.NewUntil(end), end}
}

// issue puts a certificate with a new key into the Secret of the rate limit service.
func (ca *authority) issue(ctx context.Context, ns *namespace) error {
	certificate, key := ca.SignUntil(certificateName, ca.end)
	secret, err := json.Marshal(map[string]any{
		"apiVersion": "v1",
		"kind":       "Secret",
		"metadata":   map[string]string{"name": "envoy-rate-limit"},
		"data":       map[string][]byte{"tls.crt": certificate, "tls.key": key},
	})
	if err != nil {
		return err
	}
	return ns.apply(ctx, string(secret))
}
