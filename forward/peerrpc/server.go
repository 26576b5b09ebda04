package peerrpc

import (
	"context"
	"crypto/tls"
	"errors"
	"io"
	"log/slog"
	"net"
	"sync"
	"sync/atomic"
	"time"

	"google.golang.org/grpc"
	"google.golang.org/grpc/codes"
	"google.golang.org/grpc/status"

	"github.com/ringlimit/ringlimit/forward/peerrpc/peerpb"
	"github.com/ringlimit/ringlimit/forward/peerrpc/rulesrpc"
	"github.com/ringlimit/ringlimit/forward/peerrpc/transferrpc"
	"github.com/ringlimit/ringlimit/internal/algorithm"
	"github.com/ringlimit/ringlimit/internal/lease/borrow"
	"github.com/ringlimit/ringlimit/internal/transport/dataconn"
	"github.com/ringlimit/ringlimit/internal/transport/grpcguard"
	"github.com/ringlimit/ringlimit/membership"
	"github.com/ringlimit/ringlimit/membership/bootstrap"
	"github.com/ringlimit/ringlimit/owner"
	"github.com/ringlimit/ringlimit/owner/transfer"
)

// Decider is what a server decides with: an *owner/driver.Driver.
type Decider interface {
	// DecideFrame decides the calls in order, into results of the same length.
	// Their errors are owner.ErrFull, *transfer.NotMine, or owner.ErrLater: then
	// late.Answer(frame, i, …) follows, unless the deadline passes first. Both
	// times are in Unix nanoseconds. It does not wait, and does not keep calls.
	DecideFrame(now, deadline int64, calls []owner.Call, results []owner.Result, late owner.Late, frame uint64)
	Rule(id algorithm.RuleID) *algorithm.Rule
	// Epoch is raised before this node decides again after it had to stop, because
	// it stood still or lost the others. What was asked before that is refused.
	Epoch() uint64
	// NotMine refuses a call that was not counted, and hints at nobody.
	NotMine() error
}

// ServerConfig is what a Server needs. All fields but Boot, Lender, Borrow, Part, Forget, Flush, Restore, Counters, Holds, Rules, StoreRules, List, Reach, Report and MergeHistory are required.
type ServerConfig struct {
	Self    membership.NodeID
	Boot    membership.BootID       // 0: calls that are meant for any process with this name are accepted
	Admits  func(token string) bool // whether who shows it belongs to the cluster
	Decider Decider
	Lender  Lender
	// Borrow is [Pool.Borrow]. Nil: requests for a counter that has yet to arrive here get no reply.
	Borrow func(ctx context.Context, from membership.NodeID, requests []borrow.Request) ([]*borrow.Reply, error)
	// Part returns this region's part of the global rule that has this counter and this ID, or nil. A Lender needs it.
	Part func(counter []byte, whole algorithm.RuleID) *algorithm.Rule
	// Forget drops what this node remembers of counters that were reset.
	Forget func([]owner.ID)
	// Flush returns when this node's changed counters are on disk.
	Flush func(context.Context) error
	// Restore merges a block of counters from a backup. Nil: this node restores none.
	Restore func(ctx context.Context, block []byte, repeated bool) error
	// Counters returns a page of a partition's counters, or a *transfer.NotMine.
	Counters func(seed owner.Seed, partition int, from owner.Cursor) (owner.Page, error)
	// Search returns a customer's counters. If it is nil, this node does not search its counters.
	Search func(context.Context, *peerpb.SearchRequest) *peerpb.SearchResponse
	// Holds answers what peers say of holds. Nil: this node knows none.
	Holds Holds
	// Keeper answers for the holds that this node keeps for callers in other processes. Nil: it adopts none.
	Keeper Keeper
	// Receive takes a peer's message about counters that change hands. It is
	// called from three goroutines for each peer, and what the peer sends next on the same
	// stream waits until it returns. It may call Pool.Send. It must not keep any part of a
	// Replicate or a ReplicateReply, whose memory is used again.
	Receive func(from membership.NodeID, boot membership.BootID, m transfer.Message)
	// Rules gives rules to peers that lack them. Nil: there are none to give.
	Rules rulesrpc.Giver
	// StoreRules fetches a peer's rules, and returns when they are stored.
	StoreRules func(ctx context.Context, from membership.NodeID) error
	// List is the members that this node remembers. Nil: it remembers none.
	List func() bootstrap.List
	// Reach connects to a peer's own port, as Pool.Connect does. Nil: peers are told that they are
	// reached.
	Reach func(ctx context.Context, from membership.NodeID, boot membership.BootID) error
	// Report returns this node's status report; see [Pool.Report]. Nil: it does not.
	Report func(allDenied bool) ([]byte, error)
	// MergeHistory takes the history that a member sends with [Pool.ExchangeHistory]. Nil: it is ignored.
	MergeHistory func(history []byte) error
	// TLS is required of every caller. Only tests leave it nil.
	TLS *tls.Config
	// Partitions, Seed and Partition say where a counter belongs. A peer's word
	// is not taken for it.
	Partitions int
	Seed       *owner.SharedSeed
	Partition  func(hash uint64) int
	Now        func() int64
	Logger     *slog.Logger
}

// Server answers the calls of the other nodes and receives what they say about counters and
// rules. It decides or says "not mine"; it never forwards.
type Server struct {
	peerpb.UnimplementedPeerServer
	cfg      ServerConfig
	self     atomic.Pointer[membership.NodeID] // cfg.Self, until Rename
	grpc     *grpc.Server
	data     *dataconn.Acceptor
	refusals refusals
	receipts receiptLogs
	giving   sync.WaitGroup // of rules
	reaching sync.Map       // the peers to which this node connects just now, by membership.NodeID

	stopping context.Context // ends with Stop
	stop     context.CancelFunc
}

