package main

import (
	"io"
	"log"
	"net/http"
	"net/http/httptest"
	"net/http/httputil"
	"net/url"
	"path"
	"strings"
	"sync/atomic"
)

// A requestCounter has a proxy before each server, and counts the requests with which clients ask for their turn.
type requestCounter struct {
	count   atomic.Int64
	proxies []*httptest.Server
}

// standBefore returns the addresses of the proxies.
func (c *requestCounter) standBefore(servers []string, p protocol) (addresses []string) {
	var protocols http.Protocols
	protocols.SetHTTP1(p == httpProtocol)
	protocols.SetUnencryptedHTTP2(p == grpcProtocol)
	silent := log.New(io.Discard, "", 0) // workers are killed with their requests open
	for _, server := range servers {
		forward := httputil.NewSingleHostReverseProxy(&url.URL{Scheme: "http", Host: server})
		forward.Transport = &http.Transport{Protocols: &protocols, MaxIdleConnsPerHost: 100}
		forward.FlushInterval = -1
		forward.ErrorLog = silent
		proxy := httptest.NewUnstartedServer(c.counting(forward))
		proxy.Config.Protocols = &protocols
		proxy.Config.ErrorLog = silent
		proxy.Start()
		c.proxies = append(c.proxies, proxy)
		addresses = append(addresses, proxy.Listener.Addr().String())
	}
	return addresses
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
		proxy.CloseClientConnections()
		proxy.Close()
	}
}
