package fiberlimit

import (
	"net/http"
	"net/url"
	"strings"

	"github.com/gofiber/fiber/v3"

	"github.com/ringlimit/ringlimit/limit"
)

// requestOf describes a Fiber request as net/http does, without the body. It copies all strings, because
// Fiber reuses their memory for the next request.
func requestOf(c fiber.Ctx, escapedPath string) *http.Request {
	from := c.Request()
	r := http.Request{
		Method:     strings.Clone(c.Method()),
		URL:        &url.URL{Path: escapedPath, RawPath: escapedPath, RawQuery: string(from.URI().QueryString())},
		Header:     http.Header{},
		Body:       http.NoBody,
		Host:       string(from.Host()),
		RemoteAddr: c.RequestCtx().RemoteAddr().String(),
		RequestURI: string(from.Header.RequestURI()),
		TLS:        c.RequestCtx().TLSConnectionState(),
	}
	if path, err := url.PathUnescape(escapedPath); err == nil {
		r.URL.Path = path
	}
	for name, value := range from.Header.All() {
		r.Header.Add(string(name), string(value))
	}
	delete(r.Header, "Host")
	return r.WithContext(c.Context())
}

// withOwnStrings copies the strings that complete sets. It may have taken them from Fiber, and the limiter
// keeps them beyond the request.
func withOwnStrings(complete func(*http.Request, *limit.Request) error) func(*http.Request, *limit.Request) error {
	return func(r *http.Request, q *limit.Request) error {
		if err := complete(r, q); err != nil {
			return err
		}
		q.Key = strings.Clone(q.Key)
		q.Tier = strings.Clone(q.Tier)
		q.Route = strings.Clone(q.Route)
		if q.Limit != nil {
			own := *q.Limit
			own.Name = strings.Clone(own.Name)
			q.Limit = &own
		}
		if len(q.Attributes) > 0 {
			own := make(map[string]string, len(q.Attributes))
			for name, value := range q.Attributes {
				own[strings.Clone(name)] = strings.Clone(value)
			}
			q.Attributes = own
		}
		return nil
	}
}
