package main

import (
	"bufio"
	"bytes"
	"context"
	"crypto/tls"
	"encoding/binary"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"net"
	"net/http"
	"strconv"
	"strings"
	"sync"
	"testing"
	"time"

	"google.golang.org/grpc"
	"google.golang.org/grpc/credentials"
	"google.golang.org/grpc/credentials/insecure"
	"google.golang.org/grpc/metadata"
	"google.golang.org/protobuf/encoding/protowire"

	"github.com/ringlimit/ringlimit/internal/testkit/launch"
	"github.com/ringlimit/ringlimit/internal/testkit/longtest"
	"github.com/ringlimit/ringlimit/internal/transport/socket"
	"github.com/ringlimit/ringlimit/internal/transport/trust"
	"github.com/ringlimit/ringlimit/internal/transport/wire"
)

const (
	shouldRateLimit = "/envoy.service.ratelimit.v3.RateLimitService/ShouldRateLimit"
	checkStream     = "/ringlimit.v1.RateLimiter/CheckStream"
	reconcile       = "/ringlimit.peer.v1.Peer/Reconcile"
)

// Every port refuses input over its limits with a message that names the cause, and stays below a
// memory cap while it does. The input is ten times the size limit, or as many entries as fit within
// the size limit. With -v the test prints what each refusal costs.
func TestPortsRefuseOversizedInput(t *testing.T) {
	needMemoryFigures(t)
	t.Parallel()
	const mib = 1 << 20
	descriptors := emptyFields(2, 2_000_000)
	longKey := field(1, bytes.Repeat([]byte("k"), 2_000_000))
	cases := []struct {
		name, command, answer string
		send                  func(*cappedNode) string
	}{
		{"http headers", "serve", "^431", httpPort.post("/v1/check", "X-Long: "+strings.Repeat("a", 2560<<10)+"\r\n", "")},
		{"http check", "serve", "^413.*65536 bytes", httpPort.postSpaces("/v1/check", 640<<10)},
		{"http batch", "serve", "^413.*4194304 bytes", httpPort.postSpaces("/v1/checks", 40*mib)},
		{"http checks", "serve", "^400.*more than 1000", httpPort.post("/v1/checks", "", `{"checks":[`+strings.Repeat("{},", mib)+"{}]}")},
		{"http attributes", "serve", "at most 32", httpPort.post("/v1/checks", "", `{"checks":[{"key":"k","attributes":{`+manyAttributes(300_000)+"}}]}")},
		{"http nesting", "serve", "^400.*max depth", httpPort.post("/v1/checks", "", `{"checks":[`+strings.Repeat("[", 3*mib))},
		{"admin body", "serve", "^413.*1048576 bytes", adminPort.postSpaces("/v1/limits/free", 10*mib)},
		{"admin domain", "serve", "^413.*12582912 bytes", adminPort.postSpaces("/v1/domains/edge", 120*mib)},
		{"json body", "ratelimit", "^400.*1048576 bytes", httpPort.postSpaces("/json", 10*mib)},
		{"json descriptors", "ratelimit", "^400.*descriptors.*at most 192", httpPort.post("/json", "", `{"descriptors":[`+strings.Repeat("{},", 340_000)+"{}]}")},
		{"json entries", "ratelimit", "^400.*entries.*at most 32768", httpPort.post("/json", "", `{"descriptors":[{"entries":[`+strings.Repeat("{},", 340_000)+"{}]}]}")},
		{"json nesting", "ratelimit", "^400", httpPort.post("/json", "", `{"descriptors":`+strings.Repeat("[", 1_000_000))},

		{"grpc size", "serve", "ResourceExhausted.*4194304", grpcCall{method: "/ringlimit.v1.RateLimiter/Check", plain: true}.with(make([]byte, 40*mib))},
		{"grpc gzip", "serve", "ResourceExhausted.*4194304", grpcCall{method: "/ringlimit.v1.RateLimiter/Check"}.with(make([]byte, 40*mib))},
		{"grpc checks", "serve", "more than 1000", grpcCall{method: "/ringlimit.v1.RateLimiter/CheckBatch"}.with(emptyFields(1, 2_000_000))},
		{"grpc stream calls", "serve", "more than 512", grpcCall{method: checkStream}.with(emptyFields(1, 2_000_000))},
		{"grpc split field", "serve", "timeout", grpcCall{method: checkStream}.with(bytes.Repeat(field(2, []byte{0xff}), mib))},
		{"grpc 50 long keys", "serve", "^<nil>$", grpcCall{method: "/ringlimit.v1.RateLimiter/Check", times: 50}.with(longKey)},
		{"grpc 50 streams", "serve", "^<nil>$", grpcCall{method: checkStream, times: 50}.with(field(1, field(2, longKey)))},
		{"grpc health", "serve", "ResourceExhausted.*4096", grpcCall{method: "/grpc.health.v1.Health/Check", anonymous: true, times: 50}.with(descriptors)},
		{"grpc health watch", "serve", "ResourceExhausted.*4096", grpcCall{method: "/grpc.health.v1.Health/Watch", anonymous: true, plain: true}.with(descriptors)},
		{"grpc reflection", "serve", "ResourceExhausted.*4096", grpcCall{method: "/grpc.reflection.v1.ServerReflection/ServerReflectionInfo", anonymous: true}.with(descriptors)},
		{"grpc replica", "ratelimit", "ResourceExhausted.*4096", grpcCall{method: "/ringlimit.internal.Replica/GossipHost", anonymous: true}.with(descriptors)},
		{"envoy without token", "serve", "^<nil>$", grpcCall{method: shouldRateLimit, anonymous: true}.with(descriptors)},
		{"envoy descriptors", "serve", "descriptors.*at most 192", grpcCall{method: shouldRateLimit}.with(descriptors)},
		{"envoy entries", "serve", "entries.*at most 32768", grpcCall{method: shouldRateLimit}.with(field(2, emptyFields(1, 2_000_000)))},
		{"envoy 50 at once", "serve", "descriptors.*at most 192", grpcCall{method: shouldRateLimit, times: 50}.with(descriptors)},

		{"peer without token", "serve", "Unauthenticated", grpcCall{port: "peer", method: reconcile, anonymous: true}.with(descriptors)},
		{"peer entries", "serve", "sums.*at most 131072", grpcCall{port: "peer", method: reconcile}.with(descriptors)},
		{"region requests", "serve", "requests.*at most 1024", grpcCall{port: "region", method: "/ringlimit.peer.v1.Region/Lease"}.with(emptyFields(1, 2_000_000))},
		{"gossip stream", "serve", "more than 4 MiB", sendGossip(20 * mib)},
	}
	for _, c := range longtest.Sample(6, cases) {
		t.Run(c.name, func(t *testing.T) {
			parallelOnOneCPU(t)
			startCappedNode(t, c.command).expectRefusal(c.answer, c.send)
		})
	}
}

