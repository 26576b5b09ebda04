package gossip

import (
	"bufio"
	"bytes"
	"crypto/aes"
	"crypto/cipher"
	"encoding/binary"
	"errors"
	"fmt"
	"io"
	"net/netip"
	"time"

	"github.com/hashicorp/go-msgpack/v2/codec"
	"github.com/hashicorp/memberlist"

	"github.com/ringlimit/ringlimit/membership"
)

// When two nodes meet, memberlist sends its own member list before it looks at the other node's list. It has no
// hook between those steps. So this file reads and writes the messages of that exchange, which lets a node
// look at a cluster before the cluster learns of the node.

// streamFormat encodes and decodes the messages of one cluster on memberlist's streams.
type streamFormat struct {
	cluster string
	keys    *memberlist.Keyring // nil if gossip is in plain text
}

// listHeader begins a push/pull message. Nodes entries and UserStateLen bytes follow it.
type listHeader struct {
	Nodes        int
	UserStateLen int
	Join         bool
}

// listEntry has the fields that we need of an entry in a push/pull message.
type listEntry struct {
	Name  string
	Addr  []byte
	Port  uint16
	Meta  []byte
	State memberlist.NodeStateType
}

// errNoList means that a message is not a member list that this node can read.
var errNoList = errors.New("the message is not a member list")

// errUnknownKey is errNoList for a message that none of this node's keys can decrypt.
var errUnknownKey = fmt.Errorf("%w: it is encrypted with another key", errNoList)

const (
	encryptedHead     = 1 + 4 // encryptedMessage and the length of the rest
	encryptionVersion = 1     // AES-GCM without padding
)

// askForMembers returns the living members that the node at addr knows. It sends an empty list, so the node
// learns nothing.
func (f streamFormat) askForMembers(t memberlist.Transport, addr netip.AddrPort, timeout time.Duration) ([]membership.Member, error) {
	conn, err := t.DialTimeout(addr.String(), timeout)
	if err != nil {
		return nil, err
	}
	defer func() { _ = conn.Close() }()
	if err := conn.SetDeadline(time.Now().Add(timeout)); err != nil {
		return nil, err
	}
	if err := memberlist.AddLabelHeaderToStream(conn, f.cluster); err != nil {
		return nil, err
	}
	// The gate refuses a list that is shorter than peekedBytes. All versions ignore the user state that pads it.
	emptyList := encodeMessage(pushPullMessage, listHeader{UserStateLen: peekedBytes})
	emptyList = append(emptyList, make([]byte, peekedBytes)...)
	if _, err := conn.Write(f.seal(emptyList)); err != nil {
		return nil, err
	}
	answer := bufio.NewReader(io.LimitReader(conn, maxStreamBytes))
	kind, err := answer.Peek(1)
	switch {
	case err != nil:
		return nil, err
	case kind[0] == errorMessage:
		return nil, readPlainError(answer)
	}
	return f.readMembers(answer)
}

// keptOutAnswer returns the message for ErrKeptOutToo. It is in plain text, because the caller may have another secret.
func keptOutAnswer() []byte { return streamFormat{}.errorAnswer(ErrKeptOutToo.Error()) }

// readPlainError reads an error message in plain text. It returns ErrKeptOutToo, or errNoList for any other error.
func readPlainError(r *bufio.Reader) error {
	_, _ = r.Discard(1) // the kind of message, which the caller has seen
	var body struct{ Error string }
	if err := codec.NewDecoder(r, new(codec.MsgpackHandle)).Decode(&body); err == nil && body.Error == ErrKeptOutToo.Error() {
		return ErrKeptOutToo
	}
	return errNoList
}

// errorAnswer returns the message with which memberlist reports an error to a caller.
func (f streamFormat) errorAnswer(text string) []byte {
	return f.seal(encodeMessage(errorMessage, struct{ Error string }{text}))
}

func encodeMessage(kind byte, body any) []byte {
	message := bytes.NewBuffer([]byte{kind})
	_ = codec.NewEncoder(message, new(codec.MsgpackHandle)).Encode(body) // cannot fail for our types
	return message.Bytes()
}

// seal encrypts a message with the primary key, if there is one.
func (f streamFormat) seal(message []byte) []byte {
	if f.keys == nil {
		return message
	}
	aead, err := newCipher(f.keys.GetPrimaryKey())
	if err != nil {
		return nil // the keyring takes no such key
	}
	length := 1 + len(message) + aead.Overhead()
	head := binary.BigEndian.AppendUint32([]byte{encryptedMessage}, uint32(length)) //nolint:gosec // our messages are short
	authenticated := f.authenticatedData(head)
	return aead.Seal(append(head, encryptionVersion), nil, message, authenticated)
}

// open reads an encrypted message, and decrypts it with any key of the keyring.
func (f streamFormat) open(r io.Reader) ([]byte, error) {
	var message bytes.Buffer
	if _, err := io.CopyN(&message, r, 1); err != nil {
		return nil, err
	}
	if message.Bytes()[0] != encryptedMessage {
		return nil, errNoList
	}
	if _, err := io.CopyN(&message, r, encryptedHead-1); err != nil {
		return nil, err
	}
	length := binary.BigEndian.Uint32(message.Bytes()[1:])
	if length == 0 || length > maxStreamBytes {
		return nil, errNoList
	}
	if _, err := io.CopyN(&message, r, int64(length)); err != nil {
		return nil, err
	}
	authenticated := f.authenticatedData(message.Bytes()[:encryptedHead])
	sealed := message.Bytes()[encryptedHead+1:]
	for _, key := range f.keys.GetKeys() {
		aead, err := newCipher(key)
		if err != nil {
			continue
		}
		if plain, err := aead.Open(nil, nil, sealed, authenticated); err == nil {
			return plain, nil
		}
	}
	return nil, errUnknownKey
}

func (f streamFormat) authenticatedData(head []byte) []byte {
	return append(bytes.Clone(head), f.cluster...)
}

func newCipher(key []byte) (cipher.AEAD, error) {
	block, err := aes.NewCipher(key)
	if err != nil {
		return nil, err
	}
	return cipher.NewGCMWithRandomNonce(block)
}

// readMembers reads one message, without its label. It returns the living members if the message is a member
// list, and errNoList if it is another message.
func (f streamFormat) readMembers(r io.Reader) ([]membership.Member, error) {
	if f.keys != nil {
		plain, err := f.open(r)
		if err != nil {
			return nil, err
		}
		r = bytes.NewReader(plain)
	}
	var kind [1]byte
	if _, err := io.ReadFull(r, kind[:]); err != nil {
		return nil, err
	}
	if kind[0] != pushPullMessage {
		return nil, errNoList
	}
	return decodeMembers(codec.NewDecoder(r, new(codec.MsgpackHandle)))
}

func decodeMembers(decoder *codec.Decoder) ([]membership.Member, error) {
	var header listHeader
	if err := decoder.Decode(&header); err != nil {
		return nil, fmt.Errorf("cannot read its member list: %w", err)
	}
	if header.Nodes > maxMembers {
		return nil, errTooLarge
	}
	var members []membership.Member
	for range header.Nodes {
		var entry listEntry
		if err := decoder.Decode(&entry); err != nil {
			return nil, fmt.Errorf("cannot read its member list: %w", err)
		}
		if entry.State == memberlist.StateDead || entry.State == memberlist.StateLeft {
			continue
		}
		member, _, err := parseNode(&memberlist.Node{Name: entry.Name, Addr: entry.Addr, Port: entry.Port, Meta: entry.Meta})
		if err == nil { // the delegate ignores a damaged record too
			members = append(members, member)
		}
	}
	return members, nil
}
