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
// By default the program counts alone and opens no port. If RINGLIMIT_JOIN and a few other
// environment variables are set, its replicas form a cluster and share each limit; see [Open].
//
// [New] applies the same limits through the Go client or package ringlimittest. The modules in
// adapters apply them in Gin, Echo, Fiber and Connect. See docs/go.md.
package limiter
