package main

import (
	"net"
	"net/http"
	"strings"
	"testing"

	"github.com/ringlimit/ringlimit/internal/server/servertest"
)

// No HTTP port on loopback answers a web page whose name was made to resolve to 127.0.0.1.
func TestLoopbackPortsRefuseReboundPages(t *testing.T) {
	root := t.TempDir()
	servertest.Mount(t, root, "5")
	debug, prometheus := servertest.FreeAddress(t), servertest.FreeAddress(t)
	_, debugPort, _ := net.SplitHostPort(debug)
	envoy := replica(t, "RUNTIME_ROOT="+root, "DEBUG_PORT="+debugPort, "USE_PROMETHEUS=true", "PROMETHEUS_ADDR="+prometheus)
	node := serveAlone(t)
	for _, c := range []struct{ method, address, path string }{
		{"GET", node.HTTP, "/v1/limits"},
		{"GET", node.Admin, "/v1/limits"},
		{"GET", debug, "/rlconfig"},
		{"GET", prometheus, "/metrics"},
		{"POST", envoy.HTTP, "/json"},
	} {
		_, port, _ := net.SplitHostPort(c.address)
		for host, want := range map[string]int{"localhost": http.StatusOK, "page.example": http.StatusForbidden} {
			body := strings.NewReader(`{"domain":"web","descriptors":[{}]}`)
			r, _ := http.NewRequest(c.method, "http://"+c.address+c.path, body)
			r.Close = true
			r.Host = net.JoinHostPort(host, port)
			r.Header.Set("Origin", "http://"+r.Host)
			response, err := http.DefaultClient.Do(r)
			if err != nil {
				t.Fatal(err)
			}
			response.Body.Close()
			if response.StatusCode != want {
				t.Errorf("%s with Host %s: %s, want %d", c.path, r.Host, response.Status, want)
			}
		}
	}

	// Envoy's /json accepts the Content-Type of a form, which any page can send without rebinding.
	r, _ := http.NewRequest(http.MethodPost, "http://"+envoy.HTTP+"/json", strings.NewReader(`{"domain":"web","descriptors":[{}]}`))
	r.Close = true
	r.Header.Set("Origin", "http://page.example")
	response, err := http.DefaultClient.Do(r)
	if err != nil {
		t.Fatal(err)
	}
	response.Body.Close()
	if response.StatusCode != http.StatusForbidden {
		t.Errorf("/json from another site: %s", response.Status)
	}
}
