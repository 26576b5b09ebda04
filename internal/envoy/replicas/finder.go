package replicas

import (
	"context"
	"errors"
	"maps"
	"math/rand/v2"
	"net"
	"slices"
	"sync"
	"time"
)

// Finder looks for replicas, and remembers for a moment which of them serve. It is safe for concurrent use.
type Finder struct {
	// Service is the host:port of the load balancer. Only Find needs it.
	Service string
	// Port is the gRPC port of each replica.
	Port string
	// TLS says that the gRPC port speaks TLS.
	TLS bool
	// Dial connects to a gRPC port. Default: TCP.
	Dial func(ctx context.Context, address string) (net.Conn, error)

	mu   sync.Mutex
	seen map[string]sighting // by host
}

// sighting is the latest answer of a replica.
type sighting struct {
	serves bool
	at     time.Time
}

const (
	// tries is how many connections Find makes. One may lead to the node itself, or to a replica of another
	// program while the image changes.
	tries = 4
	// findTime is how long a replica has to answer through the load balancer, and directTime how long it has
	// at its own address. Neither includes looking up a name.
	findTime   = 2 * time.Second
	directTime = time.Second
	// rememberTime is how long an answer counts. A load balancer may miss a replica several times in a row.
	rememberTime = 6 * time.Second
)

// Find returns the hosts of some replicas behind the load balancer, and of those that served a moment ago.
func (f *Finder) Find(ctx context.Context) ([]string, error) {
	hosts, err := f.askService(ctx)
	for host, last := range f.recent() {
		if last.serves {
			hosts = append(hosts, host)
		}
	}
	if len(hosts) == 0 {
		return nil, err
	}
	slices.Sort(hosts)
	return slices.Compact(hosts), nil
}

func (f *Finder) askService(ctx context.Context) ([]string, error) {
	name, port, _ := net.SplitHostPort(f.Service)
	ips, err := net.DefaultResolver.LookupHost(ctx, name)
	if err != nil {
		return nil, err
	}
	ctx, cancel := context.WithTimeout(ctx, findTime)
	defer cancel()
	var found [tries]string
	var errs [tries]error
	var asking sync.WaitGroup
	first := rand.N(len(ips)) // a headless service has an address for each replica
	for i := range tries {
		asking.Go(func() { found[i], errs[i] = f.note(ctx, net.JoinHostPort(ips[(first+i)%len(ips)], port)) })
	}
	asking.Wait()
	return slices.DeleteFunc(found[:], func(host string) bool { return host == "" }), errs[0]
}

var errUnknown = errors.New("no instance has answered for this host")

// Serves reports whether the replica that gossips at host serves. It asks the replica directly. If that
// fails, the replica's latest answer counts for a few seconds.
func (f *Finder) Serves(ctx context.Context, host string) (bool, error) {
	ctx, cancel := context.WithTimeout(ctx, directTime)
	defer cancel()
	_, err := f.note(ctx, net.JoinHostPort(host, f.Port))
	last, known := f.recent()[host]
	if !known {
		return false, errors.Join(errUnknown, err)
	}
	return last.serves, nil
}

// note asks the replica at an address, remembers its answer, and returns the host at which it gossips.
func (f *Finder) note(ctx context.Context, address string) (string, error) {
	reply, err := f.ask(ctx, address)
	if err != nil {
		return "", err
	}
	f.mu.Lock()
	defer f.mu.Unlock()
	if f.seen == nil {
		f.seen = map[string]sighting{}
	}
	f.seen[reply.host] = sighting{reply.serves, time.Now()}
	return reply.host, nil
}

// recent returns the answers that still count, and forgets the others.
func (f *Finder) recent() map[string]sighting {
	f.mu.Lock()
	defer f.mu.Unlock()
	maps.DeleteFunc(f.seen, func(_ string, last sighting) bool { return time.Since(last.at) >= rememberTime })
	return maps.Clone(f.seen)
}
