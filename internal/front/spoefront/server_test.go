package spoefront

import (
	"bufio"
	"bytes"
	"context"
	"encoding/binary"
	"errors"
	"fmt"
	"io"
	"net"
	"net/netip"
	"strings"
	"sync/atomic"
	"testing"
	"time"

	"github.com/dropmorepackets/haproxy-go/pkg/encoding"
	"go.uber.org/goleak"

	"github.com/ringlimit/ringlimit/front"
	"github.com/ringlimit/ringlimit/front/httpfront"
	"github.com/ringlimit/ringlimit/internal/front/access"
	"github.com/ringlimit/ringlimit/internal/front/respond"
	"github.com/ringlimit/ringlimit/limit"
	"github.com/ringlimit/ringlimit/ringlimittest"
	"github.com/ringlimit/ringlimit/rules"
)

func TestMain(m *testing.M) { goleak.VerifyTestMain(m) }

func oneAnHour() *ringlimittest.Limiter {
	return ringlimittest.New(rules.MustNew(
		rules.Tier("default", rules.PerHour("all", 1), rules.PerHour("cheap", 100).For("/cheap")),
		rules.Tier("gold", rules.PerHour("gold", 100))))
}

func serve(t *testing.T, cfg Config) (s *Server, address string) {
	s, err := New(cfg)
	if err != nil {
		t.Fatal(err)
	}
	l, err := net.Listen("tcp", "127.0.0.1:0")
	if err != nil {
		t.Fatal(err)
	}
	served := make(chan error)
	go func() { served <- s.Serve(l) }()
	t.Cleanup(func() {
		s.Stop(t.Context())
		if err := <-served; err != nil {
			t.Error(err)
		}
	})
	return s, l.Addr().String()
}

// haproxy plays HAProxy's side. The tests of examples/gateways have the real one.
type haproxy struct {
	*testing.T
	net.Conn
	in *bufio.Reader
}

func dial(t *testing.T, address string) *haproxy {
	c, err := net.Dial("tcp", address)
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() { c.Close() })
	c.SetDeadline(time.Now().Add(time.Minute))
	return &haproxy{t, c, bufio.NewReader(c)}
}

// hello returns the hello of HAProxy 2.6.
func hello(version string, size uint32) frame {
	return helloOffering("pipelining,async", version, size)
}

func helloOffering(capabilities, version string, size uint32) frame {
	return valuesFrame(haproxyHello, func(w *encoding.KVWriter) error {
		return errors.Join(w.SetString("supported-versions", version), w.SetUInt32("max-frame-size", size), w.SetString("capabilities", capabilities))
	})
}

func connect(t *testing.T, address string) *haproxy {
	h := dial(t, address)
	h.send(hello("2.0", 16380))
	h.receive(agentHello)
	return h
}

func (h *haproxy) send(f frame) {
	if _, err := h.Write(f.appendTo(nil)); err != nil {
		h.Fatal(err)
	}
}

func nextFrame(r *bufio.Reader, limit int) (frame, error) {
	size, err := readSize(r, limit)
	if err != nil {
		return frame{}, err
	}
	return readFrame(r, size)
}

func (h *haproxy) receive(kind frameType) frame {
	h.Helper()
	f, err := nextFrame(h.in, 16380)
	if err != nil || f.kind != kind {
		h.Fatalf("frame %d %q, %v; want %d", f.kind, f.payload, err, kind)
	}
	return f
}

// ending returns the code of the disconnect that comes next.
func (h *haproxy) ending() (code int64) {
	h.Helper()
	code = -1
	h.receive(agentDisconnect).eachValue(func(v *encoding.KVEntry) {
		if v.NameEquals("status-code") {
			code = v.ValueInt()
		}
	})
	return code
}

// question is a notify. A line is a header, "Name: value", or an argument, "name=value".
func question(id uint64, src, path string, lines ...string) frame {
	w := encoding.NewKVWriter(append([]byte("\x05check\x04"), make([]byte, 4096)...), 7)
	w.SetAddr("src", netip.MustParseAddr(src))
	w.SetString("method", "GET")
	w.SetString("path", path)
	var headers []byte
	for _, line := range append(lines, ": ") {
		if name, value, ok := strings.Cut(line, ": "); ok {
			headers = append(append(append(append(headers, byte(len(name))), name...), byte(len(value))), value...)
		} else {
			name, value, _ := strings.Cut(line, "=")
			w.SetString(name, value)
		}
	}
	w.SetBinary("headers", headers)
	return frame{kind: notify, stream: 1000 + id, id: id, payload: w.Bytes()}
}

// variablesOf reads actions that set variables: three bytes, and a named value.
func variablesOf(f frame) map[string]string {
	all := map[string]string{}
	for rest := f.payload; len(rest) > 0; {
		var v encoding.KVEntry
		values := encoding.NewKVScanner(rest[3:], 1)
		values.Next(&v)
		all[string(v.NameBytes())] = fmt.Sprint(v.Value())
		rest = rest[len(rest)-values.RemainingBuf():]
	}
	return all
}

