package owner

import (
	"bytes"
	"encoding/base64"
	"encoding/binary"
	"sync"

	"github.com/ringlimit/ringlimit/internal/customer/keyname"
)

const (
	// A prefix is shared if it has from minPrefix to maxPrefix bytes, and if the table has fewer than
	// maxPrefixes others. So the prefixes of a table take at most about 300 KiB.
	minPrefix   = 4
	maxPrefix   = 256
	maxPrefixes = 1024

	// nameBufferSize is how many bytes are allocated at a time for whole names.
	nameBufferSize = 4 << 10
)

// prefixes stores the common beginnings of a table's counter names once. A prefix reaches to the name's first
// zero byte, which package counter puts after the tier, the rule, the algorithm and the labels. The zero that begins the
// tier of a limit in code, or of a shared counter, does not count. For a name with a hidden key, see packedname.go.
//
// The stored form of a name is the number of its prefix as a uvarint, followed by the rest of the name. Number 0
// means that the whole name follows. The zero value is ready to use. Its lock is taken last.
type prefixes struct {
	mu      sync.Mutex
	numbers map[string]int
	entries []prefix // at index number-1
	unused  []int    // numbers whose prefixes were dropped
	buffer  []byte   // the part that nameOf has not given out yet
}

type prefix struct {
	text  string
	names int // how many stored names have it
}

// prefixLength returns the length of a name's prefix, or 0 if it has none that could be shared.
func prefixLength(name []byte) int {
	start := 0
	if len(name) > 1 && name[0] != 0 && name[1] == 0 {
		start = 2
	}
	zero := bytes.IndexByte(name[start:min(len(name), maxPrefix)], 0)
	if zero < 0 || start+zero+1 < minPrefix {
		return 0
	}
	length := start + zero + 1
	return length + lengthToHash(name[length:])
}

// maxStoredSize returns how many bytes of a segment a name takes if its prefix is not shared.
func maxStoredSize(name []byte) int { return withLength(1 + len(name)) }

// usualStoredSize returns how many bytes of a segment a name takes if its prefix is among the first 127.
func usualStoredSize(name []byte) int {
	length := prefixLength(name)
	rest := len(name) - length
	if isBeforeHash(name[:length]) {
		rest -= keyname.HashChars - keyname.HashBytes
	}
	return withLength(1 + rest)
}

// store adds a name to a segment's names and returns where it lies. The caller has made room for maxStoredSize,
// and calls release when it drops the name.
func (ps *prefixes) store(to *names, name []byte) uint32 {
	length := prefixLength(name)
	number := ps.acquire(name[:length])
	if number == 0 {
		length = 0
	}
	var room [binary.MaxVarintLen16 + keyname.HashBytes]byte
	head := binary.AppendUvarint(room[:0], uint64(number))
	if isBeforeHash(name[:length]) {
		hash, _ := hashAfterTilde(name[length-1:])
		head = append(head, hash[:]...)
		length += keyname.HashChars
	}
	return to.addParts(head, name[length:])
}

// acquire returns the number of a prefix and counts another name with it. It returns 0 if the prefix is not shared.
func (ps *prefixes) acquire(text []byte) int {
	if len(text) == 0 {
		return 0
	}
	ps.mu.Lock()
	defer ps.mu.Unlock()
	number, known := ps.numbers[string(text)]
	if !known {
		if len(ps.numbers) == maxPrefixes {
			return 0
		}
		number = ps.add(string(text))
	}
	ps.entries[number-1].names++
	return number
}

// add gives a prefix a number. The caller holds mu.
func (ps *prefixes) add(text string) (number int) {
	if last := len(ps.unused) - 1; last >= 0 {
		number = ps.unused[last]
		ps.unused = ps.unused[:last]
	} else {
		ps.entries = append(ps.entries, prefix{})
		number = len(ps.entries)
	}
	if ps.numbers == nil {
		ps.numbers = map[string]int{}
	}
	ps.numbers[text] = number
	ps.entries[number-1].text = text
	return number
}

// release records that a stored name was dropped. A prefix goes with its last name.
func (ps *prefixes) release(stored []byte) {
	number, _ := binary.Uvarint(stored)
	if number == 0 {
		return
	}
	ps.mu.Lock()
	defer ps.mu.Unlock()
	entry := &ps.entries[number-1]
	entry.names--
	if entry.names == 0 {
		delete(ps.numbers, entry.text)
		*entry = prefix{}
		ps.unused = append(ps.unused, int(number))
	}
}

// nameOf returns the whole name of a counter. The result is read-only, and stays valid. Many names share one
// allocation, because every replicated charge needs its counter's name.
func (ps *prefixes) nameOf(seg *segment, s *slot) []byte {
	stored := seg.names.at(s.nameAt())
	number, size := binary.Uvarint(stored)
	rest := stored[size:]
	if number == 0 {
		return rest
	}
	ps.mu.Lock()
	defer ps.mu.Unlock()
	text := ps.entries[number-1].text
	var hash []byte
	if isBeforeHash(text) {
		hash, rest = rest[:keyname.HashBytes], rest[keyname.HashBytes:]
	}
	length := len(text) + base64.RawURLEncoding.EncodedLen(len(hash)) + len(rest)
	if length > len(ps.buffer) {
		ps.buffer = make([]byte, max(length, nameBufferSize))
	}
	name := append(ps.buffer[:0:length], text...)
	ps.buffer = ps.buffer[length:]
	name = base64.RawURLEncoding.AppendEncode(name, hash)
	return append(name, rest...)
}
