package rival

import (
	"context"
	"fmt"
	"net/http"
	"strings"

	"github.com/ringlimit/ringlimit/bench/internal/testbed"
	"github.com/ringlimit/ringlimit/internal/testkit/launch"
)

// gatewayClient sends requests through a gateway, with their key in the path and in X-API-Key.
type gatewayClient struct {
	url    string
	client http.Client
}

// start starts a gateway, and returns when it allows a request at the address.
func (g *gatewayClient) start(ctx context.Context, env *Env, program testbed.Program, config, address string) error {
	gateway, err := env.bed().StartGateway(program, config)
	if err != nil {
		return err
	}
	g.url, g.client.Transport = "http://"+address+"/", &http.Transport{MaxIdleConnsPerHost: 1024}
	return gateway.AwaitStatus(ctx, g.url, http.StatusOK)
}

func (g *gatewayClient) Caller(int) Ask {
	return func(ctx context.Context, key string) (bool, error) {
		req, err := http.NewRequestWithContext(ctx, http.MethodGet, g.url+key, nil)
		if err != nil {
			return false, err
		}
		req.Header.Set("X-API-Key", key)
		resp, err := g.client.Do(req)
		if err != nil {
			return false, err
		}
		return resp.StatusCode == http.StatusOK, resp.Body.Close()
	}
}

func (g *gatewayClient) Stop() { g.client.CloseIdleConnections() }

// gatewayProgram is a gateway that is its own backend. In its files DIR stands for the folder of
// the files, FRONT and BACK for two addresses, and GRPC1, SPOE1 and so on for those of three nodes.
// Nothing passes unasked, and a late answer counts as late.
type gatewayProgram struct {
	testbed.Program
	config string // the name of the main file
	files  map[string]string
}

func caddy(global, directive string) gatewayProgram {
	return gatewayProgram{testbed.Caddy, "Caddyfile", map[string]string{
		"Caddyfile": "{\nadmin off\nauto_https off\npersist_config off\ndefault_bind 127.0.0.1\nstorage file_system DIR\n" + global + "\n}\n" +
			"http://FRONT {\n" + directive + "\nreverse_proxy BACK {\nheader_up Host BACK\n}\n}\nhttp://BACK {\nrespond 200\n}\n",
	}}
}

// What Caddy is told to ask three nodes, and to be one.
const (
	caddyAsks = "ringlimit GRPC1 GRPC2 GRPC3 {\nwhen_gone closed\n}"
	caddyNode = "ringlimit {\nname caddy\npeer 127.0.0.1:0\ngossip 127.0.0.1:0\nrules DIR/rules.yaml\n}"
)

// haproxy has one thread.
func haproxy(asks bool) gatewayProgram {
	asking := ""
	if asks {
		asking = `	filter spoe engine ringlimit config DIR/spoe.conf
	http-request deny unless { var(txn.ringlimit.status) -m int 200 }
	http-response set-header RateLimit %[var(txn.ringlimit.ratelimit)]
backend ringlimit
	mode tcp
	server a SPOE1
	server b SPOE2
	server c SPOE3
`
	}
	return gatewayProgram{testbed.HAProxy, "haproxy.cfg", map[string]string{"haproxy.cfg": `
global
	nbthread 1
	maxconn 2000
defaults
	mode http
	timeout connect 2s
	timeout client 1m
	timeout server 1m
frontend back
	bind BACK
	http-request return status 200
listen front
	bind FRONT
	server app BACK
` + asking, "spoe.conf": `
[ringlimit]
spoe-agent ringlimit
	use-backend ringlimit
	messages check
	option var-prefix ringlimit
	timeout hello 2s
	timeout idle 30s
	timeout processing 2s
spoe-message check
	args src=src method=method path=path headers=req.hdrs_bin
	event on-frontend-http-request
`}}
}

// behindGateway sends requests through a real gateway, which asks so many nodes.
type behindGateway struct {
	program gatewayProgram
	nodes   int
	gatewayClient
}

func (b *behindGateway) Start(ctx context.Context, env *Env) error {
	if _, err := b.program.Find(); err != nil {
		return err
	}
	fleet := Fleet{limit: forLoad, spoe: b.program.Name == testbed.HAProxy.Name}
	if err := fleet.Start(ctx, env, b.nodes); err != nil {
		return err
	}
	at, err := launch.FreeAddresses(2)
	if err != nil {
		return err
	}
	words := []string{"DIR", env.Dir, "FRONT", at[0], "BACK", at[1]}
	for i, n := range fleet.nodes {
		words = append(words, fmt.Sprint("GRPC", i+1), n.GRPC, fmt.Sprint("SPOE", i+1), n.SPOE)
	}
	fill := strings.NewReplacer(words...).Replace
	for name, text := range b.program.files {
		if _, err := env.bed().WriteFile(name, fill(text)); err != nil {
			return err
		}
	}
	return b.start(ctx, env, b.program.Program, b.program.config, at[0])
}
