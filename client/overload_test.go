package client_test

import (
	"context"
	"errors"
	"net"
	"syscall"
	"testing"
	"testing/synctest"
	"time"

	"github.com/ringlimit/ringlimit/client"
	"github.com/ringlimit/ringlimit/front"
	"github.com/ringlimit/ringlimit/internal/testkit/bubble"
	"github.com/ringlimit/ringlimit/limit"
)

func expectTimeout(t *testing.T, when string, done <-chan error, overloaded bool) {
	t.Helper()
	if err := <-done; !errors.Is(err, client.ErrTimeout) || front.IsOverloaded(err) != overloaded {
		t.Fatalf("%s: got %v, want a timeout with IsOverloaded %v", when, err, overloaded)
	}
}

func TestTimeoutsTellABusyNodeFromAHungNode(t *testing.T) {
	bubble.Test(t, func(t *testing.T) {
		n := newNodes(t)
		counters := perMinute(t, 10)
		defer gate(counters)()
		for _, name := range []string{"a", "b", "c"} {
			n.start(name, counters)
		}
		c := n.client("a")
		slow := limit.Request{Key: "slow"}
		expectTimeout(t, "the node answers nothing", ask(c, slow), false)

		done := ask(c, slow)
		time.Sleep(900 * time.Millisecond)
		<-ask(c, key(1))
		expectTimeout(t, "the node answers other calls", done, true)

		short, cancel := context.WithTimeout(t.Context(), 100*time.Millisecond)
		defer cancel()
		time.AfterFunc(90*time.Millisecond, func() { ask(c, key(1)) })
		if _, err := c.Check(short, slow); !errors.Is(err, context.DeadlineExceeded) || !front.IsOverloaded(err) {
			t.Errorf("after the context's deadline, %v is not overload", err)
		}

		c = n.client("a", "b", "c")
		synctest.Wait()
		flood := func(when string, overloaded bool) {
			var calls []<-chan error
			for range 900 { // enough to reach every node
				calls = append(calls, ask(c, slow))
				synctest.Wait()
			}
			for _, done := range calls {
				expectTimeout(t, when, done, overloaded)
			}
		}
		flood("a second of silence in a flood", true)
		flood("two seconds of silence in a flood", false)
	})
}

func TestADeniedKeyNeedsALongerSilence(t *testing.T) {
	bubble.Test(t, func(t *testing.T) {
		n := newNodes(t)
		counters := perMinute(t, 1)
		resume := make(chan struct{})
		defer close(resume)
		counters.before = func(req limit.Request) error {
			if counters.times(req.Key) > 2 {
				<-resume
			}
			return nil
		}
		n.start("a", counters)
		c := n.client("a")
		<-ask(c, key(1))
		<-ask(c, key(1))
		expectTimeout(t, "a second of silence", ask(c, key(1)), true)
		expectTimeout(t, "two seconds of silence", ask(c, key(1)), false)
	})
}

func TestOwnShortageIsOverload(t *testing.T) {
	if !front.IsOverloaded(client.ErrOverloaded) {
		t.Error("a full queue is not overload")
	}
	for cause, want := range map[error]bool{syscall.EMFILE: true, syscall.ECONNREFUSED: false} {
		bubble.Test(t, func(t *testing.T) {
			dial := func(context.Context, string) (net.Conn, error) { return nil, cause }
			c, err := client.New(client.Config{Addresses: []string{"passthrough:///a"}, Dial: dial})
			if err != nil {
				t.Fatal(err)
			}
			defer c.Close()
			_, err = c.Check(t.Context(), key(1))
			if !errors.Is(err, client.ErrUnavailable) || front.IsOverloaded(err) != want {
				t.Errorf("got %v, want ErrUnavailable with IsOverloaded %v", err, want)
			}
		})
	}
}
