package dial

import (
	"context"
	"errors"
	"net"
	"testing"
)

func TestLookupOutlivesItsCaller(t *testing.T) {
	l, err := net.Listen("tcp", "127.0.0.1:0")
	if err != nil {
		t.Fatal(err)
	}
	defer l.Close()
	_, port, _ := net.SplitHostPort(l.Addr().String())
	answers := make(chan []string)
	defer close(answers)
	d := Dialer{lookupHost: func(context.Context, string) ([]string, error) { return <-answers, nil }}

	gaveUp, cancel := context.WithCancel(t.Context())
	cancel()
	if _, err := d.TCP(gaveUp, "slow.test:"+port); !errors.Is(err, context.Canceled) {
		t.Fatalf("before the answer: %v", err)
	}
	done, _ := d.refresh("slow.test")
	answers <- []string{"127.0.0.1"}
	<-done

	// The next lookup never ends. Neither the name nor an IP address has to wait for it.
	for _, host := range []string{"slow.test", "127.0.0.1"} {
		conn, err := d.TCP(t.Context(), host+":"+port)
		if err != nil {
			t.Fatalf("%s: %v", host, err)
		}
		conn.Close()
	}
}

func TestFailedLookupIsReported(t *testing.T) {
	missing := &net.DNSError{Err: "no such host", IsNotFound: true}
	d := Dialer{lookupHost: func(context.Context, string) ([]string, error) { return nil, missing }}
	if _, err := d.TCP(t.Context(), "gone.test:1"); !errors.Is(err, missing) {
		t.Error(err)
	}
}

func TestAddressesOutlastAnOutageOfTheNameServer(t *testing.T) {
	var d Dialer
	for i, step := range []struct {
		ips  []string
		err  error
		want int
	}{
		{[]string{"127.0.0.1"}, nil, 1},
		{nil, &net.DNSError{IsTimeout: true}, 1},
		{nil, &net.DNSError{IsTemporary: true}, 1},
		{nil, &net.DNSError{IsNotFound: true}, 0},
		{nil, &net.DNSError{IsTimeout: true}, 0},
	} {
		d.lookupHost = func(context.Context, string) ([]string, error) { return step.ips, step.err }
		done, _ := d.refresh("peer.test")
		<-done
		d.mu.Lock()
		got := *d.names["peer.test"]
		d.mu.Unlock()
		if len(got.ips) != step.want || (got.err == nil) != (step.want > 0) {
			t.Errorf("step %d: got %v, %v", i, got.ips, got.err)
		}
	}
}
