// Package dial connects to hosts by name even when a lookup takes longer than a caller may wait. That happens
// when the first name server is down: the resolver waits 5 seconds before it asks the next one, and a caller
// that gives up after a second would never connect.
package dial

import (
	"cmp"
	"context"
	"errors"
	"net"
	"net/netip"
	"strings"
	"sync"
	"time"
)

// patience is how long a dial waits for a lookup if it has the addresses of an earlier lookup.
const patience = 100 * time.Millisecond

// Dialer lets a lookup finish after its caller has given up, and keeps the addresses for the next caller. The
// zero value is ready for use. It is safe for concurrent use.
type Dialer struct {
	lookupHost func(ctx context.Context, host string) ([]string, error) // nil: the system's resolver

	mu    sync.Mutex
	names map[string]*name
}

// name is what is known about a host name.
type name struct {
	ips     []string      // from the latest lookup that a name server answered
	err     error         // of the latest lookup
	running chan struct{} // closed when the running lookup ends; nil: none is running
}

// TCP is DialContext for TCP.
func (d *Dialer) TCP(ctx context.Context, address string) (net.Conn, error) {
	return d.DialContext(ctx, "tcp", address)
}

// DialContext is like the method of net.Dialer.
func (d *Dialer) DialContext(ctx context.Context, network, address string) (net.Conn, error) {
	host, port, _ := net.SplitHostPort(address)
	if _, err := netip.ParseAddr(host); err == nil || host == "" || strings.HasPrefix(network, "unix") {
		return new(net.Dialer).DialContext(ctx, network, address)
	}
	ips, err := d.resolve(ctx, host)
	for i, ip := range ips {
		var dialer net.Dialer
		deadline, limited := ctx.Deadline()
		if limited { // a silent address must leave time for the others
			dialer.Timeout = time.Until(deadline) / time.Duration(len(ips)-i)
		}
		conn, dialErr := dialer.DialContext(ctx, network, net.JoinHostPort(ip, port))
		if dialErr == nil {
			return conn, nil
		}
		err = cmp.Or(err, dialErr)
	}
	return nil, err
}

// resolve returns at least one address, or an error.
func (d *Dialer) resolve(ctx context.Context, host string) ([]string, error) {
	done, earlier := d.refresh(host)
	var impatient <-chan time.Time
	if len(earlier) > 0 {
		impatient = time.After(patience)
	}
	select {
	case <-impatient:
		return earlier, nil
	case <-ctx.Done():
		return nil, &net.DNSError{Err: "the name server has not answered yet", Name: host, IsTimeout: true, UnwrapErr: ctx.Err()}
	case <-done:
	}
	d.mu.Lock()
	defer d.mu.Unlock()
	return d.names[host].ips, d.names[host].err
}

// refresh starts a lookup unless one is running, and returns the addresses that are known meanwhile.
func (d *Dialer) refresh(host string) (done <-chan struct{}, earlier []string) {
	d.mu.Lock()
	defer d.mu.Unlock()
	if d.names == nil {
		d.names = map[string]*name{}
	}
	if d.names[host] == nil {
		d.names[host] = new(name)
	}
	entry := d.names[host]
	if entry.running == nil {
		entry.running = make(chan struct{})
		go d.lookUp(host, entry)
	}
	return entry.running, entry.ips
}

// lookUp ends by the resolver's own timeouts.
func (d *Dialer) lookUp(host string, entry *name) {
	lookupHost := d.lookupHost
	if lookupHost == nil {
		lookupHost = net.DefaultResolver.LookupHost
	}
	ips, err := lookupHost(context.Background(), host)
	d.mu.Lock()
	defer d.mu.Unlock()
	close(entry.running)
	if len(entry.ips) > 0 && isOutage(err) {
		ips, err = entry.ips, nil
	}
	*entry = name{ips: ips, err: err}
}

// isOutage reports whether a lookup failed because of the name servers. The host is then probably still at its
// earlier addresses.
func isOutage(err error) bool {
	failure, ok := errors.AsType[*net.DNSError](err)
	return ok && !failure.IsNotFound
}
