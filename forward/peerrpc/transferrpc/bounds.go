package transferrpc

import (
	"errors"
	"fmt"

	"github.com/ringlimit/ringlimit/internal/algorithm"
	"github.com/ringlimit/ringlimit/internal/hold/holdrpc"
	"github.com/ringlimit/ringlimit/limit"
	"github.com/ringlimit/ringlimit/owner"
)

// Bounds on a message. What exceeds them is refused, so that a peer cannot have this node
// keep much.
const (
	maxName    = owner.MaxName
	maxNode    = 256     // bytes in a node's name
	maxMembers = 10_000  // records, and nodes that refuse
	maxItems   = 1 << 17 // asks, answers, batches, …: twice the most partitions
	maxRules   = 1 << 16 // that one stream has defined at a time
	minCounter = 1 + 1 + 8 + 1
)

// maxCounters is how many bytes a message's counters may take. The core puts about one
// chunk into a message. That is at most 512 counters, with the longest names. Of stamps
// of logs it is 65,536, of at most 12 bytes, and with the last of them a whole log. Its
// million stamps take under 8 bytes each: within 100 years they are so close together
// that the varints of their distances are 6.7 bytes long on average, and their costs add
// up to no more than a million.
const maxCounters = 512*(maxName+64) + 65_536*12 + 8*limit.MaxLogLimit

// MaxMessage bounds the bytes of a message on the wire: its counters, and in addition as
// many items, members and rules as can come with them.
const MaxMessage = maxCounters + 2*holdrpc.MaxBytes + maxItems*64 + 2*maxMembers*(maxNode+64) + 512*(algorithm.MaxSpecBytes+16)

var (
	errTooLarge     = errors.New("transferrpc: the message is too large")
	errTooManyRules = fmt.Errorf("transferrpc: a stream can carry %d rules", maxRules)
)