func (h *haproxy) ask(src, path string, lines ...string) map[string]string {
	h.Helper()
	h.send(question(1, src, path, lines...))
	return variablesOf(h.receive(ack))
}

func TestClientIPHeader(t *testing.T) {
	identity := httpfront.IdentityConfig{TrustedProxies: []string{"private"}, ClientIPHeader: "CF-Connecting-IP"}
	_, address := serve(t, Config{Checker: oneAnHour(), Identity: identity})
	h := connect(t, address)
	for _, test := range []struct{ want, src, visitor string }{
		{"200", "10.0.0.9", "192.0.2.1"},
		{"200", "10.0.0.9", "192.0.2.2"},
		{"429", "10.0.0.8", "192.0.2.1"},
		{"429", "192.0.2.1", "192.0.2.3"},
	} {
		if v := h.ask(test.src, "/", "cf-connecting-ip: "+test.visitor); v["status"] != test.want {
			t.Errorf("%+v: %v", test, v)
		}
	}
}

func TestVerdicts(t *testing.T) {
	_, address := serve(t, Config{Checker: oneAnHour(), Identity: httpfront.IdentityConfig{TrustedProxies: []string{"10.0.0.9"}, Tier: "X-Tier"}})
	h := connect(t, address)
	if v := h.ask("192.0.2.1", "/"); v["status"] != "200" || v["ratelimit_policy"] != `"all";q=1;w=3600` || v["x_ratelimit_remaining"] != "0" || len(v) != 9 {
		t.Errorf("admitted: %v", v)
	}
	if v := h.ask("192.0.2.1", "/"); v["status"] != "429" || v["retry_after"] == "" || !strings.Contains(v["body"], "quota-exceeded") {
		t.Errorf("refused: %v", v)
	}
	for _, test := range []struct {
		want, src, path string
		lines           []string
	}{
		{"429", "192.0.2.1", "/", []string{"x-forwarded-for: 203.0.113.7", "x-tier: gold", "x-forwarded-method: GET", "x-forwarded-uri: /cheap"}},
		{"429", "10.0.0.9", "/", []string{"x-forwarded-for: 203.0.113.7", "x-forwarded-for: 192.0.2.1", "x-tier: gold"}},
		{"429", "::ffff:192.0.2.1", "/%zz", nil},
		{"400", "192.0.2.1", "/", []string{"x-api-key: a", "x-api-key: b"}},
		{"200", "192.0.2.1", "/", []string{"x-api-key: a"}},
		{"429", "192.0.2.2", "/", []string{"x-api-key: a"}},
		{"200", "192.0.2.1", "/", []string{"tier=gold"}},
		{"200", "192.0.2.1", "/%63heap", nil},
		{"200", "2001:db8::1", "/", nil},
		{"429", "2001:db8::2", "/", nil},
	} {
		if v := h.ask(test.src, test.path, test.lines...); v["status"] != test.want {
			t.Errorf("%+v: %v", test, v)
		}
	}
}

func TestUnidentifiedStatus(t *testing.T) {
	_, address := serve(t, Config{Checker: oneAnHour(), Identity: httpfront.IdentityConfig{Key: []string{"header:X-API-Key"}}})
	h := connect(t, address)
	if v := h.ask("192.0.2.1", "/"); v["status"] != "429" {
		t.Errorf("without the argument: %v", v)
	}
	f := question(1, "192.0.2.1", "/")
	w := encoding.NewKVWriter(make([]byte, 64), 0)
	w.SetInt32("unidentified_status", 400)
	f.payload = append(f.payload, w.Bytes()...)
	h.send(f)
	if v := variablesOf(h.receive(ack)); v["status"] != "400" || !strings.Contains(v["body"], "X-Api-Key") {
		t.Errorf("with the argument: %v", v)
	}
}

func TestMaxRetryWait(t *testing.T) {
	_, address := serve(t, Config{Checker: oneAnHour(), MaxRetryWait: time.Second})
	h := connect(t, address)
	for _, want := range []string{"", "false"} {
		if v := h.ask("192.0.2.1", "/"); v["x_should_retry"] != want {
			t.Errorf("got %v, want x_should_retry %q", v, want)
		}
	}
}

func TestWhatIsNotDecidedIsLeftToHAProxy(t *testing.T) {
	tokens, _ := access.ParseTokens([]byte("0123456789abcdef"))
	l := oneAnHour()
	_, address := serve(t, Config{Checker: l, Access: access.NewGate(access.Ignored, tokens)})
	h := connect(t, address)
	h.send(frame{kind: notify, payload: []byte("\x05check\x01\x05token\x08\x100123456789abcdef")})
	if v := variablesOf(h.receive(ack)); v["status"] != "0" || !strings.Contains(v["body"], "req.hdrs_bin") {
		t.Errorf("without arguments: %v", v)
	}
	got := h.ask("192.0.2.1", "/")["status"] + " " + h.ask("192.0.2.1", "/", "ringlimit-token: 0123456789abcdef")["status"] + " " + h.ask("192.0.2.1", "/", "token=0123456789abcdef")["status"]
	l.Fail(context.DeadlineExceeded)
	if got += " " + h.ask("192.0.2.1", "/", "token=0123456789abcdef")["status"]; got != "503 503 200 0" {
		t.Errorf("no token, a client's token, the token, no node: %s", got)
	}
}

