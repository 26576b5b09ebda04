package gossip

import (
	"bufio"
	"crypto/aes"
	"crypto/cipher"
	"encoding/binary"
	"io"
	"net"
	"sync"
	"time"

	"github.com/hashicorp/memberlist"
)

// gate is a transport that tells nodes of other clusters why they may not join. memberlist closes
// their streams without a word, as proxies do when nobody is behind them.
type gate struct {
	memberlist.Transport
	cluster  string
	keys     *memberlist.Keyring // nil: gossip is in plain text
	timeout  time.Duration
	patience func() time.Duration
	// probePatience is for streams that may be probes. Joins get less, because Close waits for them.
	probePatience func() time.Duration
	refusals      *refusals
	streams       chan net.Conn // of this cluster
	packets       chan *memberlist.Packet
	close         sync.Once
	done          chan struct{}
}

func newGate(t memberlist.Transport, mc *memberlist.Config, r *refusals, patience func() time.Duration, members func() int) *gate {
	g := &gate{
		Transport: t, cluster: mc.Label, keys: mc.Keyring, timeout: mc.TCPTimeout, refusals: r, patience: patience,
		probePatience: scalePatience(patience, members),
		streams:       make(chan net.Conn), packets: make(chan *memberlist.Packet), done: make(chan struct{}),
	}
	go g.accept()
	if g.keys == nil {
		go g.filterPackets()
	}
	return g
}

// StreamCh implements memberlist.Transport.
func (g *gate) StreamCh() <-chan net.Conn { return g.streams }

// Shutdown implements memberlist.Transport. Transports wait until somebody has taken their streams, so
// accept ends last.
func (g *gate) Shutdown() error {
	err := g.Transport.Shutdown()
	g.close.Do(func() { close(g.done) })
	return err
}

func (g *gate) accept() {
	for {
		select {
		case c := <-g.Transport.StreamCh():
			go g.admit(&patientConn{Conn: c, patience: g.probePatience})
		case <-g.done:
			return
		}
	}
}

// admit passes a stream on to memberlist, unless it comes from a node of another cluster or is too large.
func (g *gate) admit(c net.Conn) {
	_ = c.SetDeadline(time.Now().Add(g.timeout)) // if this fails, so does reading
	r := bufio.NewReaderSize(io.LimitReader(c, maxStreamBytes), labelHead+memberlist.LabelMaxSize+peekedBytes)
	if _, err := r.Peek(1); err != nil { // a probe of the port, or somebody who has given up
		_ = c.Close()
		return
	}
	if cluster, ok := peekCluster(r); ok && cluster != g.cluster {
		g.refuse(c, cluster)
		return
	}
	if oversizedStream(r) {
		g.refusals.tellOfCaller(c.RemoteAddr().String(), errTooLarge)
		_ = c.Close()
		return
	}
	select {
	case g.streams <- peeked{c, r}:
	case <-g.done:
		_ = c.Close()
	}
}

// refuse answers a node of another cluster. It reads on until that node has hung up: to close the
// stream earlier could destroy the answer.
func (g *gate) refuse(c net.Conn, cluster string) {
	g.refusals.tellOfCaller(c.RemoteAddr().String(), errOtherCluster)
	go func() { _, _ = c.Write(g.errorAnswer(errOtherCluster.text, cluster)) }()
	_, _ = io.Copy(io.Discard, c)
	_ = c.Close()
}

// peeked is a stream whose first bytes are in a buffer.
type peeked struct {
	net.Conn
	r *bufio.Reader
}

func (p peeked) Read(b []byte) (int, error) { return p.r.Read(b) }

// Messages of memberlist, by their first byte.
const (
	pingMessage       = 0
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

// errorAnswer returns the message with which memberlist answers that something is wrong: {Error: text}
// as msgpack. It is encrypted for a node with our secret in the other cluster; one with another secret
// learns that first. text has less than 32 bytes.
func (g *gate) errorAnswer(text, cluster string) []byte {
	const mapOfOne, shortString = 0x81, 0xa0
	answer := append([]byte{errorMessage, mapOfOne, shortString | byte(len("Error"))}, "Error"...)
	answer = append(append(answer, shortString|byte(len(text))), text...)
	if g.keys == nil {
		return answer
	}
	block, err := aes.NewCipher(g.keys.GetPrimaryKey())
	if err != nil {
		return nil // the ring takes no such key
	}
	aead, err := cipher.NewGCMWithRandomNonce(block)
	if err != nil {
		return nil // only for other ciphers
	}
	const version = 1
	head := binary.BigEndian.AppendUint32([]byte{encryptedMessage}, uint32(1+len(answer)+aead.Overhead()))
	authenticated := append(head[:len(head):len(head)], cluster...)
	return aead.Seal(append(head, version), nil, answer, authenticated)
}
