package client

import (
	"cmp"
	"context"
	"crypto/tls"
	"errors"
	"fmt"
	"log/slog"
	"math/rand/v2"
	"net"
	"slices"
	"strings"
	"sync"
	"sync/atomic"
	"time"

	"google.golang.org/grpc"
	"google.golang.org/grpc/codes"

	"github.com/ringlimit/ringlimit/internal/customer/keytext"
	"github.com/ringlimit/ringlimit/internal/front/backend"
	"github.com/ringlimit/ringlimit/internal/logging/logqueue"
	"github.com/ringlimit/ringlimit/internal/requests"
	"github.com/ringlimit/ringlimit/internal/requests/refundable"
	"github.com/ringlimit/ringlimit/internal/transport/batch"
	"github.com/ringlimit/ringlimit/internal/transport/wire"
	"github.com/ringlimit/ringlimit/internal/wait"
	"github.com/ringlimit/ringlimit/limit"
)

// Config configures a [Client]. Only Addresses is required.
type Config struct {
	// Addresses are the gRPC addresses of the nodes, in gRPC's syntax: host:port, dns:///name:port or
	// unix:/path. You do not have to list every node, because any node answers for the whole cluster.
	// A load balancer, or a name that resolves to several nodes, is treated as one node.
	Addresses []string
	// Timeout limits the duration of a call, unless its context ends sooner. The default is 1 second.
	// Nodes answer within their own deadline, which is 50 ms by default.
	Timeout time.Duration
	// FailFast is for programs that decide a request themselves when no node answers. Once all nodes have been
	// silent for two seconds, a check or a refund fails at once instead of waiting for Timeout. A dry run that no
	// node answers returns its error instead of being allowed, and so does Wait instead of trying again.
	FailFast bool
	// Dial opens a connection to a resolved address. If it is nil, the client dials as gRPC does. The
	// client opens up to two connections per node, one of which carries only checks.
	Dial func(ctx context.Context, address string) (net.Conn, error)
	// TLS configures connections to nodes whose gRPC port uses TLS. Add a client certificate if the
	// nodes require one. If TLS is nil, the client uses plain text.
	TLS *tls.Config
	// Token is a token from the nodes' token_file. Set it if the nodes require a token.
	Token string
	// Credentials, if not nil, returns the values to use instead of Token and TLS. The client calls it for each
	// new connection, from several goroutines. Set it to rotate a token or a CA without a restart: when a node
	// no longer accepts a token, the client reconnects.
	Credentials func() (token string, tls *tls.Config)
	// DialOptions are added to the client's own options, for example other credentials or stats
	// handlers. If any are set, all traffic uses the single connection that gRPC opens with them,
	// which costs more CPU.
	DialOptions []grpc.DialOption
	// Logger receives a message when a node cannot be reached. The same reason is logged only once. If
	// Logger is nil, nothing is logged. Calls never wait for the logger, and Close waits up to a second.
	Logger *slog.Logger
}

const defaultTimeout = time.Second

func (c Config) withDefaults() (Config, error) {
	var err error
	if c.Addresses, err = c.addresses(); err != nil {
		return c, err
	}
	c.Timeout = cmp.Or(c.Timeout, defaultTimeout)
	if c.Timeout < 0 {
		return c, errors.New("client: Timeout: is negative; it must be a duration such as 1s")
	}
	if c.Credentials == nil {
		c.Credentials = func() (string, *tls.Config) { return c.Token, c.TLS }
	}
	c.Logger = logqueue.Wrap(c.Logger)
	return c, nil
}

// Client sends checks to the nodes of a cluster. It is safe for concurrent use, and each call gets
// cheaper as more callers share one Client. Call Close when you no longer need it.
type Client struct {
	hidden

	cfg   Config
	began time.Time // of its clock
	nodes []*node
	homes *homes
	holds *holds
	ctx   context.Context // ends with Close
	stop  context.CancelFunc
	wg    sync.WaitGroup

	denied  *deniedKeys
	freezes *freezes

	latest atomic.Pointer[node] // that was picked
	picks  atomic.Uint64

	waiting wait.Loop // the callers of Wait
}

// hidden lets package limiter wait in groups, without adding to the methods that programs see.
type hidden = backend.Hidden

