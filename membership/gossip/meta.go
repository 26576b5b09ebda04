package gossip

import (
	"encoding/binary"
	"errors"
	"fmt"
	"slices"

	"github.com/hashicorp/memberlist"

	"github.com/ringlimit/ringlimit/membership"
)

// A node's announcement is the Meta of its memberlist node:
//
//	byte    format, 1
//	byte    state
//	byte    flags: bit 0 owner, bit 1 TLS at its peer port, bits 2 and 3 names of clients, bits 4 to 7 level
//	uint64  boot, little endian
//	uint64  placement of its ring, little endian
//	string  id, then peer, then http: each a length in one byte, then the bytes
//	uint64  sequence, little endian
//	uint64  version of its rules, then their digest, little endian
//	uint64  digest of its rule file, little endian
//	uint64  count of its list of members, little endian
//	string  version of its program: a length in one byte, then the bytes
//	uint64  seed by which it hashes counters, little endian
//	uint32  id of each of four secrets that it accepts, little endian; 0: there are fewer
//	string  zone: a length in one byte, then the bytes; omitted if it is empty and nothing follows
//	uint16  derived memory limit in MiB, little endian; omitted if it does not fit, or is 0 and nothing follows
//	string  join name: a length in one byte, then the bytes; omitted if it does not fit, or is empty and nothing follows
//	uint16  home port, little endian; omitted if it is 0 or does not fit
//
// memberlist takes 512 bytes. A node whose id, addresses and zone are very long shortens its version.
// Start refuses them if they leave no room for the rest. Nodes of earlier versions end
// after one of the lines from the sequence on; the others take what is missing for 0 or empty.
//
// Further bytes are ignored, so that a later version may append fields. It must then write
// the fields that are omitted today. Any other change needs a new format.
const (
	metaFormat  = 1
	flagOwner   = 1
	flagTLS     = 2 // always set
	namesShift  = 2 // of the two bits in flags
	namesMask   = 3
	levelShift  = 4 // of the four bits in flags
	metaFixed   = 3 + 8 + 8
	maxID       = 128
	maxString   = 255
	metaNumbers = 5 * 8                                                            // those before the version of its program
	metaTrust   = 8 + 4*4                                                          // behind it
	maxStrings  = memberlist.MetaMaxSize - metaFixed - 4 - metaNumbers - metaTrust // of the first three together
)

// errMeta means that an announcement is truncated or invalid.
var errMeta = errors.New("damaged member record")

// encodeMeta returns an error if the announcement does not fit: memberlist would panic.
func encodeMeta(m membership.Member) ([]byte, error) {
	if len(m.ID) == 0 || len(m.ID) > maxID {
		return nil, fmt.Errorf("id: %d bytes, want 1 to %d", len(m.ID), maxID)
	}
	b := []byte{metaFormat, byte(m.State), flagTLS}
	if m.Owner {
		b[2] |= flagOwner
	}
	b[2] |= m.Names & namesMask << namesShift
	b[2] |= m.Level << levelShift
	b = binary.LittleEndian.AppendUint64(b, uint64(m.Boot))
	b = binary.LittleEndian.AppendUint64(b, m.Ring)
	for _, s := range []string{string(m.ID), m.Peer, m.HTTP} {
		if len(s) > maxString {
			return nil, fmt.Errorf("address %.20q…: %d bytes, want at most %d", s, len(s), maxString)
		}
		b = append(append(b, byte(len(s))), s...)
	}
	strings := len(b) - metaFixed - 3
	if strings > maxStrings {
		return nil, fmt.Errorf("id, peer address and http address take %d bytes together; at most %d are allowed", strings, maxStrings)
	}
	zone, err := encodeZone(m.Zone, maxStrings-strings)
	if err != nil {
		return nil, err
	}
	for _, n := range []uint64{m.Seq, m.Rules.Version, m.Rules.Digest, m.Rules.File, m.List} {
		b = binary.LittleEndian.AppendUint64(b, n)
	}
	version := m.Version[:min(len(m.Version), memberlist.MetaMaxSize-len(b)-1-metaTrust-len(zone), maxString)]
	b = append(append(b, byte(len(version))), version...)
	b = binary.LittleEndian.AppendUint64(b, m.Seed)
	for _, id := range m.Secrets {
		b = binary.LittleEndian.AppendUint32(b, id)
	}
	end := appendOptional(zone, m, memberlist.MetaMaxSize-len(b))
	return append(b, end...), nil
}

