package conformance

import (
	"context"
	"errors"
	"io"
	"log/slog"
	"net"
	"net/http"
	"net/http/httptest"
	"testing"

	"connectrpc.com/connect"
	"github.com/gin-gonic/gin"
	"github.com/gofiber/fiber/v3"
	fiberrecover "github.com/gofiber/fiber/v3/middleware/recover"
	"github.com/labstack/echo/v4"
	"google.golang.org/protobuf/types/known/wrapperspb"

	"github.com/ringlimit/ringlimit/adapters/connectlimit"
	"github.com/ringlimit/ringlimit/adapters/echolimit"
	"github.com/ringlimit/ringlimit/adapters/fiberlimit"
	"github.com/ringlimit/ringlimit/adapters/ginlimit"
	"github.com/ringlimit/ringlimit/front/httpfront"
	"github.com/ringlimit/ringlimit/limiter"
)

// route is the path of the only handler. It is also a valid name for a procedure.
const route = "/test.Service/Login"

// A call is what a handler can do in every framework.
type call struct {
	body      string
	header    func(name string) string
	addHeader func(name, value string)
	spent     func(n int64)
}

// A handler returns the status of its response. If it returns an error instead, it writes nothing, and the
// application's error handler answers with the status in the error. After a panic, the application answers 500.
type handler func(call) (status int, err error)

// A statusError is an application's own error, which no framework knows.
type statusError int

func (e statusError) Error() string { return http.StatusText(int(e)) }

func statusOf(err error) int {
	if status, ok := errors.AsType[statusError](err); ok {
		return int(status)
	}
	return http.StatusInternalServerError
}

type framework struct {
	name string
	// serve starts an application with these limits, the first one outermost, and returns its URL.
	serve func(t *testing.T, h handler, limits ...httpfront.Config) string
	// by counts by a request header, which it reads with the framework's own types. skip skips requests that have it.
	by, skip func(header string) limiter.Option

	seesErrorHandler bool // RefundIf gets the status of the error handler
	rpc              bool
	// gRPC cannot remove the metadata that a unary handler has set, so the limit's values follow the handler's.
	keepsHandlersHeaders bool
}

func frameworks() []framework {
	return []framework{{
		name: "net/http", serve: serveHTTP,
		by: func(h string) limiter.Option {
			return limiter.By(func(r *http.Request) string { return r.Header.Get(h) })
		},
		skip: func(h string) limiter.Option {
			return limiter.Skip(func(r *http.Request) bool { return r.Header.Get(h) != "" })
		},
	}, {
		name: "gin", serve: serveGin, seesErrorHandler: true,
		by: func(h string) limiter.Option {
			return ginlimit.By(func(c *gin.Context) string { return c.GetHeader(h) })
		},
		skip: func(h string) limiter.Option {
			return ginlimit.Skip(func(c *gin.Context) bool { return c.GetHeader(h) != "" })
		},
	}, {
		name: "echo", serve: serveEcho, seesErrorHandler: true,
		by: func(h string) limiter.Option {
			return echolimit.By(func(c echo.Context) string { return c.Request().Header.Get(h) })
		},
		skip: func(h string) limiter.Option {
			return echolimit.Skip(func(c echo.Context) bool { return c.Request().Header.Get(h) != "" })
		},
	}, echo5Framework(), {
		name: "fiber", serve: serveFiber, seesErrorHandler: true,
		by: func(h string) limiter.Option {
			return fiberlimit.By(func(c fiber.Ctx) string { return c.Get(h) })
		},
		skip: func(h string) limiter.Option {
			return fiberlimit.Skip(func(c fiber.Ctx) bool { return c.Get(h) != "" })
		},
	}, {
		name: "connect", serve: serveConnect, rpc: true,
		by: func(h string) limiter.Option {
			return connectlimit.By(func(_ context.Context, c connectlimit.Call) string { return c.Header.Get(h) })
		},
		skip: func(h string) limiter.Option {
			return connectlimit.Skip(func(_ context.Context, c connectlimit.Call) bool { return c.Header.Get(h) != "" })
		},
	}, grpcFramework("grpc unary", false), grpcFramework("grpc stream", true)}
}

func inEachFramework(t *testing.T, test func(*testing.T, framework)) {
	for _, f := range frameworks() {
		t.Run(f.name, func(t *testing.T) { test(t, f) })
	}
}

func TestMain(m *testing.M) {
	gin.SetMode(gin.ReleaseMode)
	slog.SetLogLoggerLevel(slog.LevelWarn)
	m.Run()
}

func listen(t *testing.T, h http.Handler) string {
	server := httptest.NewServer(h)
	t.Cleanup(server.Close)
	return server.URL
}

func listenFiber(t *testing.T, app *fiber.App) string {
	listener, err := net.Listen("tcp", "127.0.0.1:0")
	if err != nil {
		t.Fatal(err)
	}
	stopped := make(chan error)
	go func() { stopped <- app.Listener(listener, fiber.ListenConfig{DisableStartupMessage: true}) }()
	t.Cleanup(func() {
		http.DefaultClient.CloseIdleConnections()
		listener.Close()
		<-stopped
	})
	return "http://" + listener.Addr().String()
}