// NewServer makes a server that listens to nobody yet.
func NewServer(cfg ServerConfig) *Server {
	s := &Server{
		cfg:      cfg,
		refusals: refusals{log: cfg.Logger},
	}
	s.stopping, s.stop = context.WithCancel(context.Background())
	s.data = dataconn.NewAcceptor(dataconn.AcceptorConfig{
		Bounds: dataBounds(maxFrame + headBytes), TLS: cfg.TLS, Lifetime: 2 * RenewEvery, Refused: s.refusals.tellOfTLS,
		HandshakeTimeout: handshakeTimeout, Stopping: s.stopping,
	})
	s.grpc = grpc.NewServer(append(serverOptions(), grpc.Creds(s.data))...)
	s.Rename(cfg.Self)
	admit := func(ctx context.Context) error {
		_, err := s.admit(ctx)
		return err
	}
	guarded := grpcguard.New(s.grpc, grpcguard.Config{Codec: serverCodec(), MaxBytes: maxReceived, Admit: admit})
	peerpb.RegisterPeerServer(guarded, s)
	return s
}

// Rename gives this node another name. Streams that are meant for the old one are refused from now
// on.
func (s *Server) Rename(self membership.NodeID) { s.self.Store(&self) }

// Serve answers on l until Stop, and then returns nil. It closes l.
func (s *Server) Serve(l net.Listener) error {
	if err := s.grpc.Serve(l); !errors.Is(err, grpc.ErrServerStopped) {
		return err
	}
	return nil
}

// goawayTime is how long Stop waits for the peers to end their streams. They need a round
// trip; a peer that hangs would hold the node up for ever.
const goawayTime = 2 * time.Second

// Stop asks all peers to send no more, answers what they have asked, takes what they have
// sent, and returns when every goroutine has ended. It breaks off what is left when ctx
// ends, or after two seconds.
func (s *Server) Stop(ctx context.Context) {
	ctx, cancel := context.WithTimeout(ctx, goawayTime)
	defer cancel()
	broken := make(chan struct{})
	inTime := context.AfterFunc(ctx, func() { s.grpc.Stop(); close(broken) })
	s.stop()
	s.grpc.GracefulStop()
	if !inTime() {
		<-broken
	}
	s.giving.Wait()
}

// atStop calls goaway, from another goroutine, if the server stops while a stream is served.
// end is to be called when it is not any more.
func (s *Server) atStop(goaway func()) (end func()) {
	said := make(chan struct{})
	before := context.AfterFunc(s.stopping, func() { defer close(said); goaway() })
	return func() {
		if !before() {
			<-said
		}
	}
}

// Checks implements the peer protocol: one frame after the other, on a data connection if the
// caller wants one.
func (s *Server) Checks(stream grpc.BidiStreamingServer[peerpb.Frame, peerpb.Frame]) error {
	from, err := s.admit(stream.Context())
	if err != nil {
		return err
	}
	a := newAnswerer(&s.cfg)
	defer s.offerReceipts(stream.Context(), a.receipts)()
	a.receiveTransfer = s.transferReceiver(from)
	return s.ended(stream, s.data.Serve(stream, welcome(), func(m dataconn.Messages) error { return s.answer(a, m) }))
}

func (s *Server) answer(a *answerer, m dataconn.Messages) error {
	a.frames.Messages = m
	a.poster = dataconn.PosterOf(m)
	defer s.atStop(a.goaway)()
	return a.run()
}

// Transfer implements the peer protocol: one message after the other.
func (s *Server) Transfer(stream grpc.BidiStreamingServer[peerpb.TransferMessage, peerpb.Goaway]) error {
	from, err := s.admit(stream.Context())
	if err != nil {
		return err
	}
	if err := stream.SendHeader(welcome()); err != nil {
		return err
	}
	defer s.atStop(func() { _ = stream.Send(&peerpb.Goaway{}) })() // fails only with the stream
	return s.ended(stream, transferrpc.Receive(stream, s.counters(), func(m transfer.Message) { s.receive(from, m) }))
}

func (s *Server) counters() *transferrpc.Counters {
	return &transferrpc.Counters{Partitions: s.cfg.Partitions, Seed: s.cfg.Seed, Partition: s.cfg.Partition, Rule: s.cfg.Decider.Rule}
}

// admit refuses strangers.
func (s *Server) admit(ctx context.Context) (caller, error) {
	c, err := identify(ctx, *s.self.Load(), s.cfg.Boot, s.cfg.Admits)
	if err != nil && err != errOtherProcess { // which is normal after a restart, until gossip has reached the caller
		s.refusals.tell(ctx, err)
	}
	return c, err
}

// admitTo is admit for an optional service. If this node does not offer it, the error says that the node does not do what.
func (s *Server) admitTo(ctx context.Context, offered bool, what string) (caller, error) {
	c, err := s.admit(ctx)
	if err == nil && !offered {
		return c, status.Error(codes.Unimplemented, "this node does not "+what)
	}
	return c, err
}

// ended is how a stream ends that was served so far. If that is for what the peer has sent, it
// is logged.
func (s *Server) ended(stream grpc.ServerStream, err error) error {
	if err == io.EOF {
		return nil
	}
	bad := errors.Is(err, errBadFrame)
	switch status.Code(err) {
	case codes.InvalidArgument, codes.ResourceExhausted, codes.Internal: // the latter two by gRPC: it was too large, or no message
		bad = true
	}
	if bad {
		s.refusals.tell(stream.Context(), err)
	}
	if errors.Is(err, errBadFrame) {
		return status.Error(codes.InvalidArgument, err.Error())
	}
	return err
}
