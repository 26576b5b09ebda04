package spoefront

import (
	"bufio"
	"errors"
	"net"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"github.com/dropmorepackets/haproxy-go/pkg/encoding"
)

// pipe connects to s without a network.
func pipe(t *testing.T, s *Server) *haproxy {
	near, far := net.Pipe()
	s.start(far)
	return &haproxy{t, near, bufio.NewReader(near)}
}

func healthCheck() frame {
	return valuesFrame(haproxyHello, func(w *encoding.KVWriter) error {
		return errors.Join(w.SetString("supported-versions", "2.0"), w.SetUInt32("max-frame-size", 16380), w.SetBool("healthcheck", true))
	})
}

func TestHealthChecksFailOnlyAfterSessionsHaveClosed(t *testing.T) {
	for _, cause := range []string{"not ready", "stop"} {
		t.Run(cause, func(t *testing.T) {
			synctest.Test(t, func(t *testing.T) { testHealthCheckOfLeavingNode(t, cause == "stop") })
		})
	}
}

func testHealthCheckOfLeavingNode(t *testing.T, stop bool) {
	var draining atomic.Bool
	checker := slow{oneAnHour(), make(chan struct{}), make(chan struct{})}
	s, _ := New(Config{Checker: checker, Ready: func() error {
		if draining.Load() {
			return errors.New("draining")
		}
		return nil
	}})
	defer s.Stop(t.Context())
	session, check, silent := pipe(t, s), pipe(t, s), pipe(t, s)
	defer silent.Close() // it must not delay the health check
	defer check.Close()
	session.send(hello("2.0", 16380))
	session.receive(agentHello)
	session.send(question(1, "192.0.2.1", "/slow"))
	<-checker.entered

	if stop {
		go s.Stop(t.Context())
	} else {
		draining.Store(true)
	}
	synctest.Wait()
	late := pipe(t, s)
	late.send(hello("2.0", 16380))
	late.ending() // at once, so that HAProxy can ask another node
	late.Close()

	var failed atomic.Bool
	go func() {
		check.in.Peek(1)
		failed.Store(true)
	}()
	expect := func(want bool, when string) {
		synctest.Wait()
		if failed.Load() != want {
			t.Errorf("%s: the health check has failed: %t, want %t", when, !want, want)
		}
	}
	check.send(healthCheck())
	expect(false, "before the last answer")
	close(checker.proceed)
	session.receive(ack)
	session.ending()
	expect(false, "before HAProxy has closed the session")
	session.Close()
	expect(true, "after HAProxy has closed the session")
	check.ending()
}

// HAProxy before 3.1 opens connections that it does not use at once. If a leaving node kept them open, HAProxy would
// spend one retry of a request on each.
func TestALeavingNodeClosesUnusedConnectionsAtOnce(t *testing.T) {
	for _, test := range []struct {
		haproxy, capabilities string
		code                  int64
	}{
		{"2.6", "pipelining,async", codeNormal},
		{"2.6 without pipelining", "async", codeNormal},
		{"with spaces", "pipelining, async, fragmentation", codeNormal},
		{"3.1", "pipelining", codeRetry},
		{"3.1 without pipelining", "", codeRetry},
	} {
		t.Run(test.haproxy, func(t *testing.T) {
			synctest.Test(t, func(t *testing.T) {
				s, _ := New(Config{Checker: oneAnHour()})
				unused := pipe(t, s)
				defer unused.Close()
				unused.send(helloOffering(test.capabilities, "2.0", 16380))
				unused.receive(agentHello)

				began := time.Now()
				go s.Stop(t.Context())
				code := unused.ending()
				if waited := time.Since(began); waited != 0 || code != test.code {
					t.Errorf("closed after %v with code %d, want at once with code %d", waited, code, test.code)
				}
			})
		})
	}
}