func callOf(w http.ResponseWriter, r *http.Request, spent func(int64)) call {
	body, _ := io.ReadAll(r.Body)
	return call{body: string(body), header: r.Header.Get, addHeader: w.Header().Add, spent: spent}
}

func serveHTTP(t *testing.T, h handler, limits ...httpfront.Config) string {
	type errorKey struct{}
	var next http.Handler = http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		c := callOf(w, r, func(n int64) { httpfront.Spent(r, n) })
		status, err := h(c)
		if err != nil {
			*r.Context().Value(errorKey{}).(*error) = err
			return
		}
		w.WriteHeader(status)
		io.WriteString(w, c.body)
	})
	for i := len(limits) - 1; i >= 0; i-- {
		next = httpfront.Middleware(limits[i])(next)
	}
	mux := http.NewServeMux()
	mux.HandleFunc(route, func(w http.ResponseWriter, r *http.Request) {
		var err error
		defer func() {
			if recover() != nil || err != nil {
				w.WriteHeader(statusOf(err))
			}
		}()
		next.ServeHTTP(w, r.WithContext(context.WithValue(r.Context(), errorKey{}, &err)))
	})
	return listen(t, mux)
}

func serveGin(t *testing.T, h handler, limits ...httpfront.Config) string {
	r := gin.New()
	r.Use(gin.RecoveryWithWriter(nil), func(c *gin.Context) {
		c.Next()
		if err := c.Errors.Last(); err != nil {
			c.String(statusOf(err), "%v", err)
		}
	})
	for _, cfg := range limits {
		r.Use(ginlimit.Middleware(cfg))
	}
	r.Any(route, func(c *gin.Context) {
		in := callOf(c.Writer, c.Request, func(n int64) { ginlimit.Spent(c, n) })
		status, err := h(in)
		if err != nil {
			c.Error(err)
			return
		}
		c.String(status, "%s", in.body)
	})
	return listen(t, r)
}

func serveEcho(t *testing.T, h handler, limits ...httpfront.Config) string {
	e := echo.New()
	e.HTTPErrorHandler = func(err error, c echo.Context) { c.String(statusOf(err), err.Error()) }
	e.Use(func(next echo.HandlerFunc) echo.HandlerFunc {
		return func(c echo.Context) (err error) {
			defer func() {
				if recover() != nil {
					err = errors.New("panic")
				}
			}()
			return next(c)
		}
	})
	for _, cfg := range limits {
		e.Use(echolimit.Middleware(cfg))
	}
	e.Any(route, func(c echo.Context) error {
		in := callOf(c.Response(), c.Request(), func(n int64) { echolimit.Spent(c, n) })
		status, err := h(in)
		if err != nil {
			return err
		}
		return c.String(status, in.body)
	})
	return listen(t, e)
}

func serveFiber(t *testing.T, h handler, limits ...httpfront.Config) string {
	app := fiber.New(fiber.Config{ErrorHandler: func(c fiber.Ctx, err error) error {
		return c.Status(statusOf(err)).SendString(err.Error())
	}})
	app.Use(fiberrecover.New())
	for _, cfg := range limits {
		app.Use(fiberlimit.Middleware(cfg))
	}
	app.All(route, func(c fiber.Ctx) error {
		status, err := h(call{
			body:      string(c.Body()),
			header:    func(name string) string { return c.Get(name) },
			addHeader: c.Response().Header.Add,
			spent:     func(n int64) { fiberlimit.Spent(c, n) },
		})
		if err != nil {
			return err
		}
		return c.Status(status).Send(c.Body())
	})
	return listenFiber(t, app)
}

type text = wrapperspb.StringValue

func connectError(status int) error {
	code := connect.CodeInternal
	if status == http.StatusUnauthorized {
		code = connect.CodeUnauthenticated
	}
	return connect.NewError(code, errors.New(http.StatusText(status)))
}

func serveConnect(t *testing.T, h handler, limits ...httpfront.Config) string {
	interceptors := []connect.Interceptor{connect.UnaryInterceptorFunc(func(next connect.UnaryFunc) connect.UnaryFunc {
		return func(ctx context.Context, request connect.AnyRequest) (connect.AnyResponse, error) {
			response, err := next(ctx, request)
			if status, ok := errors.AsType[statusError](err); ok {
				return nil, connectError(int(status))
			}
			return response, err
		}
	})}
	for _, cfg := range limits {
		interceptors = append(interceptors, connectlimit.Interceptor(cfg))
	}
	recovery := connect.WithRecover(func(context.Context, connect.Spec, http.Header, any) error {
		return connectError(http.StatusInternalServerError)
	})
	unary := func(ctx context.Context, request *connect.Request[text]) (*connect.Response[text], error) {
		info, _ := connect.CallInfoForHandlerContext(ctx)
		status, err := h(call{
			body:      `"` + request.Msg.GetValue() + `"`,
			header:    request.Header().Get,
			addHeader: info.ResponseHeader().Add,
			spent:     func(n int64) { connectlimit.Spent(ctx, n) },
		})
		if err != nil {
			return nil, err
		}
		if status != http.StatusOK {
			return nil, connectError(status)
		}
		return connect.NewResponse(request.Msg), nil
	}
	mux := http.NewServeMux()
	mux.Handle(route, connect.NewUnaryHandler(route, unary, recovery, connect.WithInterceptors(interceptors...)))
	return listen(t, mux)
}
