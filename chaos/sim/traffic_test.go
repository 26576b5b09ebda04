package sim

import (
	"fmt"
	"maps"
	"reflect"
	"slices"
	"strings"

	"github.com/ringlimit/ringlimit/owner/transfer"
)

// traffic counts the messages that the cores send.
type traffic struct {
	nodes    int
	messages int
	records  int // member records in the messages
	byType   map[string]int
	bySender map[*node]int
}

// countTraffic counts messages until it is called again.
func countTraffic(w *world) *traffic {
	t := &traffic{nodes: len(w.nodes), byType: map[string]int{}, bySender: map[*node]int{}}
	w.spy = func(from, _ *node, m transfer.Message) {
		t.messages++
		t.records += len(recordsIn(m))
		t.byType[reflect.TypeOf(m).Elem().Name()]++
		t.bySender[from]++
	}
	return t
}

func recordsIn(m transfer.Message) []transfer.Record {
	switch m := m.(type) {
	case *transfer.Members:
		return m.Records
	case *transfer.HeartbeatReply:
		return m.Records
	case *transfer.Acquire:
		return m.Records
	case *transfer.AcquireReply:
		return m.Records
	case *transfer.Offer:
		return m.Records
	}
	return nil
}

func (t *traffic) perNode(count int) float64 { return float64(count) / float64(t.nodes) }

func (t *traffic) String() string {
	busiest := 0
	for _, count := range t.bySender {
		busiest = max(busiest, count)
	}
	var types []string
	for _, name := range slices.Sorted(maps.Keys(t.byType)) {
		types = append(types, fmt.Sprintf("%s %.1f", name, t.perNode(t.byType[name])))
	}
	return fmt.Sprintf("a node sent %.0f messages (the busiest %d) with %.0f member records\n%s",
		t.perNode(t.messages), busiest, t.perNode(t.records), strings.Join(types, ", "))
}