// appendOptional appends the memory limit, the join name and the home port to the encoded zone, as far as they fit into room bytes.
func appendOptional(zone []byte, m membership.Member, room int) []byte {
	withMemory := zone
	if len(zone) == 0 {
		withMemory = []byte{0}
	}
	withMemory = binary.LittleEndian.AppendUint16(withMemory, m.Memory)
	withName := slices.Concat(withMemory, []byte{byte(len(m.JoinName))}, []byte(m.JoinName))
	withPort := binary.LittleEndian.AppendUint16(withName, m.HomePort)

	switch {
	case m.HomePort != 0 && len(m.JoinName) <= maxString && len(withPort) <= room:
		return withPort
	case m.JoinName != "" && len(m.JoinName) <= maxString && len(withName) <= room:
		return withName
	case m.Memory != 0 && len(withMemory) <= room:
		return withMemory
	}
	return zone
}

// encodeZone encodes a zone in at most room bytes. It never shortens the zone, because two zones could then
// get the same name.
func encodeZone(zone string, room int) ([]byte, error) {
	if zone == "" {
		return nil, nil
	}
	longest := min(max(room-1, 0), maxString)
	if len(zone) > longest {
		return nil, fmt.Errorf("zone: has %d bytes, but the node's name and addresses leave room for only %d; shorten the zone, or advertise an IP address", len(zone), longest)
	}
	return append([]byte{byte(len(zone))}, zone...), nil
}

// decodeMeta decodes what encodeMeta returns, perhaps with further bytes.
func decodeMeta(b []byte) (membership.Member, error) {
	if len(b) < metaFixed || b[0] != metaFormat {
		return membership.Member{}, errMeta
	}
	m := membership.Member{
		State: membership.State(b[1]),
		Owner: b[2]&flagOwner != 0,
		Names: b[2] >> namesShift & namesMask,
		Level: b[2] >> levelShift,
		Boot:  membership.BootID(binary.LittleEndian.Uint64(b[3:])),
		Ring:  binary.LittleEndian.Uint64(b[11:]),
	}
	rest := b[metaFixed:]
	var id string
	for _, s := range []*string{&id, &m.Peer, &m.HTTP} {
		if !takeString(&rest, s) {
			return membership.Member{}, errMeta
		}
	}
	if !decodeTail(&m, rest) {
		return membership.Member{}, errMeta
	}
	m.ID = membership.NodeID(id)
	if id == "" || len(id) > maxID || m.State < membership.Joining || m.State > membership.Draining {
		return membership.Member{}, errMeta
	}
	return m, nil
}

// decodeTail decodes the fields that may be missing. It returns false if it ends within one.
func decodeTail(m *membership.Member, b []byte) bool {
	for _, n := range []*uint64{&m.Seq, &m.Rules.Version, &m.Rules.Digest, &m.Rules.File, &m.List} {
		if len(b) < 8 {
			return len(b) == 0
		}
		*n, b = binary.LittleEndian.Uint64(b), b[8:]
	}
	if !takeString(&b, &m.Version) || len(b) < metaTrust {
		return len(b) == 0
	}
	m.Seed = binary.LittleEndian.Uint64(b)
	for i := range m.Secrets {
		m.Secrets[i] = binary.LittleEndian.Uint32(b[8+4*i:])
	}
	b = b[metaTrust:]
	if !takeString(&b, &m.Zone) {
		return len(b) == 0
	}
	if len(b) < 2 { // from here on, a partial field counts as missing
		return true
	}
	m.Memory, b = binary.LittleEndian.Uint16(b), b[2:]
	if takeString(&b, &m.JoinName) && len(b) >= 2 {
		m.HomePort = binary.LittleEndian.Uint16(b)
	}
	return true
}

// takeString moves the string at the start of b to s. If b has no whole string, it changes nothing and reports false.
func takeString(b *[]byte, s *string) bool {
	if len(*b) == 0 || len(*b) <= int((*b)[0]) {
		return false
	}
	end := 1 + int((*b)[0])
	*s = string((*b)[1:end])
	*b = (*b)[end:]
	return true
}
