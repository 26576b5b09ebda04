// Package limiter puts rate limits beside the routes of a Go service:
//
//	rl, err := limiter.Open(ctx, limiter.TrustedProxies("private")) // your load balancer
//	if err != nil {
//		return err
//	}
//	defer rl.Close()
//
//	r.Use(rl.Limit("ip", 100, time.Minute, limiter.Skip(isProbe))) // health probes must not get 429
//	r.With(auth, rl.Limit("sms", 2, time.Hour, limiter.By(userID))).Post("/sms", send)
//
// By default the program counts alone and opens no port. With the environment variable RINGLIMIT_JOIN,
// its instances form a cluster and share each limit. With RINGLIMIT_SERVERS, they use a separate cluster; see [Open].
//
// [New] applies the same limits through the Go client or package ringlimittest. The modules in
// adapters apply them in Gin, Echo, Fiber and Connect. See docs/go.md for a guide, and
// docs/reference/go.md for the details.
package limiter
