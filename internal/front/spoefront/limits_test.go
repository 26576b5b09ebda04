package spoefront

import (
	"bytes"
	"encoding/binary"
	"errors"
	"net/netip"
	"runtime"
	"strings"
	"sync/atomic"
	"testing"

	"github.com/dropmorepackets/haproxy-go/pkg/encoding"

	"github.com/ringlimit/ringlimit/internal/front/access"
)

const token = "0123456789abcdef"

func tokenGate() *access.Gate {
	tokens, _ := access.ParseTokens([]byte(token))
	return access.NewGate(access.Ignored, tokens)
}

// connectLarge is connect for a HAProxy with the largest tune.bufsize.
func connectLarge(t *testing.T, address string) *haproxy {
	h := dial(t, address)
	h.send(hello("2.0", maxFrame))
	h.receive(agentHello)
	return h
}

// withHeaders returns a notify with count empty headers, and an unknown argument of padding bytes.
func withHeaders(path, token string, count, padding int) frame {
	w := encoding.NewKVWriter(append([]byte("\x05check\x06"), make([]byte, 3*count+padding+256)...), 7)
	w.SetAddr("src", netip.MustParseAddr("192.0.2.1"))
	w.SetString("method", "GET")
	w.SetString("path", path)
	w.SetBinary("headers", append(bytes.Repeat([]byte("\x01a\x00"), count), 0, 0))
	w.SetBinary("padding", make([]byte, padding))
	w.SetString("token", token)
	return frame{kind: notify, stream: 7, id: 1, payload: w.Bytes()}
}

// allocated returns how many bytes the process allocates during f.
func allocated(f func()) uint64 {
	var before, after runtime.MemStats
	runtime.ReadMemStats(&before)
	f()
	runtime.ReadMemStats(&after)
	return after.TotalAlloc - before.TotalAlloc
}

func TestMessagesAreRefusedBeforeTheyAreDecoded(t *testing.T) {
	const overhead = 128 << 10
	_, address := serve(t, Config{Checker: oneAnHour(), Access: tokenGate()})
	h := connectLarge(t, address)
	tooManyValues := frame{kind: notify, payload: append([]byte("\x05check\xff"), bytes.Repeat([]byte("\x01a\x00"), 10*maxValues)...)}
	for name, test := range map[string]struct {
		sent         frame
		status, body string
		copies       int // of the frame
	}{
		"a wrong token":       {withHeaders("/", "wrong", 300_000, 0), "503", "Unauthorized", 1},
		"the most headers":    {withHeaders("/cheap", token, maxHeaders, 0), "200", "", 2},
		"one header too many": {withHeaders("/", token, maxHeaders+1, 0), "400", "more than 1024 headers", 2},
		"a frame of headers":  {withHeaders("/", token, 300_000, 0), "400", "more than 1024 headers", 2},
		"too many arguments":  {tooManyValues, "0", "more than 255 arguments", 1},
	} {
		sent := test.sent.appendTo(nil)
		var answer frame
		used := allocated(func() {
			h.Write(sent)
			answer = h.receive(ack)
		})
		v := variablesOf(answer)
		if v["status"] != test.status || !strings.Contains(v["body"], test.body) {
			t.Errorf("%s: %v", name, v)
		}
		if most := uint64(test.copies*len(sent) + overhead); used > most {
			t.Errorf("%s: %d bytes allocated, want at most %d", name, used, most)
		}
	}
}

func TestAFrameIsRefusedByItsLength(t *testing.T) {
	_, address := serve(t, Config{Checker: oneAnHour()})
	h := connectLarge(t, address)
	used := allocated(func() {
		h.Write(binary.BigEndian.AppendUint32(nil, 10*maxFrame))
		if code := h.ending(); code != codeTooBig {
			t.Errorf("ended with %d", code)
		}
	})
	if used > 64<<10 {
		t.Errorf("%d bytes allocated", used)
	}
}

func TestLargeFramesShareABudget(t *testing.T) {
	checker := slow{oneAnHour(), make(chan struct{}), make(chan struct{})}
	_, address := serve(t, Config{Checker: checker})
	h := connectLarge(t, address)
	h.ask("192.0.2.1", "/cheap")
	large := withHeaders("/slow", "", 0, maxFrame-256)
	const fit = authorizedBytes / maxFrame
	for range fit {
		h.send(large)
		<-checker.entered
	}
	sent := large.appendTo(nil)
	used := allocated(func() {
		h.Write(sent)
		if f := h.receive(ack); f.stream != large.stream || variablesOf(f)["status"] != "503" {
			t.Errorf("over the budget: %v", variablesOf(f))
		}
	})
	if used > 64<<10 {
		t.Errorf("%d bytes allocated for a frame that is refused", used)
	}
	if v := h.ask("192.0.2.1", "/cheap"); v["status"] != "200" {
		t.Errorf("a small frame in the meantime: %v", v)
	}
	close(checker.proceed)
	for range fit {
		h.receive(ack)
	}
	h.send(withHeaders("/cheap", "", 0, maxFrame-256))
	if v := variablesOf(h.receive(ack)); v["status"] != "200" {
		t.Errorf("after the others are answered: %v", v)
	}
}