func field(number protowire.Number, content []byte) []byte {
	return protowire.AppendBytes(protowire.AppendTag(nil, number, protowire.BytesType), content)
}

func emptyFields(number protowire.Number, count int) []byte {
	return bytes.Repeat(field(number, nil), count)
}

func manyAttributes(count int) string {
	attributes := make([]string, count)
	for i := range attributes {
		attributes[i] = fmt.Sprintf(`"%x":""`, i)
	}
	return strings.Join(attributes, ",")
}

func (n *cappedNode) dial(address string) net.Conn {
	conn, err := net.Dial("tcp", address)
	if err != nil {
		n.t.Fatal(err)
	}
	conn.SetDeadline(time.Now().Add(time.Minute))
	return conn
}

// httpTarget is one of a node's HTTP ports, with the method that sends it a body.
type httpTarget struct {
	method  string
	address func(*cappedNode) string
}

var (
	httpPort  = httpTarget{http.MethodPost, func(n *cappedNode) string { return n.HTTP }}
	adminPort = httpTarget{http.MethodPut, func(n *cappedNode) string { return n.Admin }}
)

func (h httpTarget) postSpaces(path string, size int) func(*cappedNode) string {
	return func(n *cappedNode) string { return h.post(path, "", strings.Repeat(" ", size))(n) }
}

