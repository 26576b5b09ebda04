package httpapi

import "strconv"

// appendNodeNumber adds a field with a node's number to the JSON object at the end of b, unless the number is 0.
// Callers use these numbers to send a key's next check straight to its owner.
func appendNodeNumber(b []byte, prefix string, number uint32) []byte {
	if number == 0 {
		return b
	}
	b = append(b[:len(b)-1], prefix...)
	b = strconv.AppendUint(b, uint64(number), 10)
	return append(b, '}')
}