// New returns a client and starts connecting to all nodes in the background. Until the first
// connection succeeds, calls wait for it, up to their timeout.
func New(cfg Config) (*Client, error) {
	cfg, err := cfg.withDefaults()
	if err != nil {
		return nil, err
	}
	c := &Client{cfg: cfg, began: time.Now(), denied: newDeniedKeys(), freezes: newFreezes()}
	c.ctx, c.stop = context.WithCancel(context.Background())
	for _, address := range cfg.Addresses {
		c.nodes = append(c.nodes, newNode(c, address))
	}
	c.homes, c.holds = newHomes(c.nodes), newHolds(c)
	c.hidden = backend.Hide(backend.NoLocal{}, acquirer{c})
	c.waiting = wait.Loop{Acquirer: acquirer{c}, Sleep: c.sleep, MostOpen: wait.MostOpen}
	if !cfg.FailFast {
		c.waiting.SitsOut = requests.IsOutage
	}
	c.wg.Go(func() { c.holds.run(c.ctx) })
	c.wg.Go(c.keepPulse)
	for _, n := range c.nodes {
		c.wg.Go(func() { n.run(c.ctx) })
	}
	return c, nil
}

// Close settles any remaining holds at their estimates, and waits up to Config.Timeout for the
// nodes to receive all costs. It then fails the calls in progress and waits for all of the client's
// goroutines to exit.
func (c *Client) Close() {
	c.holds.close()
	c.stop()
	c.wg.Wait()
	logqueue.Flush(c.cfg.Logger)
}

// now is the client's clock, in nanoseconds.
func (c *Client) now() int64 { return int64(time.Since(c.began)) }

// Check asks a node to decide req, and to charge it unless req.Peek is set. The request is never
// retried. A denial is a verdict, not an error. See the package's error variables for the errors that
// Check returns.
//
// A request whose own limit is a dry run is allowed at once unless it is banned, even if no node answers.
// The verdict's Limits show what the limit would have decided.
func (c *Client) Check(ctx context.Context, req limit.Request) (limit.Verdict, error) {
	if req.Holds == nil {
		return c.check(ctx, req)
	}
	req.AsRuled = true
	if refundable.Marked(ctx) {
		return c.checkRefundable(ctx, req)
	}
	return req.Holds.Collect(c.Reserve(ctx, req))
}

// check is Check for a request that holds nothing.
func (c *Client) check(ctx context.Context, req limit.Request) (limit.Verdict, error) {
	v, err := c.call(ctx, &req, check)
	return c.allowUnanswered(ctx, &req, v, err)
}

func (c *Client) call(ctx context.Context, req *limit.Request, k kind) (v limit.Verdict, err error) {
	c.awaitThaw(ctx)
	if err := cmp.Or(prepare(req), ctx.Err()); err != nil {
		return v, err
	}
	began := c.now()
	deadline := c.deadlineFrom(ctx, began)
	// A node that goes gives back what it has not sent; others may do so too.
	for range len(c.nodes) + 1 {
		n := c.homes.ownerOf(req)
		if n == nil {
			n = c.pick()
		}
		if n == nil || c.givesUpOn(n) {
			break
		}
		if err = n.ask(ctx, req, k, deadline, &v); err == errNotSent {
			continue
		}
		if err == nil && !v.Allowed {
			c.denied.add(req.Key)
		}
		c.homes.learn(req, n, &v) // after an error the key has no home
		if err == nil {
			return v, nil
		}
		if !k.refund {
			return v, c.checkError(n, req.Key, began, deadline, err)
		}
		err = refundError(err)
		if err == errOverdue {
			err = c.overdueError(n)
		}
		return v, err
	}
	return v, c.nobody()
}

// release sends the callers that wait for nodes that still connect to one that is up, if there
// is one.
func (c *Client) release() {
	if !slices.ContainsFunc(c.nodes, func(n *node) bool { return n.is(batch.Up) }) {
		return
	}
	for _, n := range c.nodes {
		n.calls.GiveBack()
	}
}

// nobody is why there is no node to ask.
func (c *Client) nobody() error {
	if c.ctx.Err() != nil {
		return ErrClosed
	}
	if err := c.outdatedError(); err != nil {
		return err
	}
	err := c.because(ErrUnavailable)
	if slices.ContainsFunc(c.nodes, (*node).lacksDescriptors) {
		return busyError{err}
	}
	return c.markIfRefused(err)
}