func TestStrangersHaveTheirOwnBudget(t *testing.T) {
	s, address := serve(t, Config{Checker: oneAnHour(), Access: tokenGate()})
	known, stranger := connectLarge(t, address), connectLarge(t, address)
	known.ask("192.0.2.1", "/cheap", "token="+token)
	large := withHeaders("/cheap", "wrong", 0, maxFrame-256)
	stranger.send(large)
	stranger.receive(ack)
	if _, free := reserve(s.strangersMemory, strangersBytes); !free {
		t.Fatal("a refused frame has kept its memory")
	}
	stranger.send(large)
	known.send(withHeaders("/cheap", token, 0, maxFrame-256))
	got := variablesOf(stranger.receive(ack))["status"] + " " + variablesOf(known.receive(ack))["status"]
	if got != "503 200" {
		t.Errorf("a stranger and a known caller get %s", got)
	}
}

func TestSilentConnectionsMakeRoom(t *testing.T) {
	_, address := serve(t, Config{Checker: oneAnHour(), Access: tokenGate()})
	known := connect(t, address)
	known.ask("192.0.2.1", "/cheap", "token="+token)
	oldest := connect(t, address)
	for range maxStrangers - 1 {
		connect(t, address)
	}
	for _, h := range []*haproxy{connect(t, address), known} {
		if v := h.ask("192.0.2.1", "/cheap", "token="+token); v["status"] != "200" {
			t.Errorf("among silent connections: %v", v)
		}
	}
	if f := oldest.receive(agentDisconnect); !bytes.Contains(f.payload, []byte(errCrowded.message)) {
		t.Errorf("the oldest is told %q", f.payload)
	}
}

func TestAConnectionHasALimitedNumberOfMessagesInProgress(t *testing.T) {
	checker := slow{oneAnHour(), make(chan struct{}, 2*maxWaiting), make(chan struct{})}
	_, address := serve(t, Config{Checker: checker})
	h := connect(t, address)
	for id := range uint64(maxWaiting) {
		h.send(question(id, "192.0.2.1", "/slow"))
		<-checker.entered
	}
	h.send(question(maxWaiting, "192.0.2.1", "/cheap"))
	connect(t, address).ask("192.0.2.2", "/cheap")
	checker.proceed <- struct{}{}
	if first := h.receive(ack); first.id == maxWaiting {
		t.Error("a message over the limit did not wait")
	}
	close(checker.proceed)
	for range maxWaiting {
		h.receive(ack)
	}
}

// askingForRetryCode adds disconnect=int(99) to a notify.
func askingForRetryCode(f frame) frame {
	w := encoding.NewKVWriter(make([]byte, 32), 0)
	w.SetInt64("disconnect", codeRetry)
	f.payload = append(f.payload, w.Bytes()...)
	return f
}

func TestALeavingNodeUsesTheCodeThatHAProxyAsksFor(t *testing.T) {
	var leaving atomic.Bool
	_, address := serve(t, Config{Checker: oneAnHour(), Ready: func() error {
		if leaving.Load() {
			return errors.New("leaving")
		}
		return nil
	}})
	old, current := connect(t, address), connect(t, address)
	current.send(askingForRetryCode(question(1, "192.0.2.1", "/cheap")))
	current.receive(ack)
	old.ask("192.0.2.1", "/cheap")
	fresh, oldWithoutAsync := dial(t, address), dial(t, address)
	for _, h := range []*haproxy{fresh, oldWithoutAsync} {
		h.send(helloOffering("pipelining", "2.0", 16380))
		h.receive(agentHello)
	}
	oldWithoutAsync.ask("192.0.2.1", "/cheap")

	leaving.Store(true)
	late := dial(t, address)
	late.send(hello("2.0", 16380))
	late.ending()
	fresh.send(askingForRetryCode(question(1, "192.0.2.1", "/"))) // was on its way
	got := [...]int64{old.ending(), current.ending(), fresh.ending(), oldWithoutAsync.ending()}
	if want := [...]int64{codeNormal, codeRetry, codeRetry, codeNormal}; got != want {
		t.Errorf("codes %v, want %v", got, want)
	}

	leaving.Store(false)
	if v := connect(t, address).ask("192.0.2.1", "/"); v["status"] != "200" {
		t.Errorf("the message without an answer was counted: %v", v)
	}
}
