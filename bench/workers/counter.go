package main

import (
	"io"
	"log"
	"net"
	"net/http"
	"net/http/httputil"
	"net/url"
	"path"
	"strings"
	"sync"
	"sync/atomic"
)

// A requestCounter has a proxy before each server, and counts the requests with which clients ask for their turn.
type requestCounter struct {
	count   atomic.Int64
	proxies []*http.Server
	serving sync.WaitGroup
}

// standBefore returns the addresses of the proxies.
func (c *requestCounter) standBefore(servers []string, p protocol) (addresses []string, err error) {
	var protocols http.Protocols
	protocols.SetHTTP1(p == httpProtocol)
	protocols.SetUnencryptedHTTP2(p == grpcProtocol)
	silent := log.New(io.Discard, "", 0) // workers are killed with their requests open
	for _, server := range servers {
		listener, err := net.Listen("tcp", "127.0.0.1:0")
		if err != nil {
			return nil, err
		}
		forward := httputil.NewSingleHostReverseProxy(&url.URL{Scheme: "http", Host: server})
		forward.Transport = &http.Transport{Protocols: &protocols, MaxIdleConnsPerHost: 100}
		forward.FlushInterval = -1
		forward.ErrorLog = silent
		proxy := &http.Server{Handler: c.counting(forward), Protocols: &protocols, ErrorLog: silent}
		c.proxies = append(c.proxies, proxy)
		c.serving.Go(func() { _ = proxy.Serve(listener) })
		addresses = append(addresses, listener.Addr().String())
	}
	return addresses, nil
}

func (c *requestCounter) counting(next http.Handler) http.Handler {
	return http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		if strings.EqualFold(path.Base(r.URL.Path), "acquire") {
			c.count.Add(1)
		}
		next.ServeHTTP(w, r)
	})
}

func (c *requestCounter) close() {
	for _, proxy := range c.proxies {
		_ = proxy.Close()
	}
	c.serving.Wait()
}
