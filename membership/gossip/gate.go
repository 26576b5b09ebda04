package gossip

import (
	"bufio"
	"bytes"
	"errors"
	"io"
	"net"
	"strings"
	"sync"
	"time"

	"github.com/hashicorp/memberlist"

	"github.com/ringlimit/ringlimit/membership"
	"github.com/ringlimit/ringlimit/membership/level"
)

// gate is a transport that tells outdated nodes and nodes of other clusters why they may not join. memberlist closes
// their streams without a word, as proxies do when nobody is behind them.
type gate struct {
	memberlist.Transport
	format   streamFormat
	timeout  time.Duration
	patience func() time.Duration
	// probePatience is for streams that may be probes. Joins get less, because Close waits for them.
	probePatience func() time.Duration
	refusals      *refusals
	outdated      *outdatedNodes
	keptOut       func() bool   // see Config.KeptOut
	streams       chan net.Conn // of this cluster
	packets       chan *memberlist.Packet
	sleeper       *sleeper
	udp           udpWatch
	close         sync.Once
	done          chan struct{}
}

func newGate(t memberlist.Transport, mc *memberlist.Config, d *delegate, patience func() time.Duration) *gate {
	g := &gate{
		Transport: t, format: streamFormat{cluster: mc.Label, keys: mc.Keyring}, timeout: mc.TCPTimeout,
		refusals: d.refusals, outdated: d.outdated, keptOut: d.keptOut, sleeper: d.sleeper, patience: patience,
		probePatience: scalePatience(patience, d.roster.size),
		streams:       make(chan net.Conn), packets: make(chan *memberlist.Packet), done: make(chan struct{}),
	}
	go g.accept()
	go g.filterPackets()
	return g
}

// StreamCh implements memberlist.Transport.
func (g *gate) StreamCh() <-chan net.Conn { return g.streams }

// Shutdown implements memberlist.Transport. Transports wait until somebody has taken their streams, so
// accept ends last.
func (g *gate) Shutdown() error {
	err := g.Transport.Shutdown()
	g.close.Do(func() {
		close(g.done)
		g.sleeper.stop()
	})
	return err
}

func (g *gate) accept() {
	for {
		select {
		case c := <-g.Transport.StreamCh():
			go g.admit(c)
		case <-g.done:
			return
		}
	}
}

// admit passes a stream on to memberlist, unless it comes from another cluster or an outdated node, or is too
// large.
func (g *gate) admit(stream net.Conn) {
	c := &patientConn{Conn: stream, patience: g.probePatience}
	_ = c.SetDeadline(time.Now().Add(g.timeout)) // if this fails, so does reading
	r := bufio.NewReaderSize(io.LimitReader(c, maxStreamBytes), labelHead+memberlist.LabelMaxSize+peekedBytes)
	if _, err := r.Peek(1); err != nil { // a probe of the port, or somebody who has given up
		_ = c.Close()
		return
	}
	cluster, isGossip := peekCluster(r)
	if isGossip && cluster != g.format.cluster {
		g.refusals.tellOfCaller(c.RemoteAddr().String(), errOtherCluster)
		refuse(c, g.answerToOtherCluster(cluster))
		return
	}
	if oversizedStream(r) {
		g.refusals.tellOfCaller(c.RemoteAddr().String(), errTooLarge)
		_ = c.Close()
		return
	}
	var consumed bytes.Buffer
	if isGossip && g.outdated.minLevel > 0 {
		members, err := g.readCallersList(io.TeeReader(r, &consumed))
		if isTimeout(err) { // memberlist would wait again, and answer a list that we have not seen
			_ = c.Close()
			return
		}
		if errors.Is(err, errUnknownKey) && g.isKeptOut() {
			refuse(c, keptOutAnswer())
			return
		}
		if g.outdated.refuseCaller(time.Now(), members) {
			refuse(c, g.format.errorAnswer(answerToOutdated))
			return
		}
	}
	select {
	case g.streams <- peeked{c, io.MultiReader(&consumed, r)}:
	case <-g.done:
		_ = c.Close()
	}
}

func (g *gate) isKeptOut() bool { return g.keptOut != nil && g.keptOut() }

func (g *gate) answerToOtherCluster(cluster string) []byte {
	if g.isKeptOut() {
		return keptOutAnswer()
	}
	// The answer is encrypted for a node that has our secret. A node with another secret learns that first.
	theirs := streamFormat{cluster: cluster, keys: g.format.keys}
	return theirs.errorAnswer(errOtherCluster.text)
}

// answerToOutdated is what an outdated node writes into its log when it is turned away.
var answerToOutdated = "upgrade to " + level.PreviousRelease + " first, because the node at this address " + errTooNew.text

// readCallersList reads the label and the first message of a stream of this cluster. If the message is a member
// list, it returns the living members.
func (g *gate) readCallersList(stream io.Reader) ([]membership.Member, error) {
	if g.format.cluster != "" {
		if _, err := io.CopyN(io.Discard, stream, int64(labelHead+len(g.format.cluster))); err != nil {
			return nil, err
		}
	}
	return g.format.readMembers(stream)
}

// isTimeout looks at the text of an error, because the msgpack decoder does not wrap errors.
func isTimeout(err error) bool { return err != nil && strings.HasSuffix(err.Error(), "i/o timeout") }

// refuse sends an error to a caller. It reads on until the caller has hung up, because closing the stream
// earlier could destroy the answer.
func refuse(c net.Conn, answer []byte) {
	go func() { _, _ = c.Write(answer) }()
	_, _ = io.Copy(io.Discard, c)
	_ = c.Close()
}

// peeked is a stream whose first bytes are in a buffer.
type peeked struct {
	net.Conn
	r io.Reader
}

func (p peeked) Read(b []byte) (int, error) { return p.r.Read(b) }

// Messages of memberlist, by their first byte.
const (
	pingMessage       = 0
	ackMessage        = 2
	pushPullMessage   = 6
	compoundMessage   = 7
	userMessage       = 8
	compressedMessage = 9
	encryptedMessage  = 10
	checksumMessage   = 12
	errorMessage      = 13
	labelMessage      = 244

	labelHead = 2 // labelMessage and the length of the label, before the label
)

// peekCluster returns the name of the cluster that a stream is for: its label, or "" if the stream
// begins without one. It returns false if the stream is no gossip.
func peekCluster(r *bufio.Reader) (string, bool) {
	head, err := r.Peek(1)
	if err != nil {
		return "", false
	}
	if head[0] != labelMessage {
		return "", head[0] == pingMessage || head[0] == pushPullMessage || head[0] == encryptedMessage
	}
	if head, err = r.Peek(labelHead); err != nil {
		return "", false
	}
	if head, err = r.Peek(labelHead + int(head[1])); err != nil {
		return "", false
	}
	return string(head[labelHead:]), true
}
