package client_test

import (
	"context"
	"errors"
	"net"
	"strings"
	"testing"
	"time"

	"google.golang.org/grpc"
	"google.golang.org/grpc/credentials/insecure"

	"github.com/ringlimit/ringlimit/client"
	"github.com/ringlimit/ringlimit/internal/testkit/bubble"
	"github.com/ringlimit/ringlimit/limit"
)

func TestAddresses(t *testing.T) {
	for address, want := range map[string]string{
		"":                        "is empty",
		" ":                       "is empty",
		"10.0.0.1":                "has no port",
		"node":                    "has no port",
		"node:":                   "has no port",
		"::1":                     "has no port",
		"node:77010":              "an invalid port",
		"http://127.0.0.1:7700":   "is a URL",
		"grpc://127.0.0.1:7701":   "is a URL",
		"a.test:7701,b.test:7701": "not a single host:port address",
	} {
		_, err := client.New(client.Config{Addresses: []string{"127.0.0.1:7701", address}})
		if err == nil || !strings.Contains(err.Error(), "Addresses[1]: ") || !strings.Contains(err.Error(), want) || !strings.Contains(err.Error(), "such as 127.0.0.1:7701") {
			t.Errorf("%q: %v, want %q", address, err, want)
		}
	}
	refuse := func(context.Context, string) (net.Conn, error) { return nil, errRefused }
	for _, address := range []string{"127.0.0.1:7701", " 127.0.0.1:7701\n", "[::1]:7701", ":7701", "dns:///node.test:7701", "unix:/run/node", "passthrough:///a"} {
		c, err := client.New(client.Config{Addresses: []string{address}, Dial: refuse})
		if err != nil {
			t.Errorf("%q: %v", address, err)
			continue
		}
		c.Close()
	}
	// With credentials the port may be the one of TLS.
	c, err := client.New(client.Config{Addresses: []string{"127.0.0.1"}, DialOptions: []grpc.DialOption{
		grpc.WithContextDialer(refuse), grpc.WithTransportCredentials(insecure.NewCredentials()),
	}})
	if err != nil {
		t.Fatal(err)
	}
	c.Close()
}

// A caller that can reach no node learns which there are, and why none answers.
func TestUnavailableSaysWhy(t *testing.T) {
	bubble.Test(t, func(t *testing.T) {
		n := newNodes(t)
		c := n.client("a", "b")
		time.Sleep(time.Second)
		_, err := c.Check(t.Context(), limit.Request{Key: "k"})
		_, batch := c.CheckBatch(t.Context(), []limit.Request{{Key: "k"}})
		for _, err := range []error{err, batch} {
			if !errors.Is(err, client.ErrUnavailable) {
				t.Errorf("%v", err)
				continue
			}
			for _, part := range []string{"///a: ", "///b: ", errRefused.Error()} {
				if !strings.Contains(err.Error(), part) {
					t.Errorf("%v does not say %q", err, part)
				}
			}
		}
	})
}

// A call that ran out of time while it waited for a connection says why, too.
func TestOverdueSaysWhy(t *testing.T) {
	bubble.Test(t, func(t *testing.T) {
		n := newNodes(t)
		n.delay = 1500 * time.Millisecond
		n.start("a", perMinute(t, 10))
		_, err := n.client("a").Check(t.Context(), limit.Request{Key: "k"})
		if !errors.Is(err, client.ErrTimeout) || !errors.Is(err, context.DeadlineExceeded) || !strings.Contains(err.Error(), "///a: has not answered yet") {
			t.Error(err)
		}
		time.Sleep(time.Second)
	})
}
