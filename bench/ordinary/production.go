package main

import (
	"context"
	"crypto/rand"
	"fmt"

	"github.com/ringlimit/ringlimit/bench/internal/traffic"
)

// The quotas of the production workload. No client reaches them.
const (
	dailyQuota   = 10_000    // of a key
	monthlyQuota = 1_000_000 // of an account
)

// productionRules needs the token bucket's limit and window, and the two quotas.
const productionRules = `tiers:
  default:
    - {name: rate, algorithm: token_bucket, limit: %d, window: %.0fs}
    - {name: daily, algorithm: fixed_window, limit: %d, window: day}
    - {name: monthly, by: [account], algorithm: fixed_window, limit: %d, window: month}
`

const productionSettings = `identity:
  key: ["header:X-API-Key"]
  attributes: {account: "header:X-Account"}
  trusted_proxies: [127.0.0.1]
  address_limit: "off"
`

// accountOf returns the account of a key. Ten keys share an account.
func accountOf(key string) string { return key[:len(key)-1] }

// startProduction starts nodes with TLS between them, an API token and data directories. The callers send each
// check to /v1/authorize on a random node, as a gateway would.
func startProduction(ctx context.Context, s *side, w *workload) error {
	token := rand.Text() + rand.Text()
	if err := s.bed.WriteFile("tokens", token+" check\n"); err != nil {
		return err
	}
	s.tls = true
	s.dataDirs = true
	s.hidesFallbacks = true
	rules := fmt.Sprintf(productionRules, w.limit, w.window.Seconds(), dailyQuota, monthlyQuota)
	if err := s.serve(ctx, rules, productionSettings, "--token-file", s.bed.Path("tokens")); err != nil {
		return err
	}
	request := func(key string) []byte { return authorizeRequest(token, key) }
	s.addCallers(w, func() traffic.Checker {
		return httpChecker(s.connectToNodes(), request, traffic.Response.OutcomeByStatus)
	})
	return nil
}

func authorizeRequest(token, key string) []byte {
	const format = "GET /v1/authorize?deny_status=429 HTTP/1.1\r\nHost: 127.0.0.1\r\nRinglimit-Token: %s\r\n" +
		"X-Forwarded-For: 192.0.2.1\r\nX-Original-Method: GET\r\nX-Original-URI: /orders/7\r\n" +
		"X-API-Key: %s\r\nX-Account: %s\r\nUser-Agent: benchmark\r\nAccept: */*\r\n\r\n"
	return fmt.Appendf(nil, format, token, key, accountOf(key))
}