// post sends the body in a chunk, so that the server does not learn its size in advance. It reads the
// response while it writes, because the server may respond early and close the connection.
func (h httpTarget) post(path, headers, body string) func(*cappedNode) string {
	return func(n *cappedNode) string {
		conn := n.dial(h.address(n))
		var writing sync.WaitGroup
		defer writing.Wait()
		defer conn.Close()
		writing.Go(func() {
			fmt.Fprintf(conn, "%s %s HTTP/1.1\r\nHost: localhost\r\nContent-Type: application/json\r\nTransfer-Encoding: chunked\r\n", h.method, path)
			fmt.Fprintf(conn, "Ringlimit-Token: %s\r\n%s\r\n%x\r\n%s\r\n0\r\n\r\n", testToken, headers, len(body), body)
		})
		response, err := http.ReadResponse(bufio.NewReader(conn), nil)
		if err != nil {
			return err.Error()
		}
		text, _ := io.ReadAll(response.Body)
		return response.Status + " " + string(text)
	}
}

// grpcCall is a call with one message. By default it goes to the gRPC port, once, compressed and
// with credentials.
type grpcCall struct {
	port, method     string
	plain, anonymous bool
	times            int
}

func (c grpcCall) with(message []byte) func(*cappedNode) string {
	return func(n *cappedNode) string {
		ctx, conn := c.connect(n)
		defer conn.Close()
		errs := make([]error, max(c.times, 1))
		var calls sync.WaitGroup
		for i := range errs {
			calls.Go(func() { errs[i] = c.send(ctx, conn, message) })
		}
		calls.Wait()
		return fmt.Sprint(errs[0])
	}
}

// boot returns the boot id that the node's peers name in their calls.
func (n *cappedNode) boot() string {
	body, err := launch.Get(n.t.Context(), "http://"+n.Admin+"/v1/members", http.StatusOK)
	var list struct{ Members []struct{ Boot string } }
	if err := errors.Join(err, json.Unmarshal([]byte(body), &list)); err != nil {
		n.t.Fatal(err)
	}
	return list.Members[0].Boot
}

func (c grpcCall) connect(n *cappedNode) (context.Context, *grpc.ClientConn) {
	address := n.GRPC
	transport := insecure.NewCredentials()
	md := metadata.Pairs("ringlimit-token", testToken)
	switch c.port {
	case "peer":
		address = n.Peer
		secret := trust.Derive([]byte(testSecret))
		transport = socket.Credentials(trust.NewSecrets([]*trust.Secret{secret}).TLS(nil))
		md = metadata.Pairs("ringlimit-token", secret.Token, "ringlimit-peer-version", "5", "ringlimit-level", "15",
			"ringlimit-node", strconv.Quote(n.Name), "ringlimit-node-boot", n.boot(), "ringlimit-from", `"other"`, "ringlimit-boot", "1")
	case "region":
		address = n.Region
		md = metadata.Pairs("ringlimit-region", "us")
		transport = credentials.NewTLS(&tls.Config{RootCAs: n.authority.Pool(), Certificates: []tls.Certificate{n.authority.Pair("us")}})
	}
	if c.anonymous {
		md = nil
	}
	conn, err := grpc.NewClient(address, grpc.WithTransportCredentials(transport))
	if err != nil {
		n.t.Fatal(err)
	}
	return metadata.NewOutgoingContext(n.t.Context(), md), conn
}

func (c grpcCall) send(ctx context.Context, conn *grpc.ClientConn, message []byte) error {
	options := []grpc.CallOption{grpc.ForceCodecV2(wire.Codec())}
	if !c.plain {
		options = append(options, grpc.UseCompressor("gzip"))
	}
	out := wire.Final(message)
	return conn.Invoke(ctx, c.method, &out, new(wire.In), options...)
}

// sendGossip sends an encrypted message of the given size without knowing the secret. Gossip gives a
// stranger no answer, so it returns the node's log.
func sendGossip(size int) func(*cappedNode) string {
	return func(n *cappedNode) string {
		const label, encrypted = 244, 10 // message types of memberlist
		head := append([]byte{label, byte(len("ringlimit"))}, "ringlimit"...)
		head = binary.BigEndian.AppendUint32(append(head, encrypted), uint32(size))
		conn := n.dial(n.Gossip)
		defer conn.Close()
		conn.Write(append(head, make([]byte, size)...))
		io.Copy(io.Discard, conn)
		for began := time.Now(); !strings.Contains(n.log.String(), "refuse") && time.Since(began) < patience; {
			time.Sleep(10 * time.Millisecond)
		}
		return n.log.String()
	}
}