// outdatedError returns the error of a call that no node could take because the nodes are too old, and otherwise nil. It is
// not an outage, so that nobody allows the request instead. But if the client has used a newer node, that node's absence is one.
func (c *Client) outdatedError() error {
	var err error
	for _, n := range c.nodes {
		switch {
		case n.outdated.Load():
			err = &NodeError{codes.Unimplemented, n.address + " " + errOutdated.Error()}
		case n.hasConnected.Load():
			return nil
		}
	}
	return err
}

// markIfRefused marks the error of a call that found no connection, if a node has refused the client's credentials.
func (c *Client) markIfRefused(err error) error {
	if slices.ContainsFunc(c.nodes, func(n *node) bool { return n.refuses.Load() }) {
		return refusedError{err}
	}
	return err
}

// givesUpOn reports whether a call fails at once, although n is the best node to ask; see Config.FailFast.
func (c *Client) givesUpOn(n *node) bool {
	if !c.cfg.FailFast || n.rank() != hangs {
		return false
	}
	// A flood can delay the answers for a while, and must not look like an outage.
	return n.liveness.silence(c.now()) >= floodSilence
}

// overdueError returns the error for a call that ran out of time before it was sent to n.
func (c *Client) overdueError(n *node) error {
	if n.is(batch.Up) {
		return c.because(errOverdue)
	}
	return cmp.Or(c.outdatedError(), c.markIfRefused(c.because(errNoConnection)))
}

// because wraps err with the nodes that cannot be asked, and why each cannot.
func (c *Client) because(err error) error {
	var reasons []string
	for _, n := range c.nodes {
		if n.answers() {
			continue
		}
		if len(reasons) == maxReasons {
			reasons = append(reasons, "…")
			break
		}
		reasons = append(reasons, n.address+": "+n.reason())
	}
	if reasons == nil {
		return err
	}
	return fmt.Errorf("%w: %s", err, strings.Join(reasons, "; "))
}

// maxReasons bounds how many nodes an error names.
const maxReasons = 5

// prepare hashes a key that cannot be sent as it is. It refuses what a node would refuse, which saves a round trip.
func prepare(req *limit.Request) error {
	keytext.FitRequest(req)
	if err := requests.Validate(req); err != nil {
		return err
	}
	if wire.MaxCallSize(req) > wire.MaxCallBytes {
		return &limit.InputError{Field: "attributes", Problem: "and tier are over 64 KiB together; make them shorter"}
	}
	return nil
}

// deadline is when a call is given up, by the client's clock.
func (c *Client) deadline(ctx context.Context) int64 { return c.deadlineFrom(ctx, c.now()) }

func (c *Client) deadlineFrom(ctx context.Context, began int64) int64 {
	deadline := began + int64(c.cfg.Timeout)
	if d, ok := ctx.Deadline(); ok {
		deadline = min(deadline, int64(d.Sub(c.began)))
	}
	return deadline
}

// Callers whose keys have no known home keep together: what they ask together shares its
// messages, on the way to the node and from there to the owners. Spread evenly over three
// nodes, the same calls would take three times the messages.
const (
	crowd = 256  // calls that a node may owe before others are asked, too
	turn  = 1024 // calls after which another node has its turn
)

// pick is the node that was picked last, while it has a crowd that is neither gone
// nor too large, and for one turn. Then another one is chosen.
func (c *Client) pick() *node {
	if n := c.latest.Load(); n != nil && c.picks.Add(1)%turn != 0 && n.gathers() {
		return n
	}
	n := c.choose()
	c.latest.Store(n)
	return n
}

func (n *node) gathers() bool {
	owed := n.calls.Load()
	return 0 < owed && owed < crowd && n.answers()
}

// choose takes the node of two random ones that owes fewer answers: nodes that are
// slow get less, and no node is chosen by all clients at once. If neither answers it is
// any that does, or else one that is connected, or is being connected; nil: none.
func (c *Client) choose() *node {
	n := len(c.nodes)
	i := rand.IntN(n)
	one, other := c.nodes[i], c.nodes[i]
	if n > 1 {
		other = c.nodes[(i+1+rand.IntN(n-1))%n]
	}
	switch oneDoes, otherDoes := one.answers(), other.answers(); {
	case oneDoes && (!otherDoes || one.calls.Load() <= other.calls.Load()):
		return one
	case otherDoes:
		return other
	}
	best, its := (*node)(nil), cannotBeAsked
	for k := range n {
		candidate := c.nodes[(i+k)%n]
		if r := candidate.rank(); r > its {
			best, its = candidate, r
		}
	}
	return best
}
