// Package limiter adds rate limits to a Go program:
//
//	rl, err := limiter.Open(ctx)
//	if err != nil {
//		return err
//	}
//	defer rl.Close()
//
//	api := rl.Policy("api", 100, time.Minute, limiter.By(userID))
//
// A [Policy] is declared once, and all its uses share one counter for each client:
//
//	mux.Handle("/", api.Handler(routes))                    // HTTP
//	grpc.NewServer(grpc.ChainUnaryInterceptor(api.Unary())) // gRPC
//	verdict, err := api.Allow(ctx, user)                    // anywhere
//	err = api.Wait(ctx, user)                               // in a worker
//
// A worker that calls another API waits for all of that API's limits at once, in a [Group]:
//
//	hold, err := rl.Group(slots, tokens, requests).Acquire(ctx, "model", cost)
//
// [Limiter.Limit] is the short form for a limit that is only a middleware:
//
//	r.Use(rl.Limit("ip", 100, time.Minute, limiter.Skip(isProbe))) // health probes must not get 429
//
// By default the program counts alone and opens no port. With the environment variable RINGLIMIT_JOIN,
// its instances form a cluster and share each limit. With RINGLIMIT_SERVERS, they use a separate cluster; see [Open]
// and [Namespace].
//
// [New] applies the same limits through the Go client or package ringlimittest. The modules in
// adapters apply them in Gin, Echo, Fiber and Connect. See docs/go.md for a guide, and
// docs/reference/go.md for the details.
package limiter
