package server

import (
	"bufio"
	"bytes"
	"context"
	"fmt"
	"math/rand/v2"
	"net"
	"os"
	"path/filepath"
	"strconv"
	"strings"
	"testing"
	"time"

	"github.com/ringlimit/ringlimit/front/httpfront"
	"github.com/ringlimit/ringlimit/internal/node"
)

const productionRules = `
tiers:
  default:
  - {name: rate, algorithm: token_bucket, limit: 10, window: 1s}
  - {name: daily, algorithm: fixed_window, limit: 10000, window: day}
  - {name: monthly, by: [account], algorithm: fixed_window, limit: 1000000, window: month}
`

// BenchmarkProduction sends a gateway's requests to /v1/authorize on three nodes, one request at a time. The nodes
// have TLS between them and write to disk. The allocations are those of all three; the gateway makes none.
func BenchmarkProduction(b *testing.B) {
	var gateways []*gateway
	for _, address := range startProductionCluster(b) {
		gateways = append(gateways, dialGateway(b, address))
	}
	random := rand.New(rand.NewPCG(1, 1))
	clients := rand.NewZipf(random, 1.1, 1000, 100_000)
	check := func() (allowed bool) {
		client := 10 + clients.Uint64()
		if random.IntN(10) == 0 { // two clients send a tenth of the traffic
			client = random.Uint64N(2)
		}
		return gateways[random.IntN(len(gateways))].authorize(b, client)
	}
	for range 1000 {
		check()
	}
	b.ReportAllocs()
	denied := 0
	for b.Loop() {
		if !check() {
			denied++
		}
	}
	b.ReportMetric(100*float64(denied)/float64(b.N), "%denied")
}

// startProductionCluster returns the HTTP addresses of three nodes, once every partition has its replica.
func startProductionCluster(b *testing.B) (addresses []string) {
	dir := b.TempDir()
	files := map[string]string{"rules.yaml": productionRules, "secret": strings.Repeat("0123456789abcdef", 4)}
	for name, text := range files {
		if err := os.WriteFile(filepath.Join(dir, name), []byte(text), 0o600); err != nil {
			b.Fatal(err)
		}
	}
	var nodes []*node.Node
	for i := range 3 {
		f := alone()
		s := f.settings
		s.Name = fmt.Sprint("n", i)
		s.DataDir = filepath.Join(dir, s.Name)
		s.Rules = filepath.Join(dir, "rules.yaml")
		s.SecretFiles = []string{filepath.Join(dir, "secret")}
		s.Deadline = patience // a busy machine must not cause fallbacks
		s.Identity = httpfront.IdentityConfig{
			TrustedProxies: []string{"127.0.0.1"},
			AddressLimit:   "off",
			Attributes:     map[string]string{"account": "header:X-Account"},
		}
		if i > 0 {
			s.Join = []string{nodes[0].GossipAddr()}
		}
		node, address := runUntilCleanup(b, f)
		nodes = append(nodes, node)
		addresses = append(addresses, address)
	}
	for began := time.Now(); !allReplicated(b.Context(), nodes); {
		if time.Since(began) > patience {
			b.Fatal("some partitions still have no replica")
		}
		<-time.After(50 * time.Millisecond)
	}
	return addresses
}

func runUntilCleanup(b *testing.B, f *fixture) (running *node.Node, httpAddress string) {
	ctx, stop := context.WithCancel(context.Background())
	up := make(chan *Listeners, 2)
	nodes := make(chan *node.Node, 2)
	ended := make(chan error, 1)
	go func() {
		ended <- f.run(ctx, func(n *node.Node, l *Listeners) {
			nodes <- n
			up <- l
		})
		close(ended)
	}()
	b.Cleanup(func() {
		stop()
		<-ended
	})
	select {
	case err := <-ended:
		b.Fatal(err)
	case running = <-nodes:
	}
	return running, (<-up).HTTP.Addr().String()
}

func allReplicated(ctx context.Context, nodes []*node.Node) bool {
	reports := nodes[0].Status(ctx).Nodes
	for _, n := range reports {
		if n.Silent != "" || n.Partitions == 0 || n.Acquiring > 0 || n.Unguarded > 0 {
			return false
		}
	}
	return len(reports) == len(nodes)
}

// A gateway is an HTTP client that does not allocate.
type gateway struct {
	conn    net.Conn
	in      *bufio.Reader
	request []byte
}

func dialGateway(b *testing.B, address string) *gateway {
	conn, err := net.Dial("tcp", address)
	if err != nil {
		b.Fatal(err)
	}
	b.Cleanup(func() { conn.Close() })
	return &gateway{conn: conn, in: bufio.NewReader(conn)}
}

const authorizeHead = "GET /v1/authorize?deny_status=429 HTTP/1.1\r\n" +
	"Host: 127.0.0.1\r\n" +
	"X-Forwarded-For: 192.0.2.1\r\n" +
	"X-Original-Method: GET\r\n" +
	"X-Original-URI: /orders/7\r\n"

// authorize asks about a request of a client. Ten clients share an account.
func (g *gateway) authorize(b *testing.B, client uint64) (allowed bool) {
	r := append(g.request[:0], authorizeHead+"X-API-Key: user-"...)
	r = strconv.AppendUint(r, client, 10)
	r = append(r, "\r\nX-Account: a"...)
	r = strconv.AppendUint(r, client/10, 10)
	g.request = append(r, "\r\n\r\n"...)
	if _, err := g.conn.Write(g.request); err != nil {
		b.Fatal(err)
	}
	status := g.line(b)
	allowed = bytes.HasPrefix(status, []byte("HTTP/1.1 200"))
	if !allowed && !bytes.HasPrefix(status, []byte("HTTP/1.1 429")) {
		b.Fatalf("%s", status)
	}
	length := 0
	for line := g.line(b); len(line) > 0; line = g.line(b) {
		if value, ok := bytes.CutPrefix(line, []byte("Content-Length: ")); ok {
			length, _ = strconv.Atoi(string(value))
		}
	}
	if _, err := g.in.Discard(length); err != nil {
		b.Fatal(err)
	}
	return allowed
}

func (g *gateway) line(b *testing.B) []byte {
	line, err := g.in.ReadSlice('\n')
	if err != nil {
		b.Fatal(err)
	}
	return bytes.TrimSpace(line)
}