func TestOverloadIsADenial(t *testing.T) {
	l := oneAnHour()
	l.Fail(respond.NewOverloadProblem("busy"))
	_, address := serve(t, Config{Checker: l})
	v := connect(t, address).ask("192.0.2.1", "/")
	if v["status"] != "429" || v["retry_after"] != "1" || v["ringlimit_overloaded"] != "1" {
		t.Errorf("the variables are %v", v)
	}
}

// slow is a Checker whose checks of /slow wait.
type slow struct {
	front.Checker
	entered, proceed chan struct{}
}

func (s slow) Check(ctx context.Context, req limit.Request) (limit.Verdict, error) {
	if req.Route == "GET /slow" {
		s.entered <- struct{}{}
		<-s.proceed
	}
	return s.Checker.Check(ctx, req)
}

func TestAStopAnswersWhatWasRead(t *testing.T) {
	checker := slow{oneAnHour(), make(chan struct{}), make(chan struct{})}
	s, address := serve(t, Config{Checker: checker})
	h, idle := connect(t, address), connect(t, address)
	idle.ask("192.0.2.3", "/")
	h.send(question(300, "192.0.2.1", "/slow"))
	<-checker.entered
	if v := h.ask("192.0.2.2", "/"); v["status"] != "200" {
		t.Errorf("behind a check that waits: %v", v)
	}
	stopped := make(chan struct{})
	go func() { s.Stop(t.Context()); close(stopped) }()
	idle.ending()
	idle.Close()
	close(checker.proceed)
	if f := h.receive(ack); f.stream != 1300 || f.id != 300 || variablesOf(f)["status"] != "200" {
		t.Errorf("%+v", f)
	}
	if code := h.ending(); code != codeNormal {
		t.Errorf("ended with %d", code)
	}
	h.Close()
	<-stopped
}

func TestANodeThatIsNotReadySendsHAProxyAway(t *testing.T) {
	var draining atomic.Bool
	_, address := serve(t, Config{Checker: oneAnHour(), Ready: func() error {
		if draining.Load() {
			return errors.New("draining")
		}
		return nil
	}})
	h, idle := connect(t, address), connect(t, address)
	draining.Store(true)
	if v, code := h.ask("192.0.2.1", "/"), h.ending(); v["status"] != "200" || code != codeNormal {
		t.Errorf("%v, then %d", v, code)
	}
	if code := idle.ending(); code != codeNormal {
		t.Errorf("an idle connection ends with %d", code)
	}
	h = dial(t, address)
	if h.send(hello("2.0", 16380)); h.ending() != codeNormal {
		t.Error("a new connection is not refused in order")
	}
}

func TestStrangers(t *testing.T) {
	_, address := serve(t, Config{Checker: oneAnHour()})
	for want, sent := range map[int64][]byte{
		codeTooBig:  []byte("GET / HTTP/1.1\r\n\r\n"),
		codeInvalid: question(1, "192.0.2.1", "/").appendTo(nil),
		codeVersion: hello("1.0", 16380).appendTo(nil),
		codeSize:    hello("2.0", 1<<30).appendTo(nil),
	} {
		h := dial(t, address)
		h.Write(sent)
		if code := h.ending(); code != want {
			t.Errorf("%q: %d, want %d", sent, code, want)
		}
	}
}

// Whatever comes, the answer is a frame of the agreed size that begins with a status.
func FuzzNotify(f *testing.F) {
	f.Add(question(1, "192.0.2.1", "/", "x-api-key: a", "tier=gold").appendTo(nil)[lengthBytes:])
	f.Add(question(1<<60, "2001:db8::1", "/cheap", "x-forwarded-for: 192.0.2.1").appendTo(nil)[lengthBytes:])
	f.Add([]byte("\x03\x00\x00\x00\x01\x01\x01\x05check\x01\xffsrc"))
	s, _ := New(Config{Checker: oneAnHour()})
	f.Fuzz(func(t *testing.T, data []byte) {
		length := binary.BigEndian.AppendUint32(nil, uint32(len(data)))
		asked, err := nextFrame(bufio.NewReader(io.MultiReader(bytes.NewReader(length), bytes.NewReader(data))), maxFrame)
		if err != nil {
			return
		}
		m, err := readMessage(asked)
		answer := s.refuse(asked, errInvalid, minFrame)
		if err == nil {
			answer = s.decide(t.Context(), asked, m, minFrame)
		}
		sent := answer.appendTo(nil)
		got, err := nextFrame(bufio.NewReader(bytes.NewReader(sent)), minFrame)
		if err != nil || got.stream != asked.stream || got.id != asked.id || variablesOf(got)["status"] == "" {
			t.Errorf("%+v, %v", got, err)
		}
	})
}
